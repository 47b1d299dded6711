#include "core/node/membership/path_monitor.h"

#include <algorithm>
#include <utility>

namespace es::node {

namespace {

// The limits for the phases of a check. The first must exceed kNodeWriteInterval, for which the
// leader may hold the request back, and the second kUnseenPathFailureThreshold probes.
constexpr Duration kOpenTunnelsTimeout = seconds(7);
constexpr Duration kPathCheckTimeout = seconds(15);
constexpr Duration kCloseTunnelsTimeout = seconds(2);
// In a cluster that does not fit into one probe, only this many paths without a sign of failure are
// probed in each kMinPathProbeInterval. Or a deployment would begin with a burst between all nodes.
constexpr size_t kMaxPacedPaths = 8;

}  // namespace

bool PathMonitor::is_gone(NodeId node) const {
  const auto path = paths_.find(node);
  return is_silent(node) && (path == paths_.end() || !is_confirmed(path->second));
}

bool PathMonitor::is_silent(NodeId node) const {
  const auto member = gossip_.members().find(node);
  return lost_.contains(node) ||
         (member != gossip_.members().end() && !member->second.record.live());
}

void PathMonitor::schedule(Path& path, Instant at) {
  path.probe_at = earlier(path.probe_at, at);
  next_probe_ = earlier(next_probe_, at);
}

void PathMonitor::changed(Instant now, Path& path) {
  path.is_in_doubt = true;
  path.backoff.reset();
  schedule(path, std::max(now + kPathProbeDelay, path.probed_at + kMinPathProbeInterval));
}

void PathMonitor::host_changed(Instant now) {
  changed(now, lan_);
  for (auto& [node, path] : paths_) changed(now, path);
}

void PathMonitor::check_in_use(Instant now, NodeId node) {
  for (const auto& [task, backend] : backends_.all()) {
    const auto path =
        node.empty() || backend.node == node ? paths_.find(backend.node) : paths_.end();
    if (path != paths_.end() && !has_failed(path->second.state) && !is_silent(backend.node))
      schedule(path->second, std::max(now, path->second.probed_at + kMinPathProbeInterval));
  }
}

bool PathMonitor::reaches_published_tasks() const {
  std::map<ServiceId, bool> is_reached;
  for (const auto& [task, backend] : backends_.all()) {
    if (!backends_.is_published(backend.service)) continue;
    const auto path = paths_.find(backend.node);
    is_reached[backend.service] |= path == paths_.end() || !path->second.is_avoided;
  }
  return std::ranges::all_of(is_reached, [](const auto& one) { return one.second; });
}

// The first task may be the first user of the firewall and of forwarding.
void PathMonitor::container_changed(Instant now) {
  if (gateway_ == GatewayState::kUnknown) changed(now, lan_);
}

void PathMonitor::update(Step& step, const agent::UpdateNetwork& change) {
  if (change.scope == wire::NetworkStateScope::kDnsOnly) return;
  for (const wire::NetworkStateId id : change.removed) {
    backends_.remove(id);
    if (NodeId{id.bits} == step.self) {
      self_ = {};
      changed(step.now, lan_);
    }
    if (auto gone = paths_.extract(NodeId{id.bits})) {
      gone.mapped().state = PathState::kUnknown;
      set_avoided(step, gone.key(), gone.mapped());
    }
  }
  const bool was_publishing = backends_.has_published_ports();
  for (const wire::NetworkState& state : change.put) {
    if (const auto* peer = std::get_if<wire::PeerRecord>(&state)) {
      update(step, *peer);
    } else if (const auto* service = std::get_if<wire::ServiceEntry>(&state)) {
      backends_.put(*service);
    } else if (const auto* task = std::get_if<wire::Endpoint>(&state)) {
      update(step, *task);
    }
  }
  if (!was_publishing && backends_.has_published_ports()) host_changed(step.now);
}

void PathMonitor::update(Step& step, const wire::Endpoint& task) {
  backends_.put(task);
  const auto found = paths_.find(task.node);
  if (found == paths_.end() || !task.may_get_traffic()) return;
  Path& path = found->second;
  if (task.is_fallback && lost_.contains(task.node)) schedule(path, step.now);
  const bool is_old = path.failures == 0 && step.now >= path.probed_at + kPathProbeMaxAge;
  if (task.is_running && can_probe(path) && (path.state == PathState::kUnknown || is_old))
    changed(step.now, path);
}

void PathMonitor::update(Step& step, const wire::PeerRecord& record) {
  if (record.is_self) {
    const wire::PeerRecord before = std::exchange(self_, record);
    checked_.data_port = record.data_port;  // `doctor` needs it for the firewall, before a check
    if (before.ip != record.ip || before.paths.answers_probes != record.paths.answers_probes ||
        (record.paths.needs_tunnels && !before.paths.needs_tunnels))
      host_changed(step.now);
    return;
  }
  Path& path = paths_[record.id];
  if (path.ip == record.ip && path.peer == record.paths) return;
  path.ip = record.ip;
  path.peer = record.paths;
  changed(step.now, path);
  set_avoided(step, record.id, path);
}

// A lost node is avoided anyway, and its silence says nothing about the path.
void PathMonitor::mark_node(Step& step, NodeId node, bool is_lost) {
  const bool was_lost = lost_.contains(node);
  if (!is_lost) lost_.erase(node);
  if (is_lost && lost_.size() < gossip::kMaxMembers) lost_.emplace(node, false);
  if (const auto found = paths_.find(node); found != paths_.end()) {
    Path& path = found->second;
    if (is_lost && backends_.has_fallback(node)) schedule(path, step.now);
    if (!is_silent(node)) path.silent_since = kNever;
    if (is_lost && !is_confirmed(path)) {
      record_result(step.now, node, path, PathState::kUnknown);
      path.is_avoided = false;
      is_report_stale_ = true;
    } else if (was_lost && !is_lost) {
      changed(step.now, path);
    }
  }
  mark(step, node);
}

void PathMonitor::mark(Step& step, NodeId node) const {
  const auto found = paths_.find(node);
  const Path* const path = found == paths_.end() ? nullptr : &found->second;
  const bool is_avoided = path != nullptr && path->is_avoided;
  const auto lost = lost_.find(node);
  const bool may_answer =
      lost != lost_.end() && !lost->second && path != nullptr && can_probe(*path) && !is_avoided;
  step.out.add(agent::MarkNode{node, lost != lost_.end() || is_avoided, may_answer});
}

void PathMonitor::set_avoided(Step& step, NodeId node, Path& path) {
  is_report_stale_ = true;
  const bool is_avoided = is_unusable(path.state, path.peer.has_failed_to_receiver);
  if (std::exchange(path.is_avoided, is_avoided) != is_avoided) mark(step, node);
}

void PathMonitor::start_probe(Step& step) {
  const auto begin = [&](Path& path) {
    path.probe_at = kNever;
    path.probed_at = step.now;
    path.is_in_doubt = false;
  };
  ProbePaths probe{{}, backends_.has_published_ports() || self_.paths.needs_tunnels};
  // The longest wait first, or paths that keep failing would starve the others.
  std::multimap<Instant, NodeId> due;
  std::multimap<Instant, NodeId> paced;
  const bool is_pacing = paths_.size() > kMaxNodesPerProbe && phase_ == Phase::kIdle;
  for (auto& [node, path] : paths_) {
    probe.all_have_tunnels = probe.all_have_tunnels || path.peer.needs_tunnels;
    if (path.probe_at > step.now) continue;
    if (can_probe(path) && (!is_gone(node) || backends_.has_fallback(node))) {
      if (is_pacing && path.failures == 0 && !has_failed(path.state) &&
          !path.peer.has_failed_to_receiver)
        paced.emplace(path.probed_at, node);
      else
        due.emplace(path.probe_at, node);
      continue;
    }
    begin(path);
    record_result(step.now, node, path, PathState::kUnknown);
    set_avoided(step, node, path);
  }
  for (const auto& [at, node] : due) {
    if (probe.nodes.size() == kMaxNodesPerProbe) break;
    probe.nodes.push_back(node);
    begin(paths_.at(node));
  }
  const bool is_early = due.empty() && step.now < lan_.probed_at + kMinPathProbeInterval;
  const size_t limit =
      is_early ? 0 : std::min(probe.nodes.size() + kMaxPacedPaths, kMaxNodesPerProbe);
  for (const auto& [at, node] : paced) {
    if (probe.nodes.size() < limit) {
      probe.nodes.push_back(node);
      begin(paths_.at(node));
    } else {
      paths_.at(node).probe_at = (is_early ? lan_.probed_at : step.now) + kMinPathProbeInterval;
    }
  }
  if (!probe.nodes.empty() || lan_.probe_at <= step.now) {
    begin(lan_);
    is_probing_ = true;
    step.out.add(std::move(probe));
  }
  next_probe_ = lan_.probe_at;
  for (const auto& [node, path] : paths_) next_probe_ = earlier(next_probe_, path.probe_at);
}

void PathMonitor::probed(Step& step, const ProbedPaths& result) {
  is_probing_ = false;
  is_report_stale_ = true;
  gateway_ = result.gateway;
  const Instant began_at = lan_.probed_at;
  const auto apply = [&](NodeId node, Path& path, PathState seen) {
    const PathState before = path.state;
    record_result(step.now, node, path, seen);
    if (has_failed(before) == has_failed(path.state)) return;
    const std::string to = node.empty() ? "the LAN" : path.ip;
    if (has_failed(path.state))
      step.log("network").warn("a data path has failed", {{"to", to}});
    else if (path.state == PathState::kWorks)
      step.log("network").info("a data path works again", {{"to", to}});
  };
  apply({}, lan_, result.lan);
  bool has_new_failure = false;
  for (const NodePath& one : result.nodes) {
    const auto found = paths_.find(one.node);
    if (found == paths_.end()) continue;
    apply(one.node, found->second, one.state);
    set_avoided(step, one.node, found->second);
    has_new_failure = has_new_failure || found->second.failures == 1;
    // Only the data path tells a dead node from one that has lost the control plane.
    if (!lost_.contains(one.node) || !backends_.has_fallback(one.node)) continue;
    const bool is_unreachable = one.state != PathState::kWorks;
    if (std::exchange(lost_.at(one.node), is_unreachable) != is_unreachable) mark(step, one.node);
    schedule(found->second,
             step.now + (is_unreachable ? kMaxPathProbeBackoff : kMinPathProbeInterval));
  }
  if (!has_new_failure) return;
  // The cause may be on this side, and the report must not say that other paths still work.
  for (auto& [node, path] : paths_) {
    if (path.state == PathState::kWorks && path.probed_at < began_at) schedule(path, step.now);
  }
}

// `node`: empty for the LAN.
void PathMonitor::record_result(Instant now, NodeId node, Path& path, PathState result) {
  path.silent_since = is_silent(node) ? earlier(path.silent_since, now) : kNever;
  if (is_gone(node)) result = PathState::kUnknown;
  if (!has_failed(result)) {
    path.state = result;
    path.failures = 0;
    return path.backoff.reset();
  }
  if (has_failed(path.state)) {
    path.state = result;
    return schedule(path, path.probed_at + path.backoff.next());
  }
  const auto member = gossip_.members().find(node);
  const bool is_seen = member != gossip_.members().end();
  if (is_seen && member->second.record.state == gossip::MemberState::kSuspect &&
      !is_confirmed(path)) {
    path.failures = 0;
    return changed(now, path);
  }
  int threshold = is_seen || node.empty() ? kPathFailureThreshold : kUnseenPathFailureThreshold;
  if (path.peer.has_failed_to_receiver) threshold = kConfirmedPathFailureThreshold;
  // On a full link, the replies arrive during later probes.
  if (is_seen) threshold += static_cast<int>(member->second.extra_timeout.ms() / 1'000);
  if (++path.failures < threshold) {
    path.is_in_doubt = true;
    return schedule(path, now);
  }
  path.state = result;
  schedule(path, path.probed_at + path.backoff.next());
}

void PathMonitor::begin_check(Instant now, bool has_session) {
  if (phase_ == Phase::kOpening || phase_ == Phase::kProbing) return;
  phase_ = Phase::kOpening;
  phase_deadline_ = now + kOpenTunnelsTimeout;
  requests_tunnels_ = has_session && !backends_.has_published_ports();
  is_report_stale_ = true;
}

void PathMonitor::advance_check(Instant now) {
  if (phase_ == Phase::kOpening) {
    if (requests_tunnels_ && !self_.paths.needs_tunnels && now < phase_deadline_) return;
    phase_ = Phase::kProbing;
    phase_deadline_ = now + kPathCheckTimeout;
    host_changed(now);
    schedule(lan_, now + kPathProbeDelay);
    for (auto& [node, path] : paths_) schedule(path, now + kPathProbeDelay);
  }
  if (phase_ == Phase::kProbing) {
    const auto is_in_doubt = [](const auto& one) { return one.second.is_in_doubt; };
    const bool is_open =
        is_probing_ || lan_.is_in_doubt || std::ranges::any_of(paths_, is_in_doubt);
    if (is_open && now < phase_deadline_) return;
    const auto state_of = [](const Path& path) {
      return path.failures > 0 && !has_failed(path.state) ? PathState::kUnknown : path.state;
    };
    checked_ = {{{}, state_of(lan_), gateway_}, {}, self_.data_port};
    for (const auto& [node, path] : paths_) {
      if (!is_gone(node)) checked_.paths.nodes.push_back({node, state_of(path)});
      if (has_failed(path.state)) checked_.addresses[node] = path.ip;
    }
    phase_ = Phase::kClosing;
    phase_deadline_ = now + kCloseTunnelsTimeout;
    requests_tunnels_ = false;
    is_report_stale_ = true;
  }
  // The client finds the machine as it was before.
  if (self_.paths.needs_tunnels && now < phase_deadline_ && !make_report().needs_tunnels()) return;
  phase_ = Phase::kIdle;
  phase_deadline_ = kNever;
}

PathReport PathMonitor::make_report() const {
  PathReport report{{}, false, has_failed(lan_.state), requests_tunnels_};
  bool reaches_other_node = false;
  for (const auto& [node, path] : paths_) {
    if (has_failed(path.state) && report.failed.size() < kMaxFailedPaths)
      report.failed.push_back({node, path.state});
    reaches_other_node = reaches_other_node || (has_failed(path.state) && !path.is_avoided) ||
                         (path.state == PathState::kWorks && path.failures == 0);
  }
  report.reaches_other_node = reaches_other_node && !report.failed.empty();
  return report;
}

bool PathMonitor::advance(Step& step) {
  if (!is_probing_ && step.now >= next_probe_) start_probe(step);
  if (phase_ != Phase::kIdle) advance_check(step.now);
  if (!std::exchange(is_report_stale_, false)) return false;
  const PathReport before = std::exchange(report_, make_report());
  return report_ != before;
}

}  // namespace es::node
