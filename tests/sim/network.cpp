#include "tests/sim/network.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace es::sim {

namespace {

// The first backoff after a failed dial; it doubles as in the product.
constexpr Duration kMinBackoff = milliseconds(50);
constexpr int kMaxDoublings = 5;
// How much a slow wire's bottleneck buffers. Connections fill this buffer, and the rest of their
// data waits in the senders' queues. Datagrams wait only behind the buffer.
constexpr Duration kMaxBufferDelay = milliseconds(500);

}  // namespace

Network::Wire& Network::wire(Board from, Board to) {
  if (from >= wires_.size()) wires_.resize(from + 1);
  if (to >= wires_[from].size()) wires_[from].resize(to + 1);
  return wires_[from][to];
}

Network::Connection& Network::connection(Board a, Board b, Channel channel) {
  return wire(std::min(a, b), std::max(a, b)).connections[number(channel)];
}

Network::Host& Network::at(Board board) {
  if (board >= hosts_.size()) hosts_.resize(board + 1);
  return hosts_[board];
}

Duration Network::draw_delay() {
  const auto spread = static_cast<uint64_t>((options_.max_delay - options_.min_delay).ns) + 1;
  return options_.min_delay + nanoseconds(static_cast<int64_t>(prng_.below(spread)));
}

size_t Network::largest_packet(Board a, Board b, Channel channel) {
  const bool is_small =
      channel == Channel::kControl || connection(a, b, channel).has_small_segments;
  return is_small ? kSmallPacketBytes : kLargePacketBytes;
}

bool Network::fits(Board from, Board to, size_t packet_bytes) {
  const size_t limit = wire(from, to).max_packet_bytes;
  return limit == 0 || packet_bytes <= limit;
}

// A connection timed out because of a large packet. See PeerLinks::on_stall.
void Network::shrink_segments(Board from, Board to, Channel channel) {
  const bool was_small = largest_packet(from, to, channel) == kSmallPacketBytes;
  connection(from, to, channel).has_small_segments = true;
  if (!was_small || connected(from, to, channel)) return;
  if (connected(from, to, Channel::kControl)) break_connection(from, to, Channel::kControl);
  schedule_.after(options_.min_delay, [this, from, to] {
    if (stalled_) stalled_(from, to);
  });
}

Status Network::dial(Board from, Board to, Channel channel) {
  Connection& link = connection(from, to, channel);
  if (backs_off(from, to, channel)) return unavailable("the last dial failed");
  if (!passes(from, to) || !passes(to, from) || !at(to).powered) {
    start_timeout(from, to, channel);  // no response comes
    return {};
  }
  if (!at(to).listens) {
    refuse(from, to, channel);
    return {};
  }
  // The handshake fills segments in both directions.
  const size_t packet_bytes = largest_packet(from, to, channel);
  if (!fits(from, to, packet_bytes) || !fits(to, from, packet_bytes)) {
    connection(from, to, channel).has_lost_packet = true;
    start_timeout(from, to, channel);
    return {};
  }
  link.has_lost_packet = false;
  link.open = true;
  link.half_open = false;
  wire(from, to).backoffs[number(channel)].failures = 0;
  const Instant established = schedule_.now() + draw_delay() + draw_delay();
  Flow& flow = wire(from, to).flows[number(channel)];
  flow.last_arrival = std::max(flow.last_arrival, established);
  return {};
}

Status Network::send(Board from, Board to, Channel channel, size_t size_bytes,
                     std::function<void()> deliver) {
  if (!connection(from, to, channel).open) {
    if (const Connection& link = connection(from, to, channel);
        link.half_open && link.survivor == from) {
      if (!at(to).powered)
        start_timeout(from, to, channel);
      else
        refuse(from, to, channel);
      return {};
    }
    ES_CHECK(dial(from, to, channel));
    if (!connection(from, to, channel).open) return {};
  }
  if (prng_.below(1'000) < options_.connection_break_per_mille) {
    broke_at_ = schedule_.now();
    break_connection(from, to, channel);
    return {};
  }
  Wire& way = wire(from, to);
  Flow& flow = way.flows[number(channel)];
  size_t queued = flow.stalled_bytes;
  if (way.bytes_per_second != 0 && flow.busy_until > schedule_.now()) {
    const auto wait_ns = static_cast<uint64_t>((flow.busy_until - schedule_.now()).ns);
    queued += static_cast<size_t>(wait_ns / 1'000 * way.bytes_per_second / 1'000'000);
  }
  if (queued + size_bytes > kSendQueueBytes) return Error{Errc::kLimit, "the queue is full"};
  const bool is_too_large = !fits(
      from, to, std::min(size_bytes + kPacketOverheadBytes, largest_packet(from, to, channel)));
  if (is_too_large) connection(from, to, channel).has_lost_packet = true;
  if (is_too_large || !passes(from, to) || !flow.stalled.empty()) {
    flow.stalled.push_back({size_bytes, std::move(deliver)});
    flow.stalled_bytes += size_bytes;
    start_timeout(from, to, channel);
    return {};
  }
  transmit(from, to, channel, {size_bytes, std::move(deliver)});
  if (!passes(to, from)) start_timeout(from, to, channel);  // acknowledgements cannot return
  return {};
}

void Network::transmit(Board from, Board to, Channel channel, Message message) {
  Wire& way = wire(from, to);
  Flow& flow = way.flows[number(channel)];
  Instant leaves = schedule_.now();
  if (way.bytes_per_second != 0) {
    // Two connections over one link get half of its bandwidth each.
    const bool shared = way.flows[1 - number(channel)].busy_until > schedule_.now();
    const uint64_t takes_ns =
        uint64_t{message.size_bytes} * 1'000'000'000 / way.bytes_per_second * (shared ? 2 : 1);
    leaves = std::max(leaves, flow.busy_until) + nanoseconds(static_cast<int64_t>(takes_ns));
    flow.busy_until = leaves;
  }
  flow.last_arrival = std::max(flow.last_arrival, leaves + draw_delay() + delay_of(way));
  flow.on_wire.push_back(std::move(message));
  schedule_.at(flow.last_arrival,
               [this, from, to, channel, epoch = flow.epoch] { arrive(from, to, channel, epoch); });
}

void Network::arrive(Board from, Board to, Channel channel, uint64_t epoch) {
  Flow& flow = wire(from, to).flows[number(channel)];
  if (flow.epoch != epoch) return;
  Message message = std::move(flow.on_wire.front());
  flow.on_wire.pop_front();
  if (passes(from, to)) return message.deliver();
  flow.stalled_bytes += message.size_bytes;
  flow.stalled.push_back(std::move(message));
  start_timeout(from, to, channel);
}

// Reschedules the messages on the wire at the wire's new speed.
void Network::reschedule(Board from, Board to, Channel channel) {
  Flow& flow = wire(from, to).flows[number(channel)];
  ++flow.epoch;
  flow.last_arrival = flow.busy_until = schedule_.now();
  for (Message& message : std::exchange(flow.on_wire, {}))
    transmit(from, to, channel, std::move(message));
}

void Network::send_datagram(Board from, Board to, std::function<void()> deliver,
                            size_t size_bytes) {
  if (!fits(from, to, size_bytes + kPacketOverheadBytes)) return;
  if (datagrams_blocked_.contains(from) || datagrams_blocked_.contains(to)) return;
  if (!passes(from, to) || prng_.below(1'000) < options_.datagram_loss_per_mille) return;
  const auto carry = [&](std::function<void()> what) {
    const Wire& way = wire(from, to);
    Duration delay = draw_delay() + delay_of(way);
    if (options_.datagram_late_per_mille > 0 &&
        prng_.below(1'000) < options_.datagram_late_per_mille) {
      const auto range = static_cast<uint64_t>(options_.max_late.ns);
      delay = delay + nanoseconds(static_cast<int64_t>(prng_.below(range + 1)));
    }
    const Instant busy = std::max(way.flows[0].busy_until, way.flows[1].busy_until);
    if (way.bytes_per_second != 0 && busy > schedule_.now()) {
      delay = delay + std::min(busy - schedule_.now(), kMaxBufferDelay);
    }
    schedule_.after(delay, [this, from, to, what = std::move(what)] {
      if (passes(from, to)) what();
    });
  };
  const bool twice = options_.datagram_double_per_mille > 0 &&
                     prng_.below(1'000) < options_.datagram_double_per_mille;
  if (twice) carry(deliver);
  carry(std::move(deliver));
}

// The peer cannot acknowledge what a cut wire drops. TCP retries for a while. Then it breaks the
// connection with everything sent since, unless the wire works again.
void Network::start_timeout(Board from, Board to, Channel channel) {
  Connection& link = connection(from, to, channel);
  if (link.has_timeout) return;
  link.has_timeout = true;
  schedule_.after(kSilenceTimeout, [this, from, to, channel, generation = link.generation] {
    Connection& now = connection(from, to, channel);
    if (now.generation != generation) return;
    now.has_timeout = false;
    const bool usable = passes(from, to) && passes(to, from) && at(from).powered && at(to).powered;
    if (now.open && usable && !now.has_lost_packet) return;
    if (now.has_lost_packet) shrink_segments(from, to, channel);
    failed_dial(from, to, channel);
    if (now.open)
      break_connection(from, to, channel);
    else {
      drop_connection(from, to, channel);
      notify_broken(from, to, channel);
    }
  });
}

// Drops the connection and all messages on it.
void Network::drop_connection(Board a, Board b, Channel channel) {
  Connection& link = connection(a, b, channel);
  ++link.generation;
  link.open = false;
  link.half_open = false;
  link.has_timeout = false;
  link.has_lost_packet = false;
  for (Flow* flow : {&wire(a, b).flows[number(channel)], &wire(b, a).flows[number(channel)]}) {
    flow->stalled.clear();
    flow->stalled_bytes = 0;
    flow->on_wire.clear();
    ++flow->epoch;
    flow->busy_until = schedule_.now();
  }
}

void Network::notify_broken(Board at, Board peer, Channel channel) {
  schedule_.after(options_.min_delay, [this, at, peer, channel] {
    if (broken_) broken_(at, peer, channel);
  });
}

void Network::break_connection(Board a, Board b, Channel channel) {
  drop_connection(a, b, channel);
  notify_broken(a, b, channel);
  notify_broken(b, a, channel);
}

// No daemon listens at `to`, and its kernel tells `from` so.
void Network::refuse(Board from, Board to, Channel channel) {
  drop_connection(from, to, channel);
  failed_dial(from, to, channel);
  notify_broken(from, to, channel);
}

void Network::failed_dial(Board from, Board to, Channel channel) {
  Backoff& backoff = wire(from, to).backoffs[number(channel)];
  backoff.until = schedule_.now() + kMinBackoff * (int64_t{1} << backoff.failures);
  backoff.failures = std::min(backoff.failures + 1, kMaxDoublings);
}

Status Network::dial_unreachable(Board from, Board to, Channel channel) {
  Connection& link = connection(from, to, channel);
  if (backs_off(from, to, channel)) return unavailable("the last dial failed");
  if (link.has_timeout) return {};
  link.has_timeout = true;
  schedule_.after(kSilenceTimeout, [this, from, to, channel, generation = link.generation] {
    Connection& now = connection(from, to, channel);
    if (now.generation != generation) return;
    now.has_timeout = false;
    failed_dial(from, to, channel);
    if (!now.open) notify_broken(from, to, channel);
  });
  return {};
}

void Network::close(Board a, Board b) {
  for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
    if (!connection(a, b, channel).open) continue;
    drop_connection(a, b, channel);
    notify_broken(b, a, channel);
  }
}

void Network::cut(Board from, Board to) {
  changed_at_ = schedule_.now();
  wire(from, to).cut = true;
}

void Network::slow(Board from, Board to, Duration delay) {
  changed_at_ = schedule_.now();
  wire(from, to).delay = delay;
  wire(from, to).filling_since.reset();
}

void Network::fill_queue(Board from, Board to, Duration length) {
  slow(from, to, length);
  wire(from, to).filling_since = schedule_.now();
}

void Network::limit_packets(Board from, Board to, size_t max_bytes) {
  changed_at_ = schedule_.now();
  wire(from, to).max_packet_bytes = max_bytes;
}

bool Network::is_healthy() const {
  for (const auto& row : wires_) {
    for (const Wire& way : row) {
      if (way.cut || way.bytes_per_second != 0 || way.delay.ns != 0 || way.max_packet_bytes != 0)
        return false;
    }
  }
  return options_.datagram_loss_per_mille < 100;
}

void Network::reconnect(Board from, Board to) {
  changed_at_ = schedule_.now();
  wire(from, to).cut = false;
  for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
    Flow& flow = wire(from, to).flows[number(channel)];
    if (flow.stalled.empty()) continue;
    // Messages sent after the stalled ones may still be on their way. They must not overtake these.
    std::ranges::move(flow.on_wire, std::back_inserter(flow.stalled));
    flow.on_wire = std::exchange(flow.stalled, {});
    flow.stalled_bytes = 0;
    reschedule(from, to, channel);
  }
}

void Network::clog(Board from, Board to, uint64_t bytes_per_second) {
  changed_at_ = schedule_.now();
  wire(from, to).bytes_per_second = bytes_per_second;
  for (const Channel channel : {Channel::kControl, Channel::kBulk}) reschedule(from, to, channel);
}

void Network::heal() {
  changed_at_ = schedule_.now();
  for (Board from = 0; from < wires_.size(); ++from) {
    for (Board to = 0; to < wires_[from].size(); ++to) {
      Wire& way = wires_[from][to];
      way.max_packet_bytes = 0;
      // Messages on their way arrive soon, too. Otherwise, all later ones would wait behind them.
      const bool was_slow = std::exchange(way.delay, {}).ns != 0 || way.bytes_per_second != 0;
      if (was_slow) clog(from, to, 0);
      if (way.cut) reconnect(from, to);
    }
  }
}

void Network::cut_off(Board board, Board boards) {
  for (Board other = 0; other < boards; ++other) {
    if (other == board) continue;
    cut(board, other);
    cut(other, board);
  }
}

void Network::leave_half_open(Board gone, Board survivor, Channel channel) {
  connection(gone, survivor, channel).half_open = true;
  connection(gone, survivor, channel).survivor = survivor;
}

void Network::power_off(Board board) {
  at(board) = {false, false};
  const size_t boards = std::max(wires_.size(), hosts_.size());
  for (Board other = 0; other < boards; ++other) {
    for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
      if (other == board || !connection(board, other, channel).open) continue;
      drop_connection(board, other, channel);
      leave_half_open(board, other, channel);
    }
  }
}

void Network::daemon_died(Board board) {
  at(board).listens = false;
  for (Board other = 0; other < hosts_.size(); ++other) {
    if (other == board) continue;
    for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
      if (!connection(board, other, channel).open) continue;
      const bool is_notified = passes(board, other);
      drop_connection(board, other, channel);
      if (is_notified)
        notify_broken(other, board, channel);
      else
        leave_half_open(board, other, channel);
    }
  }
}

}  // namespace es::sim
