#include "platform/linux/transport/peer_links.h"

#include <algorithm>

namespace es::transport {

namespace {

// If the peer connects first, our own dial continues only if it is younger than this. On a LAN, a
// dial takes much less. Must stay below TlsConnection::Limits::handshake_timeout.
constexpr Duration kPendingDialGracePeriod = seconds(1);

// How long new bulk connections use small segments after a stall. They cost a tenth of the
// throughput; trying large ones again costs another stall.
constexpr Duration kSmallSegmentsTtl = hours(1);

}  // namespace

PeerLinks::PeerLinks(loop::Loop& loop, Limits limits, Callbacks callbacks, Logger log)
    : loop_(loop),
      limits_(limits),
      callbacks_(std::move(callbacks)),
      log_(log),
      sweeper_(loop, [this] { sweep(); }),
      transport_(
          loop, limits.transport,
          {.on_open = [this](const Opened& opened) { on_open(opened); },
           .on_message = [this](ConnectionId id,
                                std::string_view payload) { on_message(id, payload); },
           .on_closed = [this](ConnectionId id, const Closed& closed) { on_closed(id, closed); },
           .on_direct = callbacks_.on_direct},
          std::move(log)) {}

Status PeerLinks::set_identity(const crypto::NodeIdentity& identity) {
  const auto before = transport_.self();
  ES_CHECK(transport_.set_identity(identity));
  // After a rotation, a peer must not keep a connection that only the old CA allowed.
  const bool trusts_fewer = std::exchange(ca_count_, identity.ca_certificates().size()) >
                            identity.ca_certificates().size();
  if (before && (*before != identity.self() || trusts_fewer)) {
    for (const auto& [id, connection] : connections_) transport_.close(id);
    for (const auto& [id, address] : unknown_dials_) transport_.close(id);
  }
  return {};
}

Status PeerLinks::send(NodeId node, const SocketAddress& hint, std::string payload,
                       Channel channel) {
  const Key key{node, channel};
  if (!links_.contains(key) && links_.size() >= limits_.max_links)
    return over_limit("too many connections to nodes");
  Link& link = links_[key];
  if (!hint.empty()) link.address = hint;
  ES_TRY(const ConnectionId id, connection_for(key, link));
  ES_CHECK(transport_.send(id, std::move(payload)));
  link.last_sent = loop_.now();
  connections_.at(id).last_used = link.last_sent;
  if (!sweeper_.armed()) sweeper_.after(limits_.spare_timeout);
  return {};
}

void PeerLinks::send_everywhere(NodeId node, const SocketAddress& hint,
                                const std::string& payload) {
  const auto link = links_.find({node, Channel::kControl});
  if (link == links_.end() || link->second.open.empty()) {
    static_cast<void>(send(node, hint, payload).ok());  // the caller repeats it
    return;
  }
  for (const ConnectionId id : link->second.open) {
    static_cast<void>(transport_.send(id, payload).ok());
    connections_.at(id).last_used = loop_.now();
  }
}

void PeerLinks::close() {
  transport_.stop_listening();
  for (const auto& [id, connection] : connections_) transport_.close(id);
  for (const auto& [id, address] : unauthenticated_) transport_.close(id);
  for (const auto& [id, address] : unknown_dials_) transport_.close(id);
}

Result<ConnectionId> PeerLinks::connection_for(const Key& key, Link& link) {
  if (link.sending == 0) link.sending = preferred(link);
  if (link.sending != 0) {
    move_to_preferred(link);
    return link.sending;
  }
  const std::string name = "node " + key.first.to_string();
  if (link.address.empty()) return unavailable("the address of " + name + " is unknown");
  if (loop_.now() < link.next_dial) return unavailable(name + " could not be reached a moment ago");
  const bool is_small =
      key.second == Channel::kControl || small_segments_until_.contains(key.first);
  const SegmentSize size = is_small ? SegmentSize::kSmall : SegmentSize::kPathMtu;
  link.sending = transport_.dial(link.address,
                                 {.channel = key.second, .node = key.first, .segment_size = size});
  connections_[link.sending] = {.key = key,
                                .peer = {},
                                .dialed = true,
                                .last_used = loop_.now(),
                                .begun = loop_.now(),
                                .segment_size = size};
  apply_extra_timeout(key.first, link.sending);
  return link.sending;
}

void PeerLinks::set_extra_timeout(NodeId node, Duration extra) {
  if (extra == Duration{})
    extra_timeouts_.erase(node);
  else
    extra_timeouts_[node] = extra;
  for (const Channel channel : {Channel::kControl, Channel::kBulk}) {
    const auto link = links_.find({node, channel});
    if (link == links_.end()) continue;
    for (const ConnectionId id : link->second.open) transport_.set_extra_timeout(id, extra);
  }
}

void PeerLinks::apply_extra_timeout(NodeId node, ConnectionId id) {
  if (const auto extra = extra_timeouts_.find(node); extra != extra_timeouts_.end())
    transport_.set_extra_timeout(id, extra->second);
}

void PeerLinks::dial_unknown(const SocketAddress& address) {
  if (unknown_dials_.size() >= kMaxUnknownDials) return;
  unknown_dials_.emplace(
      transport_.dial(address, {.channel = Channel::kControl, .segment_size = SegmentSize::kSmall}),
      address);
}

void PeerLinks::dial_direct(NodeId node, uint64_t ticket) {
  const auto link = links_.find({node, Channel::kBulk});
  if (link == links_.end() || link->second.open.empty() || link->second.address.empty()) return;
  const SegmentSize size =
      small_segments_until_.contains(node) ? SegmentSize::kSmall : SegmentSize::kPathMtu;
  transport_.dial(
      link->second.address,
      {.channel = Channel::kBulk, .node = node, .segment_size = size, .ticket = ticket});
}

// Returns the newest connection that the node with the lower id dialed, or else the newest of the
// others, so that both ends choose the same one. 0: none is open.
ConnectionId PeerLinks::preferred(const Link& link) const {
  ConnectionId newest = 0;
  for (const ConnectionId id : link.open) {
    const Connection& connection = connections_.at(id);
    const bool we_are_lower = transport_.self()->node < connection.key.first;
    if (connection.dialed == we_are_lower) newest = id;
  }
  if (newest != 0 || link.open.empty()) return newest;
  return link.open.back();
}

// Two nodes may dial each other at the same moment. Both connections stay open until their messages
// have arrived. Then both ends use the same one, and sweep() closes the spare one.
void PeerLinks::move_to_preferred(Link& link) {
  const ConnectionId best = preferred(link);
  const bool dialing = std::ranges::count(link.open, link.sending) == 0;
  if (best == link.sending || dialing) return;
  if (loop_.now() - link.last_sent < limits_.switch_delay ||
      transport_.queued_bytes(link.sending) > 0)
    return;
  link.sending = best;
}

void PeerLinks::on_open(const Opened& opened) {
  if (!opened.peer) {
    unauthenticated_.emplace(opened.id, opened.address);
    return;
  }
  const auto unknown_dial = unknown_dials_.extract(opened.id);
  // A search of the LAN also finds this node: both ends of the connection are here.
  if (!unknown_dial.empty() && opened.peer->node == transport_.self()->node)
    return transport_.close(opened.id);
  const Key key{opened.peer->node, opened.channel};
  connections_[opened.id] = {.key = key,
                             .peer = *opened.peer,
                             .dialed = opened.dialed,
                             .last_used = loop_.now(),
                             .begun = loop_.now()};
  Link& link = links_[key];
  link.backoff = std::nullopt;
  replace_older(link, opened);
  link.open.push_back(opened.id);
  apply_extra_timeout(key.first, opened.id);
  abandon_dial(link, opened.id, !unknown_dial.empty());
  if (!sweeper_.armed()) sweeper_.after(limits_.spare_timeout);
  if (unknown_dial.empty()) return;
  link.address = unknown_dial.mapped();
  if (callbacks_.on_member_found) callbacks_.on_member_found(*opened.peer, unknown_dial.mapped());
}

// A node that dials again has lost its earlier connection, even if this side has not noticed yet:
// the board was power-cycled. Or it has a clone, and both must get messages. So the last older
// connection stays open for send_everywhere() until sweep() finds it unused.
void PeerLinks::replace_older(Link& link, const Opened& opened) {
  ConnectionId last = 0;
  for (const ConnectionId id : link.open) {
    if (connections_.at(id).dialed != opened.dialed) continue;
    if (link.sending == id) link.sending = opened.id;
    if (last != 0) transport_.close(last);
    last = id;
  }
  // The peer lost its bulk connections, too, whichever side dialed them.
  if (last != 0 && opened.channel == Channel::kControl)
    close_link(opened.peer->node, Channel::kBulk);
}

// Two nodes may dial each other at the same moment, so a recent dial continues. But if a dial takes
// long, or if dial_unknown() found the node elsewhere, the dial goes to an old address: closes it
// and drops the messages that wait for it.
void PeerLinks::abandon_dial(Link& link, ConnectionId opened, bool was_unknown) {
  const ConnectionId dial = link.sending;
  if (dial == 0 || std::ranges::count(link.open, dial) > 0) return;
  if (!was_unknown && loop_.now() - connections_.at(dial).begun < kPendingDialGracePeriod) return;
  link.sending = opened;
  transport_.close(dial);
}

void PeerLinks::on_message(ConnectionId id, std::string_view payload) {
  if (const auto at = connections_.find(id); at != connections_.end()) {
    at->second.last_used = loop_.now();
    return callbacks_.on_message(at->second.peer, at->second.key.second, payload);
  }
  const auto unauthenticated = unauthenticated_.find(id);
  if (unauthenticated != unauthenticated_.end() && callbacks_.on_unauthenticated)
    callbacks_.on_unauthenticated(id, unauthenticated->second, payload);
}

void PeerLinks::on_closed(ConnectionId id, const Closed& closed) {
  unauthenticated_.erase(id);
  unknown_dials_.erase(id);
  const auto connection = connections_.extract(id);
  if (connection.empty()) return;
  const Key key = connection.mapped().key;
  Link& link = links_.at(key);
  const bool was_open = std::erase(link.open, id) > 0;
  if (!was_open) back_off(link, closed);
  if (link.sending == id) link.sending = preferred(link);
  // A peer that is gone, or was power-cycled, is gone on both channels. Without this, new bulk
  // messages would wait until TCP notices.
  if (was_open && link.open.empty() && key.second == Channel::kControl && closed.was_reset())
    close_link(key.first, Channel::kBulk);
  // This is a clone of this node, or this node itself: no other node is down.
  const bool is_self = transport_.self() && transport_.self()->node == key.first;
  if (is_self) return;
  // First, because on_down may dial again.
  const bool is_lost = closed.stall != Stall::kNone && on_stall(connection.mapped(), closed);
  if (link.open.empty() && callbacks_.on_down) callbacks_.on_down(key.first, key.second, closed);
  if (is_lost && callbacks_.on_stalled) callbacks_.on_stalled(key.first);
}

// Returns true if not even small segments pass. A handshake always fills segments, so a dial shows
// this.
bool PeerLinks::on_stall(const Connection& connection, const Closed& closed) {
  const auto [node, channel] = connection.key;
  if (channel == Channel::kBulk &&
      small_segments_until_.insert_or_assign(node, loop_.now() + kSmallSegmentsTtl).second) {
    log_.info("using small TCP segments", {{"node", node}, {"reason", closed.reason}});
    close_link(node, Channel::kBulk);  // a spare connection would take over, and stall in turn
  }
  if (closed.stall != Stall::kInHandshake || connection.segment_size != SegmentSize::kSmall ||
      connected(node, channel))
    return false;
  // Heartbeats and session checks may still pass, and would hide that nothing else does.
  close_link(node, Channel::kControl);
  return true;
}

void PeerLinks::close_link(NodeId node, Channel channel) {
  const auto link = links_.find({node, channel});
  if (link == links_.end()) return;
  for (const ConnectionId id : link->second.open) transport_.close(id);
}

void PeerLinks::back_off(Link& link, const Closed& closed) {
  if (!link.backoff) link.backoff.emplace(limits_.min_backoff, limits_.max_backoff);
  const Duration delay = link.backoff->next();
  // A node that refuses us now will also refuse us in 50 ms.
  link.next_dial = loop_.now() + (closed.kind == CloseKind::kRefused ? limits_.max_backoff : delay);
}

// Closes connections that were unused for a while, and forgets links without a connection.
void PeerLinks::sweep() {
  for (auto& [key, link] : links_) {
    const ConnectionId best = preferred(link);
    for (const ConnectionId id : link.open) {
      const Duration unused = loop_.now() - connections_.at(id).last_used;
      if (unused < (id == best ? limits_.idle_timeout : limits_.spare_timeout)) continue;
      if (link.sending == id) link.sending = id == best ? 0 : best;
      transport_.close(id);
    }
  }
  std::erase_if(links_, [&](const auto& entry) {
    const Link& link = entry.second;
    return link.open.empty() && link.sending == 0 &&
           loop_.now() - link.last_sent >= limits_.idle_timeout;
  });
  std::erase_if(small_segments_until_,
                [&](const auto& entry) { return entry.second <= loop_.now(); });
  if (!links_.empty()) sweeper_.after(std::min(limits_.spare_timeout, limits_.idle_timeout));
}

bool PeerLinks::connected(NodeId node, Channel channel) const {
  const auto link = links_.find({node, channel});
  return link != links_.end() && !link->second.open.empty();
}

size_t PeerLinks::queued_bytes(NodeId node, Channel channel) const {
  const auto link = links_.find({node, channel});
  return link == links_.end() ? 0 : transport_.queued_bytes(link->second.sending);
}

}  // namespace es::transport
