#include "core/node/fencing/ownership_check.h"

#include <algorithm>

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kKnownMirrorsRecord = "mirrors";

bool is_released_in(const state::Tables& tables, NodeId owner, const wire::KnownMirror& mirror) {
  return std::ranges::any_of(tables.copies_named(mirror.volume), [&](const auto& copy) {
    return copy->node_id == owner && copy->created_at == mirror.created_at &&
           copy->state == CopyState::kReleased;
  });
}

}  // namespace

void OwnershipCheck::start(Instant now, const ports::Loaded& loaded) {
  const auto record = loaded.records.find(kKnownMirrorsRecord);
  if (record == loaded.records.end()) return;
  known_ = wire::decode<wire::OwnershipQuery>(record->second).value_or({});
  // Only the daemon has restarted if a container has the volume open.
  for (const wire::KnownMirror& mirror : known_.mirrors) {
    if (!agent_.has_open(mirror.volume)) unconfirmed_.insert(mirror.id);
  }
  timeout_at_ = now + kOwnershipTimeout;
  next_query_ = now + kOwnershipQueryInterval;  // a leader usually answers before
  update_agent();
}

void OwnershipCheck::receive(Step& step, NodeId from, const wire::OwnershipQuery& query) const {
  const agent::NodeVolumes& volumes = agent_.volumes();
  wire::OwnershipReply reply;
  for (const wire::KnownMirror& mirror : query.mirrors) {
    const bool is_own = mirror.node == step.self;
    if ((manager_.tables() != nullptr && is_released_in(*manager_.tables(), from, mirror)) ||
        (is_own && volumes.was_promoted(mirror.id, mirror.volume)))
      reply.replaced.push_back(mirror.id);
    else if (is_own && volumes.has_mirror(mirror.id))
      reply.confirmed.push_back(mirror.id);
  }
  if (reply != wire::OwnershipReply()) step.send(from, {}, std::move(reply));
}

void OwnershipCheck::receive(Step& step, NodeId from, const wire::OwnershipReply& reply,
                             bool is_from_manager) {
  if (agent_.volumes().assignments()) return;
  for (wire::KnownMirror& mirror : known_.mirrors) {
    const bool is_holder = mirror.node == from;
    if (is_holder && std::ranges::count(reply.confirmed, mirror.id) > 0)
      unconfirmed_.erase(mirror.id);
    if (mirror.is_replaced || !(is_holder || is_from_manager) ||
        std::ranges::count(reply.replaced, mirror.id) == 0)
      continue;
    mirror.is_replaced = true;
    save();
    step.log("volumes").warn("another node owns this volume now; its tasks do not start here",
                             {{"volume", mirror.volume}, {"node", from}});
  }
  update_agent();
}

void OwnershipCheck::advance(Step& step) {
  if (const auto& assignments = agent_.volumes().assignments()) return follow_leader(*assignments);
  if (step.now < next_query_) return;
  if (step.now >= timeout_at_ && !unconfirmed_.empty()) {
    step.log("volumes").warn("no node confirms that this one still owns its mirrored volumes",
                             {{"timeout", kOwnershipTimeout}});
    unconfirmed_.clear();
    update_agent();
  }
  next_query_ = unconfirmed_.empty() ? kNever : step.now + kOwnershipQueryInterval;
  if (unconfirmed_.empty()) return;
  std::map<NodeId, SocketAddress> asked;
  for (const wire::KnownMirror& mirror : known_.mirrors)
    asked[mirror.node] = mirror_address(mirror.node);
  for (const auto& manager : membership_.record().managers) asked[manager.node] = manager.address;
  for (const auto& [node, address] : asked) step.send(node, address, known_);
}

SocketAddress OwnershipCheck::mirror_address(NodeId node) const {
  for (const auto& manager : membership_.record().managers) {
    if (manager.node == node) return manager.address;
  }
  const SocketAddress present = address_of(node);
  const auto known = std::ranges::find(known_.mirrors, node, &wire::KnownMirror::node);
  return present.empty() && known != known_.mirrors.end() ? known->address : present;
}

// All nodes of a cluster usually have the same control port.
SocketAddress OwnershipCheck::address_of(NodeId node) const {
  const auto member = gossip_.members().find(node);
  if (member == gossip_.members().end()) return {};
  return {member->second.record.address.ip, membership_.record().address.port};
}

void OwnershipCheck::follow_leader(const wire::VolumeAssignments& assignments) {
  if (assignments.outgoing.empty() && known_.mirrors.empty()) return;
  wire::OwnershipQuery present;
  for (const wire::OutgoingMirror& one : assignments.outgoing) {
    wire::KnownMirror& mirror = present.mirrors.emplace_back(
        wire::KnownMirror{one.id, one.name, one.created_at, one.to, address_of(one.to)});
    const auto old = std::ranges::find(known_.mirrors, one.id, &wire::KnownMirror::id);
    if (mirror.address.empty() && old != known_.mirrors.end()) mirror.address = old->address;
  }
  const bool has_changed = std::exchange(known_, std::move(present)) != known_;
  if (has_changed) save();
  if (!has_changed && unconfirmed_.empty() && next_query_ == kNever) return;
  unconfirmed_.clear();
  next_query_ = kNever;
  update_agent();
}

void OwnershipCheck::update_agent() {
  std::set<std::string> closed;
  for (const wire::KnownMirror& mirror : known_.mirrors) {
    if (mirror.is_replaced || unconfirmed_.contains(mirror.id)) closed.insert(mirror.volume);
  }
  agent_.volumes().set_unconfirmed(std::move(closed));
}

void OwnershipCheck::save() {
  ports::Batch batch;
  batch.records[kKnownMirrorsRecord] =
      known_.mirrors.empty() ? std::nullopt : std::optional(wire::encode(known_));
  writes_.add(std::move(batch));
}

}  // namespace es::node
