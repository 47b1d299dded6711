#pragma once
// LogFollow: combines the logs of a stack, a service or one task into one streamed response. If
// the client follows, tasks that start later join, and the response ends when no more can come:
// when the service is removed, or the one task has ended. If the connection to a node breaks, its
// tasks continue when the node is back. If the client is slow, the sources wait. The lines that
// exist at the request are merged by time; later ones are sent as they arrive.

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "services/daemon/api/call.h"
#include "services/daemon/log_format/docker_stream.h"
#include "services/daemon/log_format/log_merge.h"

namespace es::daemon::api {

class LogFollow : public std::enable_shared_from_this<LogFollow> {
 public:
  struct Stack {
    std::string name;
    std::vector<state::Ref<Service>> services(const state::Tables& tables) const;
  };
  // A state::Ref<Task> stands for a container of this node, which need not be a manager.
  using Subject = std::variant<ServiceId, TaskId, state::Ref<Task>, Stack>;

  LogFollow(CallPtr call, Subject subject, wire::LogRequest request,
            log_format::DockerFormat format, bool with_details);

  // Starts the response. Pre: this node is a manager, if the subject is not a container.
  void start();

 private:
  bool is_wanted(const Task& task) const;
  bool awaits_more() const;
  void on_notification(const Notification& notification);
  void open(const Task& task);
  void advance();
  void open_waiting();
  void write_merged();
  void update_sources();
  void limit_waiting();
  void reopen(TaskId id);
  bool may_continue(TaskId id) const;
  void on_batch(TaskId task, wire::LogBatch batch);

  struct Source {
    std::unique_ptr<LogStream> stream;    // null while it is being opened, or interrupted
    std::unique_ptr<Subscription> retry;  // while it is interrupted
    log_format::DockerFormat format;
    WallTime newest;              // time of the last record received; 0: none
    bool is_interrupted = false;  // and the client was notified
    bool has_ended = false;
  };

  CallPtr call_;
  Subject subject_;
  wire::LogRequest request_;
  log_format::DockerFormat format_;
  bool with_details_;
  bool is_advancing_ = false;
  bool needs_round_ = false;
  bool is_paused_ = false;                // the client is slow
  std::deque<state::Ref<Task>> waiting_;  // tasks whose logs are not open yet
  std::map<TaskId, Source> sources_;      // until they have ended, and their records are written
  log_format::LogMerge merge_;
  std::unique_ptr<Subscription> merge_timer_;
  std::unique_ptr<Subscription> subscription_;  // while the client follows
};

}  // namespace es::daemon::api
