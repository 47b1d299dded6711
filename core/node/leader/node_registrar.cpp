#include "core/node/leader/node_registrar.h"

#include <algorithm>
#include <utility>

#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/node_names.h"
#include "core/orchestrator/survivors.h"
#include "core/orchestrator/upgrade.h"
#include "core/state/bounds.h"

namespace es::node {

namespace {

// WireGuard knows a peer by its key. So a node with the key of another one would cut that one off.
void record_tunnel_key(const state::Draft& draft, const Node& before, Node& node) {
  std::string& key = node.description.tunnel_key;
  const auto has_key = [&](const state::Ref<Node>& other) {
    return other->id != node.id && other->description.tunnel_key == key;
  };
  if (!key.empty() && key != before.description.tunnel_key &&
      std::ranges::any_of(draft.nodes(), has_key))
    key.clear();
  node.has_lost_wireguard = key.empty() && encrypts_by_default(before);
}

}  // namespace

void NodeRegistrar::register_node(NodeId from, const wire::Register& registration) {
  if (!replica_.tables().node(from) &&
      !orchestrator::may_have_joined_after_backup(*replica_.tables().cluster(), from)) {
    if (unknown_.size() < kMaxUnknownNodes) unknown_.insert(from);
    return;
  }
  const auto held = held_registrations_.find(from);
  (held == held_registrations_.end() ? registrations_[from] : held->second) = registration;
}

void NodeRegistrar::survivor_report(NodeId from, wire::SurvivorReport report) {
  const auto node = replica_.tables().node(from);
  if (node && node->is_unconfirmed) survivor_reports_[from] = std::move(report);
}

bool NodeRegistrar::leaving(NodeId from, const Leaving& message) {
  const auto node = replica_.tables().node(from);
  if (!node) return false;
  if (node->spec.role == NodeRole::kManager) departures_.insert(from);
  if (message.never_started) never_started_.insert(from);
  return message.never_started;
}

void NodeRegistrar::forget(NodeId node) {
  held_registrations_.erase(node);
  never_started_.erase(node);
  limit_.forget(node);
}

bool NodeRegistrar::has_work(Instant now) const {
  return now >= held_until_ || !registrations_.empty() || !departures_.empty() ||
         !unknown_.empty() || !survivor_reports_.empty();
}

void NodeRegistrar::process(Step& step, state::Draft& draft, Completions& completions) {
  // Only a quorum can confirm that a node is not a member, because these tables may be older than
  // the node.
  for (const NodeId id : std::exchange(unknown_, {})) {
    const auto done = [this, id](Step& later, const Status& confirmed) {
      if (confirmed.ok() && !replica_.tables().node(id)) later.send(id, {}, Removed{});
    };
    completions.push_back({{}, done});
  }
  process_registrations(step, draft, completions);
  process_survivors(step, draft, completions);
  process_departures(draft, completions);
}

// As a worker: its certificate proves only that the cluster has admitted it.
void NodeRegistrar::readmit(Step& step, state::Draft& draft, NodeId id,
                            const wire::Register& registration) const {
  if (!orchestrator::may_have_joined_after_backup(*draft.cluster(), id) ||
      state::is_full<Node>(draft) || registration.address.empty())
    return;
  Node node;
  node.id = id;
  node.description = registration.description;
  node.address = registration.address;
  if (!orchestrator::checked_size(node).ok()) return;
  step.log("leader").info("admitting a node that the backup does not know",
                          {{"node", id}, {"reason", "it has a certificate of this cluster"}});
  orchestrator::claim_name(draft, node);
  orchestrator::add_unconfirmed_node(draft, std::move(node));
}

void NodeRegistrar::process_survivors(Step& step, state::Draft& draft, Completions& completions) {
  for (const auto& [from, report] : std::exchange(survivor_reports_, {})) {
    orchestrator::record_survivor(draft, from, report, step.prng);
    // The node then registers without waiting for its backoff.
    const auto done = [this, to = from](Step& later, const Status& written) {
      const auto self = replica_.address_of(replica_.raft().id());
      if (written.ok() && self) later.send(to, {}, LeaderHello{replica_.raft().term(), *self});
    };
    completions.push_back({{object_id(from)}, done});
  }
}

void NodeRegistrar::process_registrations(Step& step, state::Draft& draft,
                                          Completions& completions) {
  if (step.now >= held_until_) {
    held_until_ = kNever;
    registrations_.merge(std::exchange(held_registrations_, {}));
  }
  for (auto& [id, registration] : std::exchange(registrations_, {})) {
    if (!draft.node(id)) readmit(step, draft, id, registration);
    const auto known = draft.node(id);
    if (!known) continue;
    Node node = *known;
    node.description = registration.description;
    node.feature_level = registration.feature_level;
    record_tunnel_key(draft, *known, node);
    node.is_shut_down = registration.is_shutting_down;
    if (!registration.address.empty()) node.address = registration.address;
    orchestrator::claim_name(draft, node);
    if (registration.incarnation != 0 && registration.incarnation != node.incarnation) {
      const uint64_t replaced = std::exchange(node.incarnation, registration.incarnation);
      // If the earlier incarnation comes back, the one in between was a clone, and not an earlier
      // start of this node.
      node.earlier_incarnation =
          node.earlier_incarnation == registration.incarnation ? 0 : replaced;
    }
    // RoleManager then removes the old ID from Raft, and adds the new one as a learner.
    const bool needs_raft_id = node.manager && node.manager->raft_id == registration.lost_raft_id;
    if (needs_raft_id) node.manager->raft_id = draft.cluster()->next_raft_id;
    if (node == *known) continue;
    // This needs no write of its own: the first registration of a daemon brings its trust_bundle_hash.
    node.is_joining = false;
    if (const Result<size_t> size = orchestrator::checked_size(node); !size.ok()) {
      step.log("leader").warn("ignoring the description of a node",
                              {{"node", id}, {"error", size.error()}});
      continue;
    }
    if (!limit_.allow(step.now, id)) {
      held_until_ = earlier(held_until_, limit_.next_allowed(id));
      held_registrations_[id] = std::move(registration);
      continue;
    }
    if (needs_raft_id) {
      Cluster cluster = *draft.cluster();
      ++cluster.next_raft_id;
      draft.put(std::move(cluster));
      step.log("leader").warn(
          "manager gets a new Raft ID",
          {{"node", id}, {"raft_id", node.manager->raft_id}, {"reason", "it has lost its store"}});
    }
    if (node.feature_level > known->feature_level) orchestrator::note_upgraded(draft, *known);
    draft.put(std::move(node));
    auto done = [this, from = id, kept = std::move(registration)](Step&, const Status& written) {
      if (!written.ok()) registrations_.try_emplace(from, kept);
    };
    completions.push_back({{object_id(id)}, std::move(done)});
  }
}

// A manager that leaves voluntarily also leaves the quorum. A worker is only down.
void NodeRegistrar::process_departures(state::Draft& draft, Completions& completions) {
  for (const NodeId id : std::exchange(departures_, {})) {
    const auto known = draft.node(id);
    if (!known || known->spec.role == NodeRole::kWorker) continue;
    Node node = *known;
    node.spec.role = NodeRole::kWorker;
    draft.put(std::move(node));
    const auto done = [this, id](Step&, const Status& written) {
      if (!written.ok()) departures_.insert(id);
    };
    completions.push_back({{object_id(id)}, done});
  }
}

void NodeRegistrar::remove_never_started(Step& step, state::Draft& draft,
                                         const state::Liveness& liveness) const {
  size_t state_bytes = replica_.state_bytes();
  for (const NodeId id : never_started_) {
    const orchestrator::CommandContext context{liveness, step.wall, step.prng, state_bytes};
    static_cast<void>(
        orchestrator::execute(orchestrator::RemoveNode{id, true}, draft, context).ok());
  }
}

}  // namespace es::node
