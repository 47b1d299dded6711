#pragma once
// PathProbe: sends echo requests and SYNs from the probe namespace, and reports which were
// answered. What follows from that is decided in core/node/membership/path_monitor.h.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "core/model/data_path.h"
#include "platform/linux/dataplane/probe_plan.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/loop/timer.h"

namespace es::dataplane {

class PathProbe {
 public:
  explicit PathProbe(loop::Loop& loop);

  // Calls `done` within about a second, with a state for each of `nodes`. It is kUnknown for those
  // that are not in the plan. Without a plan, everything is unknown at once. A probe that is under
  // way ends without a result.
  void start(const std::vector<NodeId>& nodes, std::optional<ProbePlan> plan,
             std::function<void(ProbedPaths)> done);

 private:
  void send_requests();
  void send(const loop::Readable& socket, uint32_t to, size_t icmp_bytes) const;
  void probe_encrypted(const ProbePlan& plan);
  void receive();
  void receive_resets();
  bool is_complete() const;
  void finish();

  loop::Loop& loop_;
  // The same in all probes, so that a reply that is late for its own probe counts in the next.
  const uint64_t cookie_;
  // Another one in each probe, because firewalls and NAT treat a known flow as they did before.
  uint16_t identifier_;
  loop::Timer timer_;
  std::function<void(ProbedPaths)> done_;
  std::optional<loop::Readable> task_socket_;  // in the probe namespace
  std::optional<loop::Readable> host_socket_;  // shows whether the LAN answers at all
  // In the probe namespace. ufw forwards echo requests even while it drops all else.
  std::optional<loop::Readable> tcp_socket_;
  std::map<uint32_t, size_t> without_reset_;  // those of nodes_ that have not answered a SYN
  // Sends through WireGuard, to which the probe namespace has no route. The replies take the other
  // tunnel, to host_socket_; but WireGuard sends nothing without a handshake in both directions.
  os::FileHandle encrypted_socket_;
  std::set<uint32_t> without_encrypted_reply_;
  size_t icmp_bytes_ = 0;             // of a full-size packet
  std::map<uint32_t, size_t> nodes_;  // by address: the index in result_.nodes
  std::vector<uint32_t> lan_hosts_;   // the gateway first, if there is one
  bool has_first_host_answered_ = false;
  int attempts_ = 0;
  ProbedPaths result_;
};

}  // namespace es::dataplane
