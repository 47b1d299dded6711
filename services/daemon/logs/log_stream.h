#pragma once
// The two ends of a stream that carries the output of a task to the manager that has asked for it.
// The window is one batch: the sender reads the next one when the reader has acknowledged the last.
// A batch is encoded, and cut into segments.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "services/daemon/logs/log_source.h"
#include "services/daemon/logs/log_watch.h"
#include "services/daemon/streams/stream_relay.h"

namespace es::daemon {

// How often the files of a followed task are checked without a word from the LogWatch, as for
// the end of the task.
constexpr Duration kFollowInterval = milliseconds(200);

class LogSender final : public StreamEndpoint {
 public:
  // `directory` returns where the task's log is, which may change when the task starts.
  // `has_task_ended` returns true if no more output will be written.
  LogSender(loop::Loop& loop, LogWatch& watch, LogSource source,
            std::function<std::string()> directory, std::function<bool()> has_task_ended)
      : loop_(loop),
        watch_(watch),
        source_(std::move(source)),
        directory_(std::move(directory)),
        has_task_ended_(std::move(has_task_ended)) {}

  void start(Link link) override;
  bool receive(const wire::StreamSegment& segment) override;
  void fail(const Error&) override { has_ended_ = true; }
  bool has_ended() const override { return has_ended_; }

 private:
  void send_batch();
  void on_write();

  loop::Loop& loop_;
  LogWatch& watch_;
  LogSource source_;
  const std::function<std::string()> directory_;
  const std::function<bool()> has_task_ended_;
  Link link_;
  size_t unacknowledged_bytes_ = 0;
  bool has_ended_ = false;
  loop::Timer timer_{loop_, [this] { send_batch(); }};
  bool is_waiting_ = false;  // for output
  const std::shared_ptr<LogWatch::Listener> listener_ =
      std::make_shared<LogWatch::Listener>([this] { on_write(); });
};

class LogReceiver final : public StreamEndpoint {
 public:
  using OnBatch = std::function<void(wire::LogBatch)>;

  // Asks `node` for the output of a task, and calls `on_batch` until a batch has `end` set, possibly
  // before it returns. The relay keeps the receiver until then.
  static std::shared_ptr<LogReceiver> open(StreamRelay& relay, NodeId node,
                                           const wire::LogRequest& request, OnBatch on_batch);
  explicit LogReceiver(OnBatch on_batch) : on_batch_(std::move(on_batch)) {}

  // While the receiver is paused, the node sends no further batch.
  void pause(bool is_paused);
  // Ends the stream, without a last batch. It is allowed during a call of `on_batch`.
  void close();

  void start(Link link) override { link_ = std::move(link); }
  bool receive(const wire::StreamSegment& segment) override;
  void fail(const Error& error) override;
  bool has_ended() const override { return has_ended_; }

 private:
  void end();

  const OnBatch on_batch_;
  Link link_;
  std::string partial_;    // the first segments of a batch
  size_t owed_bytes_ = 0;  // of the last batch, if it is not acknowledged yet
  bool is_paused_ = false;
  bool has_ended_ = false;
};

// Returns a callback that passes batches on to `on_batch`. If a node delivers nothing but an error,
// the last batch gets the lines that `find_saved` returns: this node's copy of the task's saved log.
LogReceiver::OnBatch with_saved_log(const wire::LogRequest& request,
                                    std::function<std::optional<SavedLog>()> find_saved,
                                    LogReceiver::OnBatch on_batch);

}  // namespace es::daemon
