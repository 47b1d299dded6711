#include "core/agent/mirror_passes.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/utf8.h"

namespace es::agent {
namespace {

ports::MirrorPass pass_for(const wire::OutgoingMirror& mirror, bool is_interim = false) {
  const bool is_move = mirror.move && !is_interim;
  return {mirror.id,
          mirror.to,
          mirror.name,
          mirror.created_at,
          mirror.settings.freeze_timeout,
          is_move ? mirror.move->id : VolumeMoveId(),
          is_move ? Duration() : mirror.settings.max_age / 8,
          is_move ? 0 : mirror.settings.requested_comparisons,
          is_move ? 0 : mirror.settings.requested_passes};
}

bool any_volume_of(const ports::MirrorPass& pass,
                   const std::function<bool(const std::string&)>& test) {
  return std::ranges::any_of(members_of(pass), test, &ports::MirrorPass::volume);
}

// The next pass must be complete before the mirror is too old, even if it takes twice as long. The
// age counts from before the end of this one.
Duration delay_after_pass(Duration max_age, Duration took) {
  const Duration margin{max_age.ns / 5};
  return std::max(max_age - std::max(took * 3, margin), margin);
}

// The pass may have frozen the tasks for all of its time. A lost link is no reason to wait longer:
// a first copy continues where it has ended. `failures`: in a row, with this one.
Duration delay_after_failure(Duration max_age, Duration took, Duration backoff, uint32_t failures,
                             const Error& error) {
  const Duration delay = std::min(std::max(backoff, took * 10), max_age);
  if (error.code == Errc::kUnavailable || took < kMinLongPassTime) return delay;
  const Duration step = std::min(took * 10, kMaxLongPassBackoff);
  return std::max(delay, std::min(step * std::min(failures - 1, 1'000u), kMaxLongPassBackoff));
}

// A shutdown lets a running pass end, because the next one then has little to do. After this time,
// it cancels the pass, which may be in a long comparison.
constexpr Duration kMaxEarlierPassTime = seconds(10);
constexpr Duration kLastPassRetryInterval = seconds(1);

ports::MirrorPass without_requests(ports::MirrorPass pass) {
  pass.request = pass.comparison = 0;
  for (ports::MirrorPass& member : pass.companions) member = without_requests(std::move(member));
  return pass;
}

ports::MirrorPass without_comparison(ports::MirrorPass pass) {
  pass.comparison_time = {};
  for (ports::MirrorPass& one : pass.companions) one.comparison_time = {};
  return pass;
}

}  // namespace

ports::MirrorPass MirrorPasses::Mirror::pass(bool is_interim) const {
  ports::MirrorPass whole = pass_for(assigned, is_interim);
  for (const wire::OutgoingMirror& member : companions)
    whole.companions.push_back(pass_for(member, is_interim));
  return whole;
}

bool MirrorPasses::Mirror::needs(const Running& running) const {
  return running.pass == pass(running.is_interim && !stops_tasks());
}

void MirrorPasses::assign(const std::vector<wire::OutgoingMirror>& mirrors) {
  std::map<VolumeMirrorId, Mirror> before = std::exchange(mirrors_, {});
  std::map<std::tuple<VolumeMoveId, std::string, NodeId>, VolumeMirrorId> firsts;
  for (const wire::OutgoingMirror& one : mirrors) {
    const std::tuple key(one.move ? one.move->id : VolumeMoveId(), one.move ? "" : one.group,
                         one.to);
    const bool is_alone = one.group.empty() && !one.move;
    const VolumeMirrorId first = is_alone ? one.id : firsts.try_emplace(key, one.id).first->second;
    Mirror& mirror = mirrors_.try_emplace(first, Mirror{one}).first->second;
    if (first == one.id) continue;
    mirror.companions.push_back(one);
    MirrorSettings& settings = mirror.assigned.settings;
    // A move may include volumes without a mirror.
    if (settings.max_age.ns == 0 ||
        (one.settings.max_age.ns > 0 && one.settings.max_age < settings.max_age))
      settings.max_age = one.settings.max_age;
    settings.freeze_timeout = std::max(settings.freeze_timeout, one.settings.freeze_timeout);
  }
  for (auto& [id, mirror] : mirrors_) {
    if (const auto known = before.find(id);
        known != before.end() && known->second.assigned.settings == mirror.assigned.settings &&
        known->second.pass() == mirror.pass()) {
      known->second.assigned = mirror.assigned;
      known->second.companions = mirror.companions;
      mirror = known->second;
    }
    if (mirror.stops_tasks()) mirror.due = {};
  }
  std::erase_if(excused_, [&](VolumeMirrorId id) {
    return std::ranges::count(mirrors, id, &wire::OutgoingMirror::id) == 0;
  });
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
  if (assigned == mirrors_.end() || !assigned->second.needs(ended)) return;
  Mirror& mirror = assigned->second;
  const bool is_refused = !result->ok() && result->error().code == Errc::kConflict;
  if (ended.is_last && is_refused && shutdown_->retries.contains(id)) {
    shutdown_->retries[id] = now + kLastPassRetryInterval;
    return;
  }
  if (ended.is_last) shutdown_->retries.erase(id);
  if (ended.is_last && (result->ok() || !ended.is_cancelled)) shutdown_->ended.insert(id);
  const Duration max_age = mirror.assigned.settings.max_age;
  const Duration took = now - ended.started_at;
  const bool is_excused = !result->ok() && result->error().reason == Reason::kMirrorIsSound;
  for (const ports::MirrorPass& one : members_of(ended.pass)) {
    if (is_excused)
      excused_.insert(one.mirror);
    else
      excused_.erase(one.mirror);
  }
  if (ended.is_interim && mirror.assigned.move) {
    mirror.interim_due = now + (result->ok() ? delay_after_pass(max_age, took) : max_age);
    mirror.error = result->ok() ? "" : shortened(result->error().message, kMaxPassErrorBytes);
  } else if (result->ok()) {
    mirror = {mirror.assigned, mirror.companions,
              mirror.assigned.move ? kNever : now + delay_after_pass(max_age, took)};
  } else if (!ended.is_cancelled) {
    mirror.error = shortened(result->error().message, kMaxPassErrorBytes);
    // While a move waits for the next attempt with its tasks stopped, the service would be down.
    mirror.failures = mirror.stops_tasks() ? kMaxMoveAttempts : mirror.failures + 1;
    mirror.refusals += result->error().code != Errc::kUnavailable && !is_excused;
    const Duration backoff = mirror.backoff.next();
    mirror.due =
        now + (mirror.assigned.move
                   ? backoff
                   : delay_after_failure(max_age, took, backoff, mirror.failures, result->error()));
  }
}

bool MirrorPasses::may_start(const ports::MirrorPass& pass,
                             const std::vector<VolumeSummary>& volumes) const {
  // A crash may come after only some volumes of a move were handed over.
  bool is_handed_over = true;
  for (const ports::MirrorPass& one : members_of(pass)) {
    const auto volume = std::ranges::find(volumes, one.volume, &VolumeSummary::name);
    const auto is_in = [&](const auto& running) {
      return std::ranges::count(members_of(running.second.pass), one.mirror,
                                &ports::MirrorPass::mirror) > 0;
    };
    if (volume == volumes.end() || volume->is_absent || volume->created_at != one.created_at ||
        (!volume->handed_over.empty() && volume->handed_over != pass.move) ||
        is_unchecked(one.mirror) || held_.contains(one.volume) ||
        std::ranges::any_of(running_, is_in))
      return false;
    is_handed_over = is_handed_over && !volume->handed_over.empty();
  }
  if (is_handed_over) return false;
  size_t mirror_passes = 0;
  for (const auto& [id, other] : running_) {
    if (!pass.move.empty() && !other.pass.move.empty()) return false;  // moves take turns
    if (!pass.move.empty() || !other.pass.move.empty()) continue;
    if (other.pass.volume == pass.volume || ++mirror_passes == kMaxMirrorPasses) return false;
  }
  return !pass.move.empty() || !is_handing_over(pass.volume);
}

void MirrorPasses::set_shut_down(Instant now, bool is_shut_down) {
  if (is_shut_down == shutdown_.has_value()) return;
  shutdown_ = is_shut_down ? std::optional(Shutdown{now + kLastPassTimeout}) : std::nullopt;
  for (auto& [id, running] : running_) running.is_last = false;
}

Instant MirrorPasses::advance_shutdown(Instant now, std::vector<Effect>& effects) {
  if (!shutdown_) return kNever;
  if (now >= shutdown_->deadline) shutdown_->deadline = kNever;
  if (shutdown_->deadline == kNever) shutdown_->retries.clear();
  for (auto& [id, mirror] : mirrors_) {
    if (lacks_last_pass(id) && !mirror.assigned.move)
      mirror.due = shutdown_->retries.contains(id) ? shutdown_->retries.at(id) : Instant();
  }
  Instant next = shutdown_->deadline;
  for (auto& [id, running] : running_) {
    if (running.is_last || running.is_cancelled || !running.pass.move.empty()) continue;
    const Instant cancel_at = running.started_at + kMaxEarlierPassTime;
    running.is_cancelled = now >= cancel_at;
    if (running.is_cancelled) {
      shutdown_->retries[id] = now;
      effects.emplace_back(MirrorRequest{MirrorRequest::Cancel{id}});
    } else {
      next = earlier(next, cancel_at);
    }
  }
  return next;
}

std::set<NodeId> MirrorPasses::awaited_nodes() const {
  if (!shutdown_ || shutdown_->deadline == kNever) return {};
  // While no pass runs, a mirror that lacks one cannot get it, as with a missing disk.
  if (running_.empty() && shutdown_->retries.empty()) return {};
  std::set<NodeId> nodes;
  for (const auto& [id, mirror] : mirrors_) {
    if (lacks_last_pass(id) && !mirror.assigned.move) nodes.insert(mirror.assigned.to);
  }
  return nodes;
}

Instant MirrorPasses::tick(Instant now, const std::vector<VolumeSummary>& volumes,
                           const IsVolumeOpen& is_open, std::vector<Effect>& effects) {
  for (auto& [id, running] : running_) {
    if (running.is_cancelled) continue;
    const auto mirror = mirrors_.find(id);
    // A client's request waits for the next pass. If this one were cancelled within its commit, the owner
    // would lose the hashes against which that request is to check the mirror.
    if (mirror != mirrors_.end() && running.pass.move.empty() &&
        without_requests(running.pass) == without_requests(mirror->second.pass()))
      continue;
    if (mirror == mirrors_.end() || !mirror->second.needs(running)) {
      running.is_cancelled = true;
      effects.emplace_back(MirrorRequest{MirrorRequest::Cancel{id}});
    } else if (running.stage == Stage::kCaughtUp && mirror->second.stops_tasks() &&
               !any_volume_of(running.pass, is_open)) {
      running.stage = Stage::kFinishing;
      effects.emplace_back(MirrorRequest{MirrorRequest::Finish{id}});
    }
  }
  // A move whose tasks have stopped goes first, and then what has waited longest.
  std::vector<const Mirror*> queue;
  Instant next = advance_shutdown(now, effects);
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
    const wire::OutgoingMirror& assigned = mirror->assigned;
    const bool is_interim = assigned.move && assigned.settings.max_age > Duration() &&
                            !may_start(mirror->pass(), volumes);
    const ports::MirrorPass pass = mirror->pass(is_interim);
    if (mirror->has_given_up() || !may_start(pass, volumes)) continue;
    if (is_interim && now < mirror->interim_due) {
      next = earlier(next, mirror->interim_due);
      continue;
    }
    running_.emplace(pass.mirror, Running{pass, now, is_interim}).first->second.is_last =
        shutdown_.has_value();
    effects.emplace_back(MirrorRequest{shutdown_ ? without_comparison(pass) : pass});
  }
  return next;
}

bool MirrorPasses::has_move(VolumeMoveId move) const {
  return std::ranges::any_of(
      mirrors_, [&](const auto& one) { return pass_for(one.second.assigned).move == move; });
}

bool MirrorPasses::is_handing_over(const std::string& volume) const {
  const auto is_it = [&](const std::string& name) { return name == volume; };
  for (const auto& [id, mirror] : mirrors_) {
    if (mirror.stops_tasks() && !mirror.has_given_up() && any_volume_of(mirror.pass(), is_it))
      return true;
  }
  return std::ranges::any_of(running_, [&](const auto& one) {
    return one.second.stage == Stage::kFinishing && any_volume_of(one.second.pass, is_it);
  });
}

std::vector<wire::MoveReport> MirrorPasses::move_reports() const {
  std::vector<wire::MoveReport> reports;
  for (const auto& [id, mirror] : mirrors_) {
    if (!mirror.assigned.move) continue;
    const auto running = running_.find(id);
    for (const ports::MirrorPass& member : members_of(mirror.pass())) {
      if (mirror.has_given_up())
        reports.push_back({member.move, member.volume, mirror.error});
      else if (running != running_.end() && running->second.stage != Stage::kCopying)
        reports.push_back({running->second.pass.move, member.volume});
    }
  }
  return reports;
}

std::vector<VolumeMirrorId> MirrorPasses::failing() const {
  std::vector<VolumeMirrorId> all;
  for (const auto& [id, mirror] : mirrors_) {
    if (mirror.assigned.move || mirror.refusals < kMaxMirrorFailures) continue;
    for (const ports::MirrorPass& one : members_of(mirror.pass())) all.push_back(one.mirror);
  }
  return all;
}

std::vector<wire::MirrorReadings> MirrorPasses::failures() const {
  std::vector<wire::MirrorReadings> all;
  for (const auto& [id, mirror] : mirrors_) {
    std::string error = mirror.error;
    if (any_volume_of(mirror.pass(),
                      [this](const std::string& name) { return held_.contains(name); }))
      error = "it is kept as it is, until the volume's tasks have run for 30 s since the power cut";
    else if (error.empty() && lacks_last_pass(id))
      error = "no pass has ended since the tasks stopped";
    if (error.empty()) continue;
    for (const ports::MirrorPass& one : members_of(mirror.pass()))
      all.push_back({one.mirror, one.volume, {}, error});
  }
  return all;
}

}  // namespace es::agent
