#pragma once
// PathMonitor: decides when this node probes its data paths, when a path has failed, and which
// nodes its balancers and names avoid. See docs/internals/design/networks.md#data-paths.
//
// A path is probed after a change that may affect it, while it is in use, and while it fails. Otherwise,
// nothing is sent. One probe runs at a time; it covers the LAN and some of the other nodes.

#include <cstddef>
#include <map>
#include <string>

#include "core/base/backoff.h"
#include "core/gossip/gossip.h"
#include "core/model/data_path.h"
#include "core/node/membership/backend_table.h"
#include "core/node/step.h"

namespace es::node {

// The delay between a network change and the next probe. It merges changes, and lets other nodes
// apply the same network state.
constexpr Duration kPathProbeDelay = milliseconds(250);
// However often something changes, a path is probed at most once in this time.
constexpr Duration kMinPathProbeInterval = seconds(2);
// A task that starts on another node causes a probe if the last one is at least this old.
constexpr Duration kPathProbeMaxAge = seconds(10);
// The longest interval between the probes of a failed path. The first is kMinPathProbeInterval.
constexpr Duration kMaxPathProbeBackoff = seconds(16);
// Probes in a row after which a path has failed. Each takes a second; together, they must outlast
// the time in which gossip suspects a node that has lost its power.
constexpr int kPathFailureThreshold = 4;
// Failed probes after which a path is down, if the peer also reports it as down.
constexpr int kConfirmedPathFailureThreshold = 2;
// Failed probes after which a path is down, if gossip has never heard of the peer. They must outlast
// kUnknownGracePeriod, after which the leader names a node that is switched off as absent.
constexpr int kUnseenPathFailureThreshold = 10;
// Behind NAT, a node dies and returns in gossip again and again. If it reports the dead path
// itself, that path counts as dead until the node has been silent for this long.
constexpr Duration kMaxConfirmedSilence = seconds(60);
// The replies of all nodes of a probe must fit into a socket's default receive buffer.
constexpr size_t kMaxNodesPerProbe = 32;

class PathMonitor {
 public:
  // `gossip` must outlive this object.
  explicit PathMonitor(const gossip::Gossip& gossip) : gossip_(gossip) {}

  // Call this with each update of the data plane.
  void update(Step& step, const agent::UpdateNetwork& change);
  // The node is lost, or alive again. Emits MarkNode, in which a failed path also counts.
  void mark_node(Step& step, NodeId node, bool is_lost);
  // A route, an address or a firewall rule of this machine has changed.
  void host_changed(Instant now);
  // There is traffic, or `node` has missed a probe of gossip. Probes the path to it if it leads to
  // tasks; an empty `node` means all.
  void check_in_use(Instant now, NodeId node);
  // A container of this node has started or ended.
  void container_changed(Instant now);
  // The result of ProbePaths.
  void probed(Step& step, const ProbedPaths& result);

  // Probes all paths for a client, unless that is already under way. It ends within 30 s.
  // `has_session`: a leader can make nodes without networks open their tunnels.
  void begin_check(Instant now, bool has_session);
  // The result of the last check; null while one is under way.
  const PathCheck* checked() const { return phase_ == Phase::kIdle ? &checked_ : nullptr; }

  // Starts a probe if one is due. Returns true if report() has changed.
  bool advance(Step& step);
  Instant next_deadline() const {
    return earlier(phase_deadline_, is_probing_ ? kNever : next_probe_);
  }
  const PathReport& report() const { return report_; }
  // Returns false if all tasks of some service with a published port are behind paths that are avoided.
  bool reaches_published_tasks() const;

 private:
  struct Path {
    std::string ip;
    wire::PeerPaths peer;  // what the leader says about the other end
    PathState state = PathState::kUnknown;
    int failures = 0;  // probes in a row
    bool is_avoided = false;
    bool is_in_doubt = false;  // `state` is from before a change, or from before these failures
    Instant silent_since = kNever;  // see is_silent()
    Instant probe_at = kNever;
    Instant probed_at = Instant{0} - kPathProbeMaxAge;  // when its last probe began
    Backoff backoff{kMinPathProbeInterval, kMaxPathProbeBackoff};
  };
  // Of a check. Without a published port, the tunnels must be opened for it.
  enum class Phase : uint8_t { kIdle, kOpening, kProbing, kClosing };

  void update(Step& step, const wire::PeerRecord& record);
  void update(Step& step, const wire::Endpoint& task);
  void mark(Step& step, NodeId node) const;
  bool can_probe(const Path& path) const {
    return self_.paths.answers_probes && path.peer.answers_probes;
  }
  // See kMaxConfirmedSilence.
  static bool is_confirmed(const Path& path) {
    return path.peer.has_failed_to_receiver && path.peer.needs_tunnels &&
           path.probed_at - kMaxConfirmedSilence < path.silent_since;
  }
  // The node is lost, or gossip reports that it is dead or has left.
  bool is_silent(NodeId node) const;
  // The same, unless its path is confirmed to be dead. Then a probe says nothing about the path.
  bool is_gone(NodeId node) const;
  void schedule(Path& path, Instant at);
  void changed(Instant now, Path& path);
  void record_result(Instant now, NodeId node, Path& path, PathState result);
  void set_avoided(Step& step, NodeId node, Path& path);
  void start_probe(Step& step);
  void advance_check(Instant now);
  PathReport make_report() const;

  const gossip::Gossip& gossip_;
  std::map<NodeId, Path> paths_;  // to other nodes
  BackendTable backends_;
  Path lan_;
  wire::PeerRecord self_;
  // At most gossip::kMaxMembers. True if the last probe of the path has failed, too.
  std::map<NodeId, bool> lost_;
  GatewayState gateway_ = GatewayState::kUnknown;
  Instant next_probe_ = kNever;  // not after any Path::probe_at
  bool is_probing_ = false;
  Phase phase_ = Phase::kIdle;
  Instant phase_deadline_ = kNever;
  bool requests_tunnels_ = false;
  PathCheck checked_;
  PathReport report_;
  bool is_report_stale_ = false;
};

}  // namespace es::node
