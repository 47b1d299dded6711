#include "core/node/fencing/lease_holder.h"

#include <algorithm>

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kPromisesRecord = "leases";

struct Promises {
  std::vector<wire::LeaseAssignment> leases;

  static constexpr auto kFields = field_list(field(1, "Leases", &Promises::leases));
};

}  // namespace

void LeaseHolder::start(Instant now, const ports::Loaded& loaded) {
  // An earlier daemon may have left deadlines only if it has left containers.
  if (agent_.tasks().empty()) fenced_.emplace();
  const auto record = loaded.records.find(kPromisesRecord);
  if (record == loaded.records.end()) return;
  saved_ = wire::decode<Promises>(record->second).value_or({}).leases;
  for (const wire::LeaseAssignment& one : saved_) leases_[one.name] = {one, now, true};
}

bool LeaseHolder::has_promised(const std::string& volume) const {
  return std::ranges::any_of(leases_, [&](const auto& one) {
    return one.second.is_promised && (volume.empty() || one.first == volume);
  });
}

void LeaseHolder::receive(Step& step, NodeId from, const wire::OwnershipReply& reply) {
  for (const wire::LeaseGrant& grant : reply.grants) {
    const Instant requested_at{grant.requested_at_ns};
    if (grant.incarnation != step.incarnation || requested_at > step.now) continue;
    for (auto& [name, lease] : leases_) {
      if (lease.assigned.mirror != grant.mirror || lease.assigned.node != from ||
          requested_at < lease.renewed_at)
        continue;
      lease.renewed_at = requested_at;
      lease.expires_at = requested_at + kLeaseDuration;
      // A late grant must not arm a lease that is about to end.
      if (grant.is_fresh && !lease.is_withdrawn && step.now < requested_at + kLeaseRequestInterval)
        lease.is_promised = true;
    }
  }
}

void LeaseHolder::waive(const std::string& volume) {
  const auto lease = leases_.find(volume);
  if (lease == leases_.end()) return;
  lease->second.is_promised = false;
  lease->second.is_withdrawn = true;
}

void LeaseHolder::follow_leader(Instant now,
                                const std::vector<wire::LeaseAssignment>& assignments) {
  std::set<std::string_view> names;
  for (const wire::LeaseAssignment& one : assignments) names.insert(one.name);
  std::erase_if(leases_, [&](const auto& one) {
    return !one.second.is_promised && !names.contains(one.first);
  });
  for (const wire::LeaseAssignment& one : assignments) {
    const auto known = leases_.find(one.name);
    if (known != leases_.end()) {
      Lease& lease = known->second;
      if (one.epoch == lease.assigned.epoch) lease.assigned.max_age = one.max_age;
      if (one.epoch == lease.assigned.epoch) continue;
      if (lease.is_promised && one.epoch < lease.assigned.epoch) continue;
      leases_.erase(known);
    }
    // If it is armed already, this node has lost its promise together with its store.
    if (!one.mirror.empty()) leases_[one.name] = {one, now, one.is_armed, one.is_armed};
  }
}

void LeaseHolder::forget_removed_volumes() {
  if (!agent_.volumes().is_listed()) return;
  std::erase_if(leases_, [&](const auto& one) {
    const VolumeSummary* const volume = agent_.volumes().find_volume(one.first);
    return volume == nullptr ||
           (!volume->is_absent && volume->created_at != one.second.assigned.created_at);
  });
}

// A disk that is only missing may return, so the set time begins with the last request.
void LeaseHolder::request(Step& step, const Lease& lease, const VolumeSummary* lost) const {
  if (lost != nullptr && lost->fault == DiskFault::kNone) return;
  const wire::LeaseAssignment& assigned = lease.assigned;
  wire::OwnershipQuery query;
  if (lost != nullptr)
    query.lost.push_back(assigned.mirror);
  else
    query.leases.push_back({assigned.mirror, step.incarnation, step.now.ns, assigned.max_age,
                            agent_.is_shutting_down(),
                            agent_.volumes().passes().is_age_excused(assigned.mirror)});
  step.send(assigned.node, addresses_.mirror_address(assigned.node), std::move(query));
}

// The tasks get their stop signal shortly before the end, and are killed at the end. The runtime's fence
// would kill them, too, but only this gives them a reason.
void LeaseHolder::expire(Step& step, Lease& lease) {
  const Instant end = lease.expires_at.value_or(kNever);
  const bool is_ending = lease.expires_at && step.now + kLeaseStopTime >= end;
  const bool has_expired = step.now >= end;
  const bool stops = !std::exchange(lease.is_ending, is_ending) && is_ending && !has_expired;
  const bool kills = !std::exchange(lease.has_expired, has_expired) && has_expired;
  const std::string& name = lease.assigned.name;
  if (kills)
    step.log("volumes").error("the lease has expired, so another node may take the volume over",
                              {{"volume", name}, {"node", lease.assigned.node}});
  if (!stops && !kills) return;
  const std::string reason = "its node has lost the lease of volume " + name;
  for (const auto& [id, local] : agent_.tasks()) {
    if (std::ranges::count(local.volumes, name) == 0) continue;
    if (kills)
      agent_.evict(id, reason);
    else
      agent_.stop_for_restart(id, reason);
  }
}

void LeaseHolder::save() {
  Promises promises;
  for (const auto& [name, lease] : leases_) {
    if (lease.is_promised) promises.leases.push_back(lease.assigned);
  }
  if (promises.leases == saved_) return;
  saved_ = promises.leases;
  ports::Batch batch;
  batch.records[kPromisesRecord] =
      saved_.empty() ? std::nullopt : std::optional(wire::encode(promises));
  writes_.add(std::move(batch));
}

void LeaseHolder::advance(Step& step, bool is_daemon_stopping, ports::VolumeDeadlines deadlines,
                          std::vector<LeaseReport>& reports) {
  const auto& assignments = agent_.volumes().assignments();
  if (assignments) follow_leader(step.now, assignments->leases);
  deadline_ = kNever;
  if (leases_.empty() && saved_.empty() && fenced_ == deadlines) return;
  forget_removed_volumes();
  save();
  const bool is_leaving = agent_.is_shutting_down();
  const bool is_due =
      std::exchange(was_leaving_, is_leaving) != is_leaving || step.now >= next_request_;
  if (is_due) next_request_ = step.now + kLeaseRequestInterval;
  std::set<std::string> closed;
  for (auto& [name, lease] : leases_) {
    // Without its disk, the owner lets the lease run out, so that the mirror takes over.
    const VolumeSummary* const lost = agent_.volumes().lost_in_group(name);
    const bool is_unchecked = agent_.volumes().passes().is_unchecked(lease.assigned.mirror);
    const bool must_withdraw = is_daemon_stopping && !is_leaving;
    if (is_due && (lease.is_promised || !must_withdraw)) request(step, lease, lost);
    deadline_ = earlier(deadline_, next_request_);
    const Instant withdraw_at = lease.renewed_at + kLeaseWithdrawTimeout;
    if (lease.is_promised ? lost == nullptr && (must_withdraw || step.now >= withdraw_at ||
                                                (lease.is_withdrawn && !is_unchecked))
                          : lease.is_withdrawn)
      reports.push_back({name, lease.assigned.epoch, LeaseState::kWithdrawn});
    else if (lease.is_promised && !writes_.holds_record(kPromisesRecord))
      reports.push_back({name, lease.assigned.epoch, LeaseState::kPromised});
    if (!lease.is_promised) continue;
    // What the tasks still wrote to damaged data would be lost in the failover.
    if (lost != nullptr && lost->fault == DiskFault::kDamaged && lease.expires_at)
      lease.expires_at = earlier(*lease.expires_at, step.now);
    expire(step, lease);
    deadlines[name] = lease.expires_at;
    if (!lease.expires_at || lease.is_ending || is_unchecked) closed.insert(name);
    const Instant stop_at = lease.expires_at ? *lease.expires_at - kLeaseStopTime : kNever;
    for (const Instant at : {withdraw_at, stop_at, lease.expires_at.value_or(kNever)}) {
      if (at > step.now) deadline_ = earlier(deadline_, at);
    }
  }
  agent_.volumes().set_without_lease(std::move(closed));
  if (std::exchange(fenced_, deadlines) != deadlines)
    step.out.add(FenceVolumes{std::move(deadlines)});
}

}  // namespace es::node
