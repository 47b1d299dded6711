#include "core/node/fencing/mirror_hold.h"

#include <algorithm>

#include "core/model/restart_policy.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kHeldMirrorsRecord = "held-mirrors";

struct HeldMirrors {
  std::vector<VolumeMirrorId> mirrors;

  static constexpr auto kFields = field_list(field(1, "Mirrors", &HeldMirrors::mirrors));
};

// A task that runs once does not start again, so it cannot show that the data is sound.
bool is_witness_of(const agent::LocalTask& local, const std::string& volume) {
  return !runs_once(local.task) && std::ranges::count(local.volumes, volume) > 0;
}

// An orderly shutdown marks the record of each task that it stops.
bool was_cut_off(const agent::LocalTask& local) {
  return local.may_be_replaced && agent::wants_to_run(local.task) && !local.is_stopped_by_shutdown;
}

}  // namespace

void MirrorHold::start(Instant now, const ports::Loaded& loaded,
                       const std::vector<wire::KnownMirror>& mirrors) {
  if (const auto record = loaded.records.find(kHeldMirrorsRecord); record != loaded.records.end())
    saved_ = record->second;
  const std::vector<VolumeMirrorId> held = wire::decode<HeldMirrors>(saved_).value_or({}).mirrors;
  for (const wire::KnownMirror& mirror : mirrors) {
    const bool may_be_torn = std::ranges::any_of(agent_.tasks(), [&](const auto& one) {
      return is_witness_of(one.second, mirror.volume) && was_cut_off(one.second);
    });
    if (may_be_torn || std::ranges::count(held, mirror.id) > 0)
      holds_[mirror.volume].mirrors.push_back(mirror.id);
  }
  timeout_at_ = now + kMirrorHoldTimeout;
}

bool MirrorHold::follow_tasks(Instant now, const std::string& volume, Hold& hold) {
  size_t wanted = 0;
  size_t running = 0;
  bool has_failed_task = false;
  for (const auto& [id, local] : agent_.tasks()) {
    if (!is_witness_of(local, volume)) continue;
    const bool has_failed = local.status.state == TaskState::kFailed;
    has_failed_task = has_failed_task || has_failed;
    if (!agent::wants_to_run(local.task) || local.status.state == TaskState::kComplete) continue;
    ++wanted;
    running += local.container == agent::ContainerPhase::kRunning;
    hold.has_failed = hold.has_failed || has_failed || local.status.restarts.failure_streak > 0;
  }
  // A restart policy that has given up leaves no task that could run, but the data is no better for that.
  if (wanted == 0) return has_failed_task;
  hold.running_since = running == wanted ? earlier(hold.running_since, now) : kNever;
  if (hold.running_since == kNever) return true;
  if (now >= hold.running_since + kMirrorHoldTime) return false;
  deadline_ = earlier(deadline_, hold.running_since + kMirrorHoldTime);
  return true;
}

void MirrorHold::advance(Step& step) {
  if (holds_.empty() && saved_.empty()) return;
  deadline_ = kNever;
  const auto& assignments = agent_.volumes().assignments();
  const bool is_expired = step.now >= timeout_at_;
  std::set<std::string> volumes;
  std::vector<wire::HoldReport> reports;
  for (auto& [volume, hold] : holds_) {
    std::erase_if(hold.mirrors, [&](VolumeMirrorId id) {
      return assignments &&
             std::ranges::count(assignments->outgoing, id, &wire::OutgoingMirror::id) == 0;
    });
    if (hold.mirrors.empty() || !follow_tasks(step.now, volume, hold)) continue;
    volumes.insert(volume);
    if (!is_expired) deadline_ = earlier(deadline_, timeout_at_);
    for (const VolumeMirrorId id : hold.mirrors) {
      if (hold.has_failed || is_expired) reports.push_back({id, is_expired});
    }
  }
  std::erase_if(holds_, [&](const auto& one) { return !volumes.contains(one.first); });
  agent_.volumes().passes().set_held(std::move(volumes));
  agent_.volumes().set_holds(std::move(reports));
  save();
}

void MirrorHold::save() {
  HeldMirrors held;
  for (const auto& [volume, hold] : holds_)
    held.mirrors.insert(held.mirrors.end(), hold.mirrors.begin(), hold.mirrors.end());
  std::string record = wire::encode(held);
  if (record == saved_) return;
  saved_ = std::move(record);
  ports::Batch batch;
  batch.records[kHeldMirrorsRecord] = saved_.empty() ? std::nullopt : std::optional(saved_);
  writes_.add(std::move(batch));
}

}  // namespace es::node
