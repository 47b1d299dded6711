#pragma once
// LogRelay: sends the output of tasks from the node that runs them to the manager that requested
// it. Each stream sends one batch at a time, and the next one when the reader is ready.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "core/base/id.h"
#include "core/driver/envelope.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/log_source.h"

namespace es::daemon {

// Streams that this node sends at a time; further requests get an error. Limits the memory for
// chunks in flight, as each stream may have one. A client that merges logs opens up to 64.
constexpr size_t kMaxLogStreams = 256;
// How often to check the files of a followed task for new output: the longest delay of a line, at
// five wake-ups per second.
constexpr Duration kFollowInterval = milliseconds(200);
// If more keepalives than this are missed in a row, the source is lost. Must be at least 2, because
// the timers of the two nodes are not aligned.
constexpr int kMaxMissedKeepalives = 3;

class LogRelay {
 public:
  struct Ports {
    loop::Loop& loop;
    NodeId self;
    std::function<std::string(TaskId)> directory;  // of a task's output on this node
    std::function<bool(TaskId)> has_ended;         // no more output will be written
    std::function<Status(NodeId, const driver::Envelope&)> send;
    // How often a source sends an empty chunk. This shows that the node of a quiet task is alive,
    // and must stay below the time after which PeerLinks closes an idle connection.
    Duration keepalive_interval = seconds(10);
    // Of a task of any node.
    std::function<std::optional<SavedLog>(TaskId)> saved = [](TaskId) { return std::nullopt; };
    std::function<bool(NodeId)> is_down = [](NodeId) { return false; };
    // A client that does not follow waits this long for the first message of a node.
    Duration answer_timeout = seconds(2);
  };
  using OnBatch = std::function<void(wire::LogBatch)>;

  explicit LogRelay(Ports ports);
  ~LogRelay();  // ends all streams of readers with an error

  // Calls `on_batch` until a batch has `end` set. This can happen before open() returns, if there
  // is an error. If the node delivers nothing but an error, the last batch has this node's saved
  // log of the task. Returns the number of the stream.
  uint64_t open(NodeId node, const wire::LogRequest& request, OnBatch on_batch);
  void pause(uint64_t stream, bool paused);
  void close(uint64_t stream);

  void receive(NodeId from, const wire::LogSubscribe& ask);
  void receive(NodeId from, const wire::LogCredit& credit);
  void receive(NodeId from, const wire::LogStop& stop);
  void receive(NodeId from, const wire::LogChunk& chunk);
  void peer_lost(NodeId node);

 private:
  // A stream that this node reads from disk, for another node or for itself.
  struct Source {
    LogSource log;
    bool credit = true;
  };
  using SourceKey = std::pair<NodeId, uint64_t>;
  // A stream that this node receives.
  struct Sink {
    NodeId from;
    OnBatch on_batch;
    bool paused = false;
    bool owes_credit = false;
    int missed_keepalives = 0;
    Instant answer_deadline = kNever;
  };

  OnBatch with_saved_log(const wire::LogRequest& request, OnBatch on_batch) const;
  // Returns false if the stream has ended.
  bool feed(const SourceKey& key, Source& source);
  void feed_all();
  void arm_keepalive_timer();
  void on_keepalive_timer();
  void on_answer_timer();
  void fail_sinks(const std::function<bool(const Sink&)>& is_lost);
  // Errors: those of Ports::send.
  Status try_deliver(NodeId to, driver::Envelope envelope);
  void deliver(NodeId to, driver::Envelope envelope);

  Ports ports_;
  std::map<SourceKey, Source> sources_;
  std::map<uint64_t, Sink> sinks_;
  std::set<NodeId> lost_nodes_;  // just timed out: new streams from them end at once
  uint64_t last_stream_;
  loop::Timer timer_;
  loop::Timer keepalive_timer_;
  loop::Timer answer_timer_{ports_.loop, [this] { on_answer_timer(); }};
};

}  // namespace es::daemon
