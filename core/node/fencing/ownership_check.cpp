#include "core/node/fencing/ownership_check.h"

#include <algorithm>

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kKnownMirrorsRecord = "mirrors";

bool is_abandoned_in(const state::Tables& tables, NodeId owner, const wire::KnownMirror& mirror) {
  return std::ranges::any_of(tables.copies_named(mirror.volume), [&](const auto& copy) {
    return copy->node_id == owner && copy->created_at == mirror.created_at &&
           copy->state == CopyState::kAbandoned;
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
  unchecked_ = unconfirmed_;
  next_query_ = now + kOwnershipQueryInterval;
  update_agent();
}

void OwnershipCheck::receive(Step& step, NodeId from, const wire::OwnershipQuery& query) const {
  const agent::NodeVolumes& volumes = agent_.volumes();
  wire::OwnershipReply reply;
  for (const wire::KnownMirror& mirror : query.mirrors) {
    const bool is_own = mirror.node == step.self;
    if ((manager_.tables() != nullptr && is_abandoned_in(*manager_.tables(), from, mirror)) ||
        (is_own && volumes.was_promoted(mirror.id, mirror.volume)))
      reply.replaced.push_back(mirror.id);
    else if (is_own && volumes.has_mirror(mirror.id))
      reply.confirmed.push_back(mirror.id);
    if (const auto listed = is_own ? volumes.listed() : std::nullopt;
        listed && listed->has_mirrors) {
      const auto found = std::ranges::find(listed->mirrors, mirror.id, &MirrorSummary::id);
      reply.mirrors.push_back(found != listed->mirrors.end() ? *found
                                                             : MirrorSummary{mirror.id, {}});
      reply.mirrors.back().record = {};
    }
  }
  if (reply != wire::OwnershipReply()) step.send(from, {}, std::move(reply));
}

void OwnershipCheck::compare_stamps(Step& step, const wire::KnownMirror& mirror,
                                    const wire::OwnershipReply& reply) {
  const auto theirs = std::ranges::find(reply.mirrors, mirror.id, &MirrorSummary::id);
  const bool has_stamp = theirs != reply.mirrors.end();
  const VolumeSummary* const own = agent_.volumes().find_volume(mirror.volume);
  if ((!has_stamp && std::ranges::count(reply.confirmed, mirror.id) == 0) ||
      (own != nullptr && own->is_absent && own->fault == DiskFault::kNone) ||
      unchecked_.erase(mirror.id) == 0)
    return;
  if (has_had_leader_) unconfirmed_.erase(mirror.id);
  if (!has_stamp || own == nullptr || !theirs->is_complete ||
      theirs->created_at != own->created_at || theirs->stamp <= own->stamp)
    return;
  newer_[mirror.id];
  step.log("volumes").error(
      "this disk has lost writes that the mirror has; the volume stays closed",
      {{"volume", mirror.volume}, {"node", mirror.node}});
  for (const auto& [id, local] : agent_.tasks()) {
    if (container_runs(local.status) && std::ranges::count(local.volumes, mirror.volume) > 0)
      agent_.evict(id, "volume " + mirror.volume + " is older than its mirror");
  }
}

void OwnershipCheck::receive(Step& step, NodeId from, const wire::OwnershipReply& reply,
                             bool is_from_manager) {
  if (!agent_.volumes().is_listed() || (has_had_leader_ && unchecked_.empty())) return;
  for (wire::KnownMirror& mirror : known_.mirrors) {
    const bool is_holder = mirror.node == from;
    if (is_holder) compare_stamps(step, mirror, reply);
    if (has_had_leader_) continue;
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
  if (const auto& assignments = agent_.volumes().assignments())
    follow_leader(step.now, *assignments);
  if (step.now < next_query_) return;
  if (step.now >= timeout_at_ && !unconfirmed_.empty()) {
    if (!has_had_leader_)
      step.log("volumes").warn("no node confirms that this one still owns its mirrored volumes",
                               {{"timeout", kOwnershipTimeout}});
    unconfirmed_.clear();
    update_agent();
  }
  next_query_ = kNever;
  if (unconfirmed_.empty() && unchecked_.empty()) return;
  next_query_ = step.now + kOwnershipQueryInterval * (unconfirmed_.empty() ? 5 : 1);
  std::map<NodeId, SocketAddress> asked;
  for (const wire::KnownMirror& mirror : known_.mirrors)
    asked[mirror.node] = mirror_address(mirror.node);
  for (const auto& manager : membership_.record().managers) {
    if (!has_had_leader_) asked[manager.node] = manager.address;
  }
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

void OwnershipCheck::follow_leader(Instant now, const wire::VolumeAssignments& assignments) {
  const bool is_first = !std::exchange(has_had_leader_, true);
  if (assignments.outgoing.empty() && known_.mirrors.empty()) return;
  wire::OwnershipQuery present;
  for (const wire::OutgoingMirror& one : assignments.outgoing) {
    wire::KnownMirror& mirror = present.mirrors.emplace_back(
        wire::KnownMirror{one.id, one.name, one.created_at, one.to, address_of(one.to)});
    const auto old = std::ranges::find(known_.mirrors, one.id, &wire::KnownMirror::id);
    if (mirror.address.empty() && old != known_.mirrors.end()) mirror.address = old->address;
    // The card may have lost the record of this mirror, too.
    if (is_first && old == known_.mirrors.end() && !agent_.has_open(one.name))
      unchecked_.insert(one.id);
    if (const auto newer = newer_.find(one.id); newer != newer_.end()) {
      if (!newer->second) newer->second = one.settings.accepted_losses;
      if (*newer->second == one.settings.accepted_losses) continue;
      newer_.erase(newer);
      update_agent();
    }
  }
  const bool has_changed = std::exchange(known_, std::move(present)) != known_;
  if (has_changed) save();
  if (!has_changed && !is_first) return;
  std::erase_if(unchecked_, [&](VolumeMirrorId id) {
    return std::ranges::count(known_.mirrors, id, &wire::KnownMirror::id) == 0;
  });
  if (is_first) {
    unconfirmed_ = unchecked_;
    timeout_at_ = now + kStampTimeout;
    next_query_ = now;
  }
  update_agent();
}

void OwnershipCheck::update_agent() {
  std::set<std::string> closed;
  std::set<std::string> behind;
  for (const wire::KnownMirror& mirror : known_.mirrors) {
    if (mirror.is_replaced || unconfirmed_.contains(mirror.id)) closed.insert(mirror.volume);
    if (newer_.contains(mirror.id)) behind.insert(mirror.volume);
  }
  agent_.volumes().set_unconfirmed(std::move(closed));
  agent_.volumes().set_behind_mirror(std::move(behind));
  agent_.volumes().passes().set_unchecked(unchecked_);
}

void OwnershipCheck::save() {
  ports::Batch batch;
  batch.records[kKnownMirrorsRecord] =
      known_.mirrors.empty() ? std::nullopt : std::optional(wire::encode(known_));
  writes_.add(std::move(batch));
}

}  // namespace es::node
