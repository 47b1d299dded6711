#include "core/agent/mirror_passes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/utf8.h"

namespace es::agent {
namespace {

ports::MirrorPass pass_for(const wire::OutgoingMirror& mirror) {
  return {mirror.id,
          mirror.to,
          mirror.name,
          mirror.created_at,
          mirror.settings.freeze_timeout,
          mirror.move ? mirror.move->id : VolumeMoveId()};
}

// The next pass must be complete before the mirror is too old, even if it takes twice as long. The
// age counts from before the end of this one.
Duration delay_after_pass(Duration max_age, Duration took) {
  const Duration margin{max_age.ns / 5};
  return std::max(max_age - std::max(took * 3, margin), margin);
}

}  // namespace

void MirrorPasses::assign(const std::vector<wire::OutgoingMirror>& mirrors) {
  std::map<VolumeMirrorId, Mirror> before = std::exchange(mirrors_, {});
  for (const wire::OutgoingMirror& assigned : mirrors) {
    const auto known = before.find(assigned.id);
    const bool is_same = known != before.end() &&
                         known->second.assigned.settings == assigned.settings &&
                         pass_for(known->second.assigned) == pass_for(assigned);
    Mirror& mirror = mirrors_[assigned.id] = is_same ? known->second : Mirror();
    mirror.assigned = assigned;
    if (mirror.stops_tasks()) mirror.due = {};
  }
}

void MirrorPasses::changed(Instant now, VolumeMirrorId id, const std::optional<Status>& result) {
  const auto found = running_.find(id);
  if (found == running_.end()) return;
  if (!result) {
    found->second.stage = std::max(found->second.stage, Stage::kCaughtUp);
    return;
  }
  const Running ended = std::move(running_.extract(found).mapped());
  const auto assigned = mirrors_.find(id);
  if (assigned == mirrors_.end() || pass_for(assigned->second.assigned) != ended.pass) return;
  Mirror& mirror = assigned->second;
  const Duration max_age = mirror.assigned.settings.max_age;
  const Duration took = now - ended.started_at;
  if (result->ok()) {
    mirror = {mirror.assigned,
              mirror.assigned.move ? kNever : now + delay_after_pass(max_age, took)};
  } else if (!ended.is_cancelled) {
    mirror.error = shortened(result->error().message, kMaxPassErrorBytes);
    // While a move waits for the next attempt with its tasks stopped, the service would be down.
    mirror.failures = mirror.stops_tasks() ? kMaxMoveAttempts : mirror.failures + 1;
    // A pass that has failed may have frozen the tasks for all of its time.
    const Duration backoff = mirror.backoff.next();
    mirror.due =
        now + (mirror.assigned.move ? backoff : std::min(std::max(backoff, took * 10), max_age));
  }
}

bool MirrorPasses::may_start(const Mirror& mirror,
                             const std::vector<VolumeSummary>& volumes) const {
  const ports::MirrorPass pass = pass_for(mirror.assigned);
  const auto volume = std::ranges::find(volumes, pass.volume, &VolumeSummary::name);
  if (volume == volumes.end() || volume->created_at != pass.created_at ||
      !volume->handed_over.empty() || mirror.has_given_up() || running_.contains(pass.mirror))
    return false;
  size_t mirror_passes = 0;
  for (const auto& [id, other] : running_) {
    // The volumes of a move wait for each other, so moves take turns.
    if (!pass.move.empty() && !other.pass.move.empty() && other.pass.move != pass.move)
      return false;
    if (!pass.move.empty() || !other.pass.move.empty()) continue;
    if (other.pass.volume == pass.volume || ++mirror_passes == kMaxMirrorPasses) return false;
  }
  return !pass.move.empty() || !is_handing_over(pass.volume);
}

Instant MirrorPasses::tick(Instant now, const std::vector<VolumeSummary>& volumes,
                           const IsVolumeOpen& is_open, std::vector<Effect>& effects) {
  for (auto& [id, running] : running_) {
    if (running.is_cancelled) continue;
    const auto mirror = mirrors_.find(id);
    if (mirror == mirrors_.end() || pass_for(mirror->second.assigned) != running.pass) {
      running.is_cancelled = true;
      effects.emplace_back(MirrorRequest{MirrorRequest::Cancel{id}});
    } else if (running.stage == Stage::kCaughtUp && mirror->second.stops_tasks() &&
               !is_open(running.pass.volume)) {
      running.stage = Stage::kFinishing;
      effects.emplace_back(MirrorRequest{MirrorRequest::Finish{id}});
    }
  }
  // A move whose tasks have stopped goes first, and then what has waited longest.
  std::vector<const Mirror*> queue;
  Instant next = kNever;
  for (const auto& [id, mirror] : mirrors_) {
    if (now >= mirror.due)
      queue.push_back(&mirror);
    else
      next = earlier(next, mirror.due);
  }
  std::ranges::sort(queue, {}, [](const Mirror* one) {
    return std::tuple(!one->stops_tasks(), one->due, one->assigned.id);
  });
  for (const Mirror* mirror : queue) {
    if (!may_start(*mirror, volumes)) continue;
    const ports::MirrorPass pass = pass_for(mirror->assigned);
    running_.emplace(pass.mirror, Running{pass, now});
    effects.emplace_back(MirrorRequest{pass});
  }
  return next;
}

bool MirrorPasses::has_move(VolumeMoveId move) const {
  return std::ranges::any_of(
      mirrors_, [&](const auto& one) { return pass_for(one.second.assigned).move == move; });
}

bool MirrorPasses::is_handing_over(const std::string& volume) const {
  for (const auto& [id, mirror] : mirrors_) {
    if (mirror.assigned.name == volume && mirror.stops_tasks() && !mirror.has_given_up())
      return true;
  }
  return std::ranges::any_of(running_, [&](const auto& one) {
    return one.second.pass.volume == volume && one.second.stage == Stage::kFinishing;
  });
}

std::vector<wire::MoveReport> MirrorPasses::move_reports() const {
  std::vector<wire::MoveReport> reports;
  for (const auto& [id, mirror] : mirrors_) {
    if (!mirror.assigned.move) continue;
    const auto running = running_.find(id);
    if (mirror.has_given_up())
      reports.push_back({mirror.assigned.move->id, mirror.assigned.name, mirror.error});
    else if (running != running_.end() && running->second.stage != Stage::kCopying)
      reports.push_back({running->second.pass.move, mirror.assigned.name});
  }
  return reports;
}

std::vector<wire::MirrorReadings> MirrorPasses::failures() const {
  std::vector<wire::MirrorReadings> all;
  for (const auto& [id, mirror] : mirrors_) {
    if (!mirror.error.empty()) all.push_back({id, mirror.assigned.name, {}, mirror.error});
  }
  return all;
}

}  // namespace es::agent
