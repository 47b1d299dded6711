#include "tests/sim/scripted_mirrors.h"

namespace es::sim {

namespace {

std::string scripted_digest(const Volume& volume) {
  return "opened " + label_value(volume.labels, kOpenedLabel);
}

CopyRecord record_of_mirror(const Volume& origin) {
  CopyRecord record = origin.record;
  record.lineage = snapshot_of(record.lineage, number_of(origin, kStampLabel));
  return record;
}

}  // namespace

void ScriptedMirrors::watch(Listener* listener) {
  if (listener == nullptr) return;
  daemon_died();
  listener_ = listener;
  later(milliseconds(1), [this] { report(); });
}

void ScriptedMirrors::daemon_died() {
  *alive_ = false;
  alive_ = std::make_shared<bool>(true);
  listener_ = nullptr;
  sources_.clear();
  passes_.clear();
}

void ScriptedMirrors::later(Duration delay, std::function<void()> action) {
  if (listener_ == nullptr) return;
  schedule_.after(delay, [alive = alive_, action = std::move(action)] {
    if (*alive) action();
  });
}

void ScriptedMirrors::report() {
  std::vector<MirrorSummary> all;
  for (const auto& [id, one] : stored_) {
    all.push_back({id,
                   one.volume.name,
                   one.taken_at.has_value(),
                   {},
                   one.volume.created_at,
                   number_of(one.volume, kStampLabel) + (one.is_newer ? 1'000 : 0),
                   one.taken_at ? scripted_digest(one.volume) : "",
                   one.damage});
    all.back().lacks_room = is_full_;
    all.back().record = record_of_mirror(one.volume);
    if (one.taken_at) all.back().age = schedule_.now() - *one.taken_at;
  }
  if (listener_ != nullptr) listener_->mirrors_changed(std::move(all));
}

const Volume* ScriptedMirrors::find(VolumeMirrorId mirror) const {
  const auto found = stored_.find(mirror);
  return found == stored_.end() || !found->second.taken_at ? nullptr : &found->second.volume;
}

void ScriptedMirrors::start_pass(const ports::MirrorPass& pass) {
  ES_ASSERT(passes_.size() < ports::kMaxPasses && passes_.emplace(pass.mirror, Pass{pass}).second);
  run_later(pass.mirror, Step::kCopy);
}

void ScriptedMirrors::finish_pass(VolumeMirrorId mirror) {
  const auto pass = passes_.find(mirror);
  if (pass != passes_.end() && std::exchange(pass->second.is_waiting, false))
    run_later(mirror, Step::kLastRound);
}

void ScriptedMirrors::cancel_pass(VolumeMirrorId mirror) {
  if (passes_.contains(mirror)) passes_.at(mirror).is_cancelled = true;
  finish_pass(mirror);
}

void ScriptedMirrors::run_later(VolumeMirrorId mirror, Step step) {
  later(kPassStepTime, [this, mirror, step, alive = alive_] {
    Pass& pass = passes_.at(mirror);
    const Status status = run(pass, step);
    if (!*alive) return;
    if (!status.ok() || step == Step::kRecord) {
      passes_.erase(mirror);
      listener_->pass_ended(mirror, status);
    } else if (step == Step::kCopy && !pass.order.move.empty()) {
      pass.is_waiting = true;
      listener_->pass_caught_up(mirror);
    } else {
      run_later(mirror, static_cast<Step>(static_cast<int>(step) + 1));
    }
  });
}

void ScriptedMirrors::set_newer(const std::string& volume) {
  for (auto& [id, one] : stored_) one.is_newer = one.volume.name == volume;
  set_owner_damaged(volume, false);
  report();
}

void ScriptedMirrors::set_owner_damaged(const std::string& volume, bool is_proven) {
  for (auto& [id, one] : stored_) {
    if (one.volume.name == volume && one.taken_at)
      one.latent_damage = MirrorDamage{{{}, "has lost a file"}, is_proven, {{0, ++damages_}}};
  }
}

Status ScriptedMirrors::check_damage(const ports::MirrorPass& pass, NodeId owner) {
  std::vector<Stored*> group;
  std::optional<MirrorDamage> found;
  for (const ports::MirrorPass& member : members_of(pass)) {
    if (find(member.mirror) == nullptr) continue;
    const Stored* const stored = group.emplace_back(&stored_.at(member.mirror));
    if (!found) found = stored->damage ? stored->damage : stored->latent_damage;
  }
  if (!found) return {};
  found->what.node = owner;
  for (Stored* stored : group) stored->damage = found;
  later({}, [this] { report(); });
  return Error{Errc::kConflict, "the mirror is kept",
               found->is_proven ? Reason::kProvenDamage : Reason::kNone};
}

Status ScriptedMirrors::run(Pass& pass, Step step) {
  const std::shared_ptr<bool> alive = alive_;
  for (const ports::MirrorPass& order : members_of(pass.order)) {
    if (*alive) ES_CHECK(run(pass, order, step));
  }
  return {};
}

Status ScriptedMirrors::run(Pass& pass, const ports::MirrorPass& order, Step step) {
  const auto found = runtime_.volumes().find(order.volume);
  if (found == runtime_.volumes().end() || found->second.created_at != order.created_at)
    return not_found("the volume is gone");
  Volume volume = found->second;
  if (step == Step::kRecord) {
    if (order.comparison != 0)
      listener_->pass_found(order.mirror, {.comparison = order.comparison});
    if (order.move.empty()) return {};
    volume.labels[kHandedOverLabel] = order.move.to_string();
    runtime_.put_volume(std::move(volume));
    return {};
  }
  if (pass.is_cancelled && step != Step::kCommit) return unavailable("cancelled");
  ScriptedMirrors* const peer = reach_(order.to);
  if (peer == nullptr || !peer->sources_.contains(order.mirror) ||
      peer->sources_.at(order.mirror) != self_)
    return unavailable("the connection was lost");
  if (peer->is_full_) {
    peer->stored_.emplace(order.mirror, Stored{std::move(volume)});
    peer->later({}, [peer] { peer->report(); });
    return Error{Errc::kIo, "no space left on device"};
  }
  ES_CHECK(peer->check_damage(pass.order, self_));
  if (step == Step::kLastRound) {
    unsent_.erase(order.volume);
    // The stamp rises with each pass that has changes.
    if (const uint64_t stamp = number_of(volume, kOpenedLabel) + 1;
        stamp != number_of(volume, kStampLabel)) {
      volume.labels[kStampLabel] = std::to_string(stamp);
      runtime_.put_volume(volume);
    }
    pass.sent[order.mirror] = {std::move(volume), schedule_.now()};
    return {};
  }
  if (step == Step::kCommit)
    peer->stored_[order.mirror] = pass.sent.at(order.mirror);
  else if (!peer->stored_.emplace(order.mirror, Stored{std::move(volume)}).second)
    return {};
  peer->later({}, [peer] { peer->report(); });
  return {};
}

void ScriptedMirrors::change(const ports::MirrorChange& change) {
  later(milliseconds(5), [this, change] { apply(change); });
}

void ScriptedMirrors::verify(const ports::MirrorChange& change) {
  const auto found = runtime_.volumes().find(change.name);
  if (found == runtime_.volumes().end() || unsent_.contains(change.name) ||
      scripted_digest(found->second) != change.digest)
    return listener_->pass_found(change.mirror, {.difference = "it has other data"});
  Volume volume = found->second;
  volume.labels[kHandedOverLabel] = verification_mark(change.mirror).to_string();
  runtime_.put_volume(std::move(volume));
}

void ScriptedMirrors::apply(const ports::MirrorChange& change) {
  using enum ports::MirrorChange::Kind;
  const auto found = runtime_.volumes().find(change.name);
  const bool has_volume = found != runtime_.volumes().end();
  if (change.kind == kVerify) return verify(change);
  if (change.kind == kDiscard) return runtime_.remove_volume(change.name);
  if (change.kind == kRecord) {
    if (!has_volume || found->second.created_at != change.created_at) return;
    Volume volume = found->second;
    volume.record = completed_by(volume.record, change.record);
    return runtime_.put_volume(std::move(volume));
  }
  if (change.kind == kReplace) {
    for (const auto& [name, replacement] : change.replacements) {
      Volume earlier{replaced_volume_name(name, replacement), {}, {}};
      earlier.set_aside = SetAside{SetAsideReason::kReplaced, name};
      runtime_.create_volume(std::move(earlier));
      if (runtime_.volumes().contains(name)) {
        Volume restored = runtime_.volumes().at(name);
        restored.record = record_of_mirror(restored);
        for (CopyUser& user : restored.record.users) user.image = 0;
        runtime_.put_volume(std::move(restored));
      }
      runtime_.remove_volume(replacement);
    }
    return;
  }
  if (change.kind == kTakeBack || change.kind == kDemote) {
    if (!has_volume) return;
    Volume volume = found->second;
    volume.labels.erase(kHandedOverLabel);
    if (change.kind == kTakeBack) return runtime_.put_volume(std::move(volume));
    stored_[change.mirror] = {std::move(volume), schedule_.now()};
    report();
    return runtime_.remove_volume(change.name);
  }
  if (change.kind != kRemove && (has_volume || find(change.mirror) == nullptr)) return;
  auto removed = stored_.extract(change.mirror);
  if (change.kind != kRemove) {
    Volume& volume = removed.mapped().volume;
    if (change.kind == kSetAside)
      volume.set_aside = SetAside{SetAsideReason::kFormerMirror, volume.name, change.damage};
    volume.name = change.name;
    volume.record = change.kind == kPromote ? record_of_mirror(volume) : CopyRecord();
    if (change.kind == kPromote) volume.created_at = change.created_at;
    runtime_.put_volume(std::move(volume));
  }
  report();
}

}  // namespace es::sim
