#pragma once
// Settings and timings of Gossip. The defaults were measured
// (tests/unit/gossip/detection_test.cpp): in clusters of 3 to 25 nodes, all nodes detect within 3.0
// s that a node lost power, and neither 2 % packet loss nor a stall of 700 ms causes a false alarm.

#include <cstdint>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/address.h"

namespace es::gossip {

struct Timing {
  // Each node sends at most one probe per interval (SWIM §3.1, the protocol period T'), besides
  // those of a watched member. The interval varies by ±10 %, so that nodes do not synchronize.
  Duration probe_interval = milliseconds(400);
  // A node sends no probe while it has had contact with every member within this time, plus up to
  // a seventh. This halves the traffic of three nodes; in larger clusters, it rarely applies.
  Duration contact_interval = milliseconds(800);
  // Between the probes of a watched member. Below contact_interval, so that the member need not
  // probe back.
  Duration watch_interval = milliseconds(700);
  // How long Gossip::is_steady() stays false after a probe without a timely direct ack. Spans many
  // probes, so that a lossy link does not count as steady between two losses.
  Duration steady_delay = seconds(10);
  // How long a direct probe waits; above the round trip of a Wi-Fi in power-saving mode. A member
  // becomes suspect after both timeouts.
  Duration probe_timeout = milliseconds(200);
  Duration indirect_timeout = milliseconds(200);
  // How long a relay waits before it sends a nack; below indirect_timeout, so that the nack arrives
  // in time.
  Duration relay_timeout = milliseconds(150);
  // A later ack says nothing about the link. This covers a queue of 3 s in each direction.
  Duration max_round_trip = seconds(7);
  // How long the longest round trip to a member extends its timeouts, unless it stays silent. Must
  // span the time in which a congested link drains and fills again.
  Duration round_trip_ttl = seconds(15);
  // From suspicion to death: max when one node suspects, min when several do (Lifeguard §IV-B). A
  // node that stalls for at most min + both probe timeouts is never declared dead.
  Duration min_suspicion_timeout = milliseconds(1'200);
  Duration max_suspicion_timeout = milliseconds(2'400);
  // A node sends a new rumour at once, and then every interval until it was sent often enough.
  // Without rumours, it sends nothing. Must be far below min_suspicion_timeout, so that a
  // refutation spreads in time.
  Duration spread_interval = milliseconds(100);
  // Every interval, a node contacts one dead member, and the seeds if no member is alive. This
  // heals partitions, at the cost of one datagram per interval while a member is dead.
  Duration reconnect_interval = seconds(2);
  // A node starts at most one exchange of whole tables per interval, and only if the tables differ.
  // Far above spread_interval, because rumours remove most differences at a lower cost.
  Duration sync_interval = seconds(2);
  // If a call comes later than this after next_deadline(), this node was paused, not its peers.
  // Must be above the usual delay of the event loop, and far below min_suspicion_timeout.
  Duration stall_tolerance = milliseconds(200);
};

struct Options {
  NodeId self;
  ClusterId cluster;
  SocketAddress address;  // where others reach this node's gossip port
  uint64_t seed = 0;      // differs between nodes and between starts
  uint64_t start = 0;     // counts the node's starts from 1 and never falls; 0: not counted
  Timing timing;
};

}  // namespace es::gossip
