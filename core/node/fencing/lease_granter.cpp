#include "core/node/fencing/lease_granter.h"

#include <algorithm>

#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kStaleMirrorsRecord = "stale-mirrors";

struct StaleMirrors {
  std::vector<VolumeMirrorId> ids;

  static constexpr auto kFields = field_list(field(1, "IDs", &StaleMirrors::ids));
};

}  // namespace

void LeaseGranter::start(Instant now, const ports::Loaded& loaded) {
  started_at_ = now;
  const auto record = loaded.records.find(kStaleMirrorsRecord);
  if (record == loaded.records.end()) return;
  const StaleMirrors saved = wire::decode<StaleMirrors>(record->second).value_or({});
  stale_.insert(saved.ids.begin(), saved.ids.end());
}

const wire::IncomingMirror* LeaseGranter::assignment_of(VolumeMirrorId mirror) const {
  const auto& assignments = agent_.volumes().assignments();
  if (!assignments) return nullptr;
  const auto found = std::ranges::find(assignments->incoming, mirror, &wire::IncomingMirror::id);
  return found == assignments->incoming.end() ? nullptr : &*found;
}

bool LeaseGranter::is_armed() const {
  const auto& assignments = agent_.volumes().assignments();
  return assignments && std::ranges::any_of(assignments->incoming, [](const auto& one) {
           return one.armed_epoch != 0 && !one.promoted_at;
         });
}

void LeaseGranter::set_stale(VolumeMirrorId mirror, bool is_stale) {
  if (is_stale ? !stale_.insert(mirror).second : stale_.erase(mirror) == 0) return;
  std::erase_if(stale_, [this](VolumeMirrorId one) { return !agent_.volumes().has_mirror(one); });
  ports::Batch batch;
  batch.records[kStaleMirrorsRecord] = wire::encode(StaleMirrors{{stale_.begin(), stale_.end()}});
  writes_.add(std::move(batch));
}

void LeaseGranter::receive(Step& step, NodeId from, const wire::OwnershipQuery& query,
                           bool is_daemon_stopping) {
  wire::OwnershipReply reply;
  for (const wire::LeaseRequest& request : query.leases) {
    const wire::IncomingMirror* const assigned = assignment_of(request.mirror);
    if (promoted_.contains(request.mirror) || !agent_.volumes().has_mirror(request.mirror) ||
        (assigned != nullptr && assigned->from != from))
      continue;
    const std::optional<Duration> age = agent_.volumes().mirror_age(step.now, request.mirror);
    const bool is_old =
        !age || *age > max_failover_age(std::clamp(request.max_age, {}, hours(24 * 30)));
    const bool is_stale = is_old && (!request.is_age_excused || stale_.contains(request.mirror));
    owners_[request.mirror] = {step.now, age.value_or(Duration()), request.is_leaving};
    set_stale(request.mirror, is_stale);
    // The owner must not write on while the disk here still calls the mirror fresh.
    if (is_stale && writes_.holds_record(kStaleMirrorsRecord)) continue;
    reply.grants.push_back({request.mirror, request.incarnation, request.requested_at_ns,
                            !is_stale && !is_daemon_stopping &&
                                agent_.volumes().damage_of(request.mirror) == nullptr});
  }
  for (const VolumeMirrorId mirror : query.lost) {
    if (const wire::IncomingMirror* const one = assignment_of(mirror);
        one != nullptr && one->from == from)
      owners_.try_emplace(mirror, Owner{started_at_, max_failover_age(one->settings.max_age)})
          .first->second.has_lost_disk = true;
  }
  if (!reply.grants.empty()) step.send(from, {}, std::move(reply));
}

std::set<VolumeMirrorId> LeaseGranter::find_unfit_groups(
    Instant now, const std::vector<wire::IncomingMirror>& incoming) {
  std::set<VolumeMirrorId> unfit;
  auto known = std::exchange(damaged_since_, {});
  for (const wire::IncomingMirror& mirror : incoming) {
    const MirrorDamage* const damage = agent_.volumes().damage_of(mirror.id);
    if (damage == nullptr) continue;
    const Instant since = damaged_since_[damage->id] = known.emplace(damage->id, now).first->second;
    const Instant timeout_at = since + kDamageFailoverTimeout;
    const std::optional<Duration> age = agent_.volumes().mirror_age(now, mirror.id);
    const bool is_fresh = age && *age <= max_failover_age(mirror.settings.max_age);
    if (damage->is_proven && mirror.armed_epoch != 0 && is_fresh && now < timeout_at)
      deadline_ = earlier(deadline_, timeout_at);
    else
      unfit.insert(damage->id);
  }
  return unfit;
}

void LeaseGranter::advance(Step& step, bool is_daemon_stopping, std::vector<LeaseReport>& reports) {
  deadline_ = kNever;
  const auto& assignments = agent_.volumes().assignments();
  if (!assignments || assignments->incoming.empty()) return;
  const auto is_gone = [this](VolumeMirrorId one) { return !agent_.volumes().has_mirror(one); };
  std::erase_if(owners_, [&](const auto& one) { return is_gone(one.first); });
  std::erase_if(promoted_, is_gone);
  const auto has_passed = [&](Instant at) {
    if (step.now < at) deadline_ = earlier(deadline_, at);
    return step.now >= at;
  };
  const std::set<VolumeMirrorId> unfit = find_unfit_groups(step.now, assignments->incoming);
  std::set<VolumeMirrorId> leased;
  for (const wire::IncomingMirror& one : assignments->incoming) {
    if (one.promoted_at) promoted_.insert(one.id);
    if (one.armed_epoch == 0) continue;
    const auto known = owners_.find(one.id);
    const MirrorDamage* const damage = agent_.volumes().damage_of(one.id);
    const bool is_unfit =
        stale_.contains(one.id) || (damage != nullptr && unfit.contains(damage->id));
    const Owner owner = known != owners_.end()
                            ? known->second
                            : Owner{started_at_, max_failover_age(one.settings.max_age), true};
    const Duration delay = owner.has_lost_disk
                               ? kLeaseGuardTime
                               : std::max(one.settings.failover_delay,
                                          owner.is_leaving ? kOwnerBootTimeout : Duration());
    if (one.promoted_at) {
      if (!has_passed(owner.heard_at + kLeaseGuardTime)) leased.insert(one.id);
    } else if (is_unfit || (is_daemon_stopping && !agent_.is_shutting_down())) {
      reports.push_back({one.name, one.armed_epoch, LeaseState::kWithdrawn});
    } else if (has_passed(owner.heard_at + delay)) {
      reports.push_back(
          {one.name, one.armed_epoch, LeaseState::kOverdue, owner.mirror_age + kLeaseDuration});
    }
  }
  agent_.volumes().set_leased(std::move(leased));
}

}  // namespace es::node
