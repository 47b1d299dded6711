#pragma once
// Network: carries messages between simulated boards. A connection keeps the order of its messages,
// queues those that cannot pass, and breaks as a whole. Datagrams can each be lost, duplicated or
// delayed. One seed decides all of this.

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/base/result.h"
#include "core/ports/transport.h"
#include "tests/sim/schedule.h"

namespace es::sim {

// These two limits equal those of the product's transport (platform/linux/transport).
constexpr Duration kSilenceTimeout = seconds(3);  // until TCP gives up on a silent peer
constexpr size_t kSendQueueBytes = 8 << 20;
// Sizes of IP packets: the largest with normal and with small segments, and one without a message.
constexpr size_t kLargePacketBytes = 1'500;
constexpr size_t kSmallPacketBytes = 576;
constexpr size_t kPacketOverheadBytes = 80;

struct NetworkOptions {
  Duration min_delay = microseconds(200);
  Duration max_delay = milliseconds(2);
  uint64_t datagram_loss_per_mille = 0;
  uint64_t connection_break_per_mille = 0;  // per message
  uint64_t datagram_double_per_mille = 0;
  // arrives up to max_late later, after datagrams sent behind it
  uint64_t datagram_late_per_mille = 0;
  Duration max_late = seconds(5);
};

class Network {
 public:
  using Board = size_t;
  using Channel = ports::Channel;

  Network(Schedule& schedule, uint64_t seed, NetworkOptions options)
      : schedule_(schedule), prng_(seed), options_(options) {}

  // Carries `deliver` from one board to another, in the order of the calls on the channel, or
  // breaks the connection. Then it calls `broken` for each end that still notices. Errors:
  // kUnavailable (a dial failed a moment ago), kLimit (the queue is full).
  Status send(Board from, Board to, Channel channel, size_t size_bytes,
              std::function<void()> deliver);
  void send_datagram(Board from, Board to, std::function<void()> deliver, size_t size_bytes = 0);
  using Broken = std::function<void(Board at, Board peer, Channel channel)>;
  void on_break(Broken broken) { broken_ = std::move(broken); }
  // Called for a board whose dial fails although it uses small segments.
  using Stalled = std::function<void(Board at, Board peer)>;
  void on_stall(Stalled stalled) { stalled_ = std::move(stalled); }
  bool connected(Board a, Board b, Channel channel) { return connection(a, b, channel).open; }
  // Dials an address with no daemon, or with another one; `from` learns that it failed.
  Status dial_unreachable(Board from, Board to, Channel channel);

  // Drops all packets in this direction. Messages on connections wait.
  void cut(Board from, Board to);
  bool reaches(Board from, Board to) { return passes(from, to) && passes(to, from); }
  void cut_off(Board board, Board boards);
  void reconnect(Board from, Board to);
  // Limits the bandwidth in this direction; 0: no limit.
  void clog(Board from, Board to, uint64_t bytes_per_second);
  // Adds `delay` to everything in this direction.
  void slow(Board from, Board to, Duration delay);
  // Like slow(), but the delay grows by half of the time that passes, as under TCP's slow start.
  void fill_queue(Board from, Board to, Duration length);
  // Silently drops larger packets in this direction; 0: none. Connections react as in the product.
  void limit_packets(Board from, Board to, size_t max_bytes);
  void heal();
  // The board loses its power. Its connections vanish without notice to the peers.
  void power_off(Board board);
  // The board has power; no daemon listens yet.
  void power_on(Board board) { at(board).powered = true; }
  // The daemon accepts connections from now on.
  void listen(Board board) { at(board) = {true, true}; }
  // The process died: the kernel closes its connections.
  void daemon_died(Board board);
  void close(Board a, Board b);  // closes both channels, from a's side
  // Breaks the connection and drops its messages. Both ends notice.
  void break_connection(Board a, Board b, Channel channel);
  // Drops all datagrams to and from the board, like a firewall that passes TCP but not UDP.
  void block_datagrams(Board board) { datagrams_blocked_.insert(board); }
  void set_options(NetworkOptions options) { options_ = options; }
  // No wire is cut, clogged, slow or limited, and few packets are lost.
  bool is_healthy() const;
  // When a wire last got better or worse.
  Instant changed_at() const { return changed_at_; }
  // When a connection last broke by chance, and lost a message.
  Instant broke_at() const { return broke_at_; }

 private:
  struct Message {
    size_t size_bytes = 0;
    std::function<void()> deliver;
  };
  // One direction of a connection.
  struct Flow {
    Instant last_arrival;
    Instant busy_until;
    std::deque<Message> on_wire;  // in order of arrival
    uint64_t epoch = 0;           // arrivals planned in an older epoch are cancelled
    std::deque<Message> stalled;  // while the wire is cut
    size_t stalled_bytes = 0;
  };
  struct Connection {
    bool open = false;
    bool half_open = false;  // one end vanished without notice, and the other does not know yet
    Board survivor = 0;      // the end that does not know, if `half_open`
    bool has_timeout = false;
    bool has_lost_packet = false;     // it was too large; the connection will time out
    bool has_small_segments = false;  // for bulk; stays when the connection is lost
    uint64_t generation = 0;          // increases with each lost connection
  };
  // Kept by the side that dials: the two directions back off separately.
  struct Backoff {
    Instant until;
    int failures = 0;
  };
  // One direction between two boards.
  struct Wire {
    bool cut = false;
    Duration delay;
    std::optional<Instant> filling_since;  // see fill_queue()
    uint64_t bytes_per_second = 0;
    size_t max_packet_bytes = 0;
    Flow flows[2];
    Backoff backoffs[2];
    Connection connections[2];  // only used in the wire from the lower to the higher board number
  };

  struct Host {
    bool powered = true;
    bool listens = false;
  };

  static size_t number(Channel channel) { return channel == Channel::kBulk ? 1 : 0; }
  Wire& wire(Board from, Board to);
  Connection& connection(Board a, Board b, Channel channel);
  Host& at(Board board);
  bool passes(Board from, Board to) { return from == to || !wire(from, to).cut; }
  size_t largest_packet(Board a, Board b, Channel channel);
  bool fits(Board from, Board to, size_t packet_bytes);
  void shrink_segments(Board from, Board to, Channel channel);
  Duration draw_delay();
  Duration delay_of(const Wire& way) const {
    return way.filling_since ? std::min(way.delay, (schedule_.now() - *way.filling_since) / 2)
                             : way.delay;
  }
  Status dial(Board from, Board to, Channel channel);
  void transmit(Board from, Board to, Channel channel, Message message);
  void arrive(Board from, Board to, Channel channel, uint64_t epoch);
  void reschedule(Board from, Board to, ports::Channel channel);
  void refuse(Board from, Board to, Channel channel);
  void failed_dial(Board from, Board to, Channel channel);
  bool backs_off(Board from, Board to, Channel channel) {
    return schedule_.now() < wire(from, to).backoffs[number(channel)].until;
  }
  void start_timeout(Board from, Board to, Channel channel);
  void drop_connection(Board a, Board b, Channel channel);
  void leave_half_open(Board gone, Board survivor, Channel channel);
  void notify_broken(Board at, Board peer, Channel channel);

  Schedule& schedule_;
  Prng prng_;
  NetworkOptions options_;
  std::vector<std::vector<Wire>> wires_;  // [from][to]
  std::vector<Host> hosts_;
  std::set<Board> datagrams_blocked_;
  Broken broken_;
  Stalled stalled_;
  Instant changed_at_;
  Instant broke_at_ = Instant{0} - hours(1);
};

}  // namespace es::sim
