#pragma once
// StreamRelay: joins a socket on a manager to a socket on the node of a task, over the links between
// the nodes (core/wire/task_stream.h). It opens streams, and accepts those of others.

#include <compare>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "core/base/done.h"
#include "core/driver/envelope.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/relayed_socket.h"

namespace es::daemon {

// Of both kinds together. Each may hold a window of data in memory.
constexpr size_t kMaxTaskStreams = 128;

class StreamRelay {
 public:
  // Returns the socket for a stream that `from` has opened.
  using Connect = std::function<void(NodeId from, const wire::StreamTarget&, Done<os::FileHandle>)>;
  // See api::ClusterBackend::open_stream().
  using OnAnswer = std::function<os::FileHandle(const Status&)>;

  struct Ports {
    loop::Loop& loop;
    NodeId self;
    std::function<Status(NodeId, const driver::Envelope&)> send;
    std::function<bool(NodeId)> is_down;
    Connect connect;
    // The longest delay that a silent node causes.
    Duration answer_timeout = seconds(2);
    // Must stay below the time after which PeerLinks closes an idle connection. A stream is lost
    // after three intervals without a segment.
    Duration keepalive_interval = seconds(10);
  };

  explicit StreamRelay(Ports ports);
  ~StreamRelay();  // fails the streams that wait for an answer, and closes the others

  // `node` may be this one. Calls `on_answer` once, possibly before it returns.
  void open(NodeId node, const wire::StreamTarget& target, OnAnswer on_answer);

  void receive(NodeId from, const wire::StreamInput& input);
  void receive(NodeId from, const wire::StreamOutput& output);
  void peer_lost(NodeId node);

 private:
  struct Key {
    NodeId peer;
    uint64_t number;
    bool is_own;  // this node has opened it
    auto operator<=>(const Key&) const = default;
  };
  struct Stream {
    Instant received_at;
    Instant sent_at;
    OnAnswer on_answer = {};                     // until the answer to an own stream
    std::unique_ptr<RelayedSocket> socket = {};  // from the answer on
    uint64_t sent_segments = 0;
    uint64_t received_segments = 0;
    bool is_over = false;  // nothing more is sent or received; the socket may still be written
  };

  void accept(const Key& key, const wire::StreamTarget& target);
  void attach(const Key& key, Stream& stream, os::FileHandle socket);
  void on_segment(const Key& key, const wire::StreamSegment& segment);
  void send(const Key& key, Stream& stream, wire::StreamSegment segment,
            const std::optional<wire::StreamTarget>& target = {});
  Status deliver(const Key& key, wire::StreamSegment segment,
                 const std::optional<wire::StreamTarget>& target = {});
  void reset(const Key& key, Stream& stream, const Error& error);
  void end(const Key& key, Stream& stream, const Error& error);
  void on_timer();
  void tidy();

  Ports ports_;
  // Only tidy() erases, so a reference stays valid during all callbacks.
  std::map<Key, Stream> streams_;
  uint64_t last_number_;
  std::deque<driver::Envelope> loopback_;  // to this node; limited by the windows
  loop::Timer timer_;
  loop::Timer tidy_timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace es::daemon
