#pragma once
// StreamRelay: carries streams between an endpoint on this node and an endpoint on another, over the
// links between the nodes (core/wire/task_stream.h). It opens streams, and accepts those of others.
// The data of volumes, backups and `cp` moves to a direct connection once there is much of it.

#include <compare>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <variant>
#include <vector>

#include "core/base/done.h"
#include "core/driver/envelope.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/file_handle.h"
#include "services/daemon/streams/relayed_socket.h"
#include "services/daemon/streams/stream_endpoint.h"

namespace es::daemon {

// The limit for opened and accepted streams together, apart from logs. Each stream may hold a window
// of data in memory.
constexpr size_t kMaxTaskStreams = 128;
// The limit for the logs that this node sends, each with at most one batch in flight. A client that
// merges logs opens up to 64.
constexpr size_t kMaxLogStreams = 256;

// A stream gets a direct connection after so many bytes, which cost a Pi as much as the handshake.
constexpr uint64_t kDirectAfterBytes = 1 << 20;
// Each has a thread, and 0.4 MB of buffers. Further streams stay on the link.
constexpr size_t kMaxDirectConnections = 8;

class StreamRelay {
 public:
  using Endpoint = std::shared_ptr<StreamEndpoint>;
  // Serves a stream on the socket that it gets. A client on the same node thus needs no relay.
  using Serve = std::function<void(os::FileHandle)>;
  // This is what a stream reaches: a connected socket, or a server.
  using Accepted = std::variant<os::FileHandle, Serve>;
  // Answers a stream that `from` has opened.
  using Connect = std::function<void(NodeId from, const wire::StreamTarget&, Done<Accepted>)>;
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
    // Returns the endpoint for a request for logs. If it is empty, `connect` gets such requests.
    std::function<Result<Endpoint>(const wire::LogRequest&)> send_log = {};
    // Dials a direct connection, for take_connection(). Without these two, all data stays on the link.
    std::function<void(NodeId, uint64_t ticket)> dial = {};
    loop::Post post = {};
  };

  static Result<Accepted> reaching(Result<os::FileHandle> socket) {
    return socket.ok() ? Result<Accepted>(Accepted(std::move(*socket))) : socket.error();
  }

  explicit StreamRelay(Ports ports);
  ~StreamRelay();  // fails the streams that this node has opened, and closes the others

  // `node` may be this one. Calls `on_answer` once, possibly before it returns.
  void open(NodeId node, const wire::StreamTarget& target, OnAnswer on_answer);

  // Like open(), for any endpoint; null gives the stream up. Unless the stream `is_urgent`, the wait
  // for the answer may last three keepalive intervals.
  void open_endpoint(NodeId node, const wire::StreamTarget& target, bool is_urgent,
                     std::function<Endpoint(const Status&)> on_answer);

  void receive(NodeId from, const wire::StreamInput& input);
  void receive(NodeId from, const wire::StreamOutput& output);
  void peer_lost(NodeId node);
  // Moves the connection away if a stream with its peer has its ticket.
  void take_connection(transport::DirectConnection& connection);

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
    bool is_log = false;
    bool is_urgent = false;
    std::function<Endpoint(const Status&)> on_answer = {};  // until the answer to an own stream
    Endpoint endpoint = {};                                 // from the answer on
    // Segments for which the link had no room. The endpoint's window limits them.
    std::vector<driver::Envelope> unsent = {};
    uint64_t sent_segments = 0;
    uint64_t received_segments = 0;
    RelayedSocket* socket = nullptr;  // the endpoint, if it is one
    uint64_t ticket = 0;              // until it is used
    uint64_t relayed_bytes = 0;
    bool has_dialed = false;
    bool is_over = false;  // nothing more is sent or received; the socket may still be written

    bool has_ended() const { return endpoint && endpoint->has_ended() && unsent.empty(); }
  };

  std::optional<Error> limit_error(bool is_log) const;
  void open_here(const wire::StreamTarget& target, OnAnswer on_answer);
  void begin(const Key& key, const wire::StreamTarget& target, bool is_urgent,
             std::function<Endpoint(const Status&)> on_answer);
  Endpoint relay_socket(const Key& key, os::FileHandle socket);
  void accept(const Key& key, const wire::StreamTarget& target);
  size_t direct_count() const;
  void count_bytes(const Key& key, Stream& stream, size_t size_bytes);
  void answer(const Key& key, Result<Endpoint> endpoint);
  void attach(const Key& key, Stream& stream, Endpoint endpoint);
  void on_segment(const Key& key, const wire::StreamSegment& segment);
  void send(const Key& key, Stream& stream, wire::StreamSegment segment,
            const std::optional<wire::StreamTarget>& target = {});
  void flush(const Key& key, Stream& stream);
  void refuse(const Key& key, std::string error);
  Status deliver(NodeId peer, const driver::Envelope& envelope);
  void reset(const Key& key, Stream& stream, const Error& error);
  void end(const Key& key, Stream& stream, const Error& error);
  bool is_timed_out(const Key& key, const Stream& stream) const;
  void on_timer();
  void reap_streams();

  Ports ports_;
  loop::Jobs pumps_{ports_.post, kMaxTaskStreams};  // no job may wait for another one
  // Only reap_streams() erases, so a reference stays valid during all callbacks.
  std::map<Key, Stream> streams_;
  std::map<NodeId, Instant> heard_at_;  // when the peers of `streams_` have last sent a segment
  uint64_t last_number_;
  std::deque<driver::Envelope> loopback_;  // to this node; limited by the windows
  loop::Timer timer_;
  loop::Timer reap_timer_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace es::daemon
