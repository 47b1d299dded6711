#include "platform/linux/mirrors/local_mirrors.h"

#include <algorithm>

#include "core/model/volume_copy.h"
#include "platform/linux/mirrors/mirror_changes.h"
#include "platform/linux/mirrors/pass_receiver.h"
#include "platform/linux/mirrors/tree_digest.h"
#include "platform/linux/os/block_device.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/mount_identity.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/socket_pair.h"
#include "platform/linux/volumes/host_paths.h"

namespace es::mirrors {

namespace {

constexpr Duration kLoadRetryInterval = seconds(10);
// The kernel has no event for a clock that becomes synchronized without a step.
constexpr Duration kClockPollInterval = seconds(5);
// Beside those for passes, so that a promotion waits for none of them.
constexpr size_t kMaxChangeThreads = 8;
constexpr size_t kMaxIncomingPasses = 24;
constexpr Duration kJobsEndPollInterval = milliseconds(100);

bool is_on_own_disk(const std::string& directory) {
  return os::device_of(directory) != os::device_of(directory + "/..");
}

}  // namespace

LocalMirrors::LocalMirrors(MirrorPorts ports)
    : ports_(std::move(ports)),
      load_timer_(ports_.loop, [this] { load(); }),
      clock_timer_(ports_.loop, [this] { poll_clock(); }),
      jobs_(ports_.volumes.post(), kMaxIncomingPasses + kMaxChangeThreads) {}

LocalMirrors::~LocalMirrors() {
  for (const auto& [mirror, slot] : slots_) {
    if (slot.claim) slot.claim->cancellation.cancel();
  }
}

MirrorGroup LocalMirrors::group_of(MirrorIds mirrors) const {
  return {ports_.volumes.mirrors_path(), std::move(mirrors)};
}

MirrorDirectory LocalMirrors::directory_of(VolumeMirrorId mirror) const {
  return group_of({mirror}).directory_of(mirror);
}

void LocalMirrors::watch(Listener* listener) {
  listener_ = listener;
  if (listener != nullptr) load_timer_.after({});
}

Result<LocalMirrors::Slots> LocalMirrors::read_slots() const {
  Slots found;
  os::DirectoryReader names(ports_.volumes.mirrors_path());
  if (!names && errno == ENOENT) return found;
  while (const dirent* one = names ? names.next() : nullptr) {
    const auto id = VolumeMirrorId::parse(one->d_name);
    if (!id || id->empty() || found.size() >= kMaxVolumesPerNode) continue;
    ES_TRY(auto state, directory_of(*id).state());
    static_cast<void>(
        os::remove_tree(state ? group_of({*id}).pending_path() : directory_of(*id).path()).ok());
    if (state) found[*id].state = std::move(state);
  }
  if (errno != 0) return os::os_error("cannot read " + ports_.volumes.mirrors_path());
  for (const auto& [id, slot] : found) {
    ES_TRY(const LoggedPass last, group_of({id}).last_pass());
    for (size_t i = 0; i < last.mirrors.size(); ++i) {
      const auto member = found.find(last.mirrors[i]);
      if (member == found.end()) continue;
      member->second.state = last.states[i];
      member->second.group = last.mirrors;
    }
  }
  return found;
}

void LocalMirrors::load() {
  if (is_loaded_) return report();
  if (jobs_.count() > 0) return load_timer_.after(kJobsEndPollInterval);
  mount_ = os::mount_identity(ports_.volumes.directory_of(""));
  const auto work = [this](const loop::Job&) { return read_slots(); };
  jobs_.start<Slots>(work, [this](Result<Slots> found) {
    if (!found.ok()) {
      ports_.log.error("cannot list the mirrors of this node", {{"error", found.error()}});
      return load_timer_.after(kLoadRetryInterval);
    }
    is_loaded_ = true;
    for (const auto& [id, old] : std::exchange(slots_, *std::move(found))) {
      // After passes without changes, only the memory has the time.
      const auto now = slots_.find(id);
      if (now != slots_.end() && old.state && now->second.state &&
          now->second.state->generation == old.state->generation)
        now->second.state->copied_at = old.state->copied_at;
    }
    report();
    start_changes();
  });
}

// A disk that was pulled has lost the changes that were applied without a sync, and another disk has
// other mirrors.
void LocalMirrors::poll_disk() {
  if (!is_loaded_) return;
  const std::string directory = ports_.volumes.directory_of("");
  const uint64_t mount = os::mount_identity(directory);
  if (mount != 0 && mount_ != 0 && mount != mount_) {
    ports_.log.info("reading the mirrors again", {{"reason", "their disk has changed"}});
    is_loaded_ = false;
    for (const auto& [id, slot] : slots_) {
      if (slot.claim) slot.claim->cancellation.cancel();
      if (const std::shared_ptr<Hold> hold = slot.hold.lock()) hold->is_broken = true;
    }
    return load_timer_.after({});
  }
  if (mount != 0) mount_ = mount;
  had_own_disk_ = had_own_disk_ || (!slots_.empty() && is_on_own_disk(directory));
}

// Without its disk, a mirror would be made again on the card, and the older one would later hide it.
Status LocalMirrors::check_disk() const {
  const std::string directory = ports_.volumes.directory_of("");
  if (!slots_.empty() || is_on_own_disk(directory)) return {};
  if (const Status listed = volumes::check_has_disk(directory); !listed.ok())
    return conflict(listed.error().message);
  if (!had_own_disk_) return {};
  return conflict("the disk of " + directory +
                  " is missing; mount it, or restart edgeswarm to go on without it");
}

bool LocalMirrors::is_busy(VolumeMirrorId mirror) const {
  const auto slot = slots_.find(mirror);
  return slot != slots_.end() && slot->second.claim;
}

std::vector<MirrorSummary> LocalMirrors::list() const {
  std::vector<MirrorSummary> summaries;
  for (const auto& [id, slot] : slots_) {
    if (const std::optional<MirrorState>& state = slot.state)
      summaries.push_back({id, state->origin.volume.name, state->is_complete(),
                           state->is_complete() ? state->copied_at.age() : std::nullopt,
                           state->origin.volume.created_at, state->stamp.number, state->digest,
                           state->is_complete() ? state->damage : std::nullopt, slot.lacks_room,
                           state->record()});
  }
  return summaries;
}

void LocalMirrors::report() {
  if (listener_ == nullptr) return;
  clock_timer_.cancel();
  const bool is_synchronized = is_clock_synchronized();
  std::vector<MirrorSummary> summaries = list();
  for (const MirrorSummary& one : summaries) {
    if (!is_synchronized && !one.age && slots_.at(one.id).state->copied_at.wall.ns > 0)
      clock_timer_.after(kClockPollInterval);
  }
  listener_->mirrors_changed(std::move(summaries));
}

// If the owner has not survived a power cut, no pass causes another report.
void LocalMirrors::poll_clock() {
  if (is_clock_synchronized()) return report();
  clock_timer_.after(kClockPollInterval);
}

std::function<void()> LocalMirrors::reread(const MirrorIds& mirrors,
                                           std::optional<CopyTime> copied_at) {
  return [this, mirrors, copied_at, alive = std::weak_ptr(alive_),
          states = group_of(mirrors).states()] {
    if (alive.expired()) return;
    for (const VolumeMirrorId id : mirrors) {
      std::optional<MirrorState>& known = slots_[id].state;
      const std::optional<MirrorState> before = known;
      if (states.ok()) known = states->contains(id) ? std::optional(states->at(id)) : std::nullopt;
      // After passes without changes, only the memory has the time.
      if (known && before && known->generation == before->generation)
        known->copied_at = before->copied_at;
      if (known && copied_at) known->copied_at = *copied_at;
    }
    report();
  };
}

MirrorIds LocalMirrors::with_groups(MirrorIds mirrors) const {
  for (const auto& [id, slot] : slots_) {
    if (std::ranges::find_first_of(slot.group, mirrors) != slot.group.end() &&
        std::ranges::count(mirrors, id) == 0)
      mirrors.push_back(id);
  }
  return mirrors;
}

void LocalMirrors::take(const std::shared_ptr<Claim>& claim, const MirrorIds& mirrors) {
  for (const VolumeMirrorId id : mirrors) {
    Slot& slot = slots_[id];
    if (slot.claim == claim) continue;
    ES_ASSERT(!slot.claim);
    slot.claim = claim;
    claim->mirrors.push_back(id);
    slot.owner_index.reset();
    if (const std::shared_ptr<Hold> hold = std::exchange(slot.hold, {}).lock())
      hold->is_broken = true;
  }
}

void LocalMirrors::release(Claim& claim, const MirrorIds& kept) {
  for (const VolumeMirrorId id : std::exchange(claim.mirrors, kept)) {
    if (std::ranges::count(kept, id) > 0) continue;
    slots_[id].claim.reset();
    if (!slots_[id].state) slots_.erase(id);
  }
  start_changes();
}

Status LocalMirrors::recover(const loop::Job& job, const MirrorIds& mirrors,
                             const os::Cancellation& cancellation) {
  Status status = group_of(mirrors).recover(cancellation);
  job.post([this, mirrors, is_recovered = status.ok()] {
    for (const VolumeMirrorId id : mirrors) {
      slots_[id].is_recovered = is_recovered;
      if (is_recovered) slots_[id].group.clear();
    }
  });
  if (!status.ok()) job.post(reread(mirrors));
  return status;
}

void LocalMirrors::accept_passes(const std::map<VolumeMirrorId, NodeId>& sources) {
  for (const auto& [mirror, from] : std::exchange(sources_, sources)) {
    const auto slot = slots_.find(mirror);
    if (slot == slots_.end() || !slot->second.claim || slot->second.claim->sender.empty()) continue;
    if (!sources.contains(mirror) || sources.at(mirror) != from)
      slot->second.claim->cancellation.cancel();
  }
}

Status LocalMirrors::claim_for_pass(const std::shared_ptr<Claim>& claim, const MirrorIds& mirrors) {
  for (const VolumeMirrorId id : mirrors) {
    const auto source = sources_.find(id);
    if (!is_loaded_ || id.empty() || source == sources_.end() || source->second != claim->sender)
      return Error{Errc::kUnauthorized, "it does not expect this copy yet"};
  }
  const MirrorIds all = with_groups(mirrors);
  for (const VolumeMirrorId id : all) {
    const auto slot = slots_.find(id);
    if (slot == slots_.end() || slot->second.claim == claim) continue;
    if (!slot->second.hold.expired())
      return Error{Errc::kUnavailable, "the mirror is being exported", Reason::kMirrorIsSound};
    Claim* const other = slot->second.claim.get();
    if (other == nullptr) continue;
    // The sender has given up an earlier pass that began with one of these mirrors.
    if (!other->sender.empty() && std::ranges::count(mirrors, other->mirrors.front()) > 0)
      other->cancellation.cancel();
    return conflict("it is still busy with this mirror");
  }
  take(claim, all);
  return {};
}

Result<MirrorGroup> LocalMirrors::open_group(const loop::Job& job,
                                             const std::shared_ptr<Claim>& claim,
                                             const MirrorIds& mirrors) {
  const auto take_all = [this, claim, mirrors](const Done<MirrorIds>& done) {
    if (const Status taken = claim_for_pass(claim, mirrors); !taken.ok())
      return done(taken.error());
    const bool is_ready = std::ranges::all_of(claim->mirrors, [&](VolumeMirrorId id) {
      return slots_[id].is_recovered && slots_[id].group == mirrors;
    });
    done(is_ready ? MirrorIds() : claim->mirrors);
  };
  ES_TRY(const MirrorIds unrecovered, job.call<MirrorIds>(take_all));
  if (!unrecovered.empty()) ES_CHECK(recover(job, unrecovered, claim->cancellation));
  job.post([this, claim, mirrors] {
    for (const VolumeMirrorId id : mirrors) {
      slots_[id].group = mirrors;
      slots_[id].is_recovered = false;
    }
    release(*claim, mirrors);
  });
  return group_of(mirrors);
}

Status LocalMirrors::receive(const loop::Job& job, const std::shared_ptr<Claim>& claim,
                             os::FileHandle socket) {
  MirrorIds opened;
  const auto open = [&](const MirrorIds& mirrors) {
    Result<MirrorGroup> group = open_group(job, claim, mirrors);
    if (group.ok()) opened = mirrors;
    return group;
  };
  // A new mirror is reported before its first pass can commit. The leader forgets a discarded mirror that is
  // not listed, and this node would then keep it as an old copy.
  const auto created = [&] { job.post(reread(opened)); };
  const Result<ReceivedPass> pass =
      receive_pass(socket.get(), claim->sender, open, created, claim->cancellation);
  socket = {};
  job.post([this, opened, lacks_room = !pass.ok() && pass.error().reason == Reason::kNoRoom] {
    for (const VolumeMirrorId id : opened) slots_[id].lacks_room = lacks_room;
  });
  if (!opened.empty())
    job.post(reread(opened, pass.ok() ? std::optional(pass->copied_at) : std::nullopt));
  if (!pass.ok()) return pass.error();
  job.post([this, opened, received = *pass] {
    for (const VolumeMirrorId id : opened) slots_[id].is_recovered = true;
    for (const auto& [id, index] : received.owner_indexes) slots_[id].owner_index = index;
    ports_.log.debug("pass received",
                     {{"mirror", opened.front()}, {"written_bytes", received.written_bytes}});
  });
  return {};
}

Result<os::FileHandle> LocalMirrors::accept(NodeId from, VolumeMirrorId mirror) {
  const auto begins_pass = [](const auto& slot) {
    const Claim* const claim = slot.second.claim.get();
    return claim != nullptr && !claim->sender.empty() && claim->mirrors.front() == slot.first;
  };
  if (static_cast<size_t>(std::ranges::count_if(slots_, begins_pass)) >= kMaxIncomingPasses)
    return over_limit("it receives too many copies at once");
  poll_disk();
  if (!is_loaded_) return unavailable("it is reading its mirrors");
  ES_CHECK(check_disk());
  ES_TRY(os::SocketPair pair, os::socket_pair());
  const auto claim = std::make_shared<Claim>();
  claim->sender = from;
  ES_CHECK(claim_for_pass(claim, {mirror}));
  const auto socket = std::make_shared<os::FileHandle>(std::move(pair.near));
  const auto work = [this, claim, socket](const loop::Job& job) {
    return receive(job, claim, std::move(*socket));
  };
  jobs_.start(work, [this, mirror, claim](const Status& status) {
    if (!status.ok()) {
      ports_.log.warn("pass to a mirror abandoned",
                      {{"mirror", mirror}, {"node", claim->sender}, {"error", status.error()}});
    }
    release(*claim);
    poll_disk();
    os::release_free_memory();
  });
  return std::move(pair.far);
}

std::shared_ptr<LocalMirrors::Hold> LocalMirrors::hold(VolumeMirrorId mirror,
                                                       const std::string& volume,
                                                       std::optional<Instant> since) {
  poll_disk();
  const auto found = slots_.find(mirror);
  if (!is_loaded_ || found == slots_.end()) return nullptr;
  Slot& slot = found->second;
  if (slot.claim || !slot.state || !slot.state->is_complete() ||
      slot.state->origin.volume.name != volume)
    return nullptr;
  const std::optional<Duration> age = slot.state->copied_at.age();
  if (since && (!slot.owner_index || !age || os::steady_now() - *age < *since)) return nullptr;
  if (!slot.is_recovered) {
    const auto claim = std::make_shared<Claim>();
    take(claim, with_groups({mirror}));
    const auto work = [this, claim, mirrors = claim->mirrors](const loop::Job& job) {
      return recover(job, mirrors, claim->cancellation);
    };
    jobs_.start(work, [this, claim](const Status&) { release(*claim); });
    return nullptr;
  }
  std::shared_ptr<Hold> hold = slot.hold.lock();
  if (!hold)
    slot.hold = hold =
        std::shared_ptr<Hold>(new Hold{directory_of(mirror).data_path(), slot.owner_index});
  return hold;
}

void LocalMirrors::change(const ports::MirrorChange& change) {
  if (std::ranges::count(waiting_, change) == 0 && waiting_.size() < kMaxVolumesPerNode)
    waiting_.push_back(change);
  start_changes();
}

void LocalMirrors::start_changes() {
  if (!is_loaded_) return;
  for (const ports::MirrorChange& change : std::exchange(waiting_, {})) {
    std::shared_ptr<Claim> other;
    for (const VolumeMirrorId id : with_groups({change.mirror})) {
      if (const auto slot = slots_.find(id); !other && slot != slots_.end())
        other = slot->second.claim;
    }
    if (other && !other->sender.empty()) other->cancellation.cancel();
    if (other)
      waiting_.push_back(change);
    else if (change.kind == ports::MirrorChange::Kind::kVerify)
      start_verification(change);
    else
      start_change(change);
  }
}

void LocalMirrors::start_verification(const ports::MirrorChange& change) {
  const auto claim = std::make_shared<Claim>();
  take(claim, {change.mirror});
  const auto work = [this, change, claim](const loop::Job&) -> Status {
    ES_CHECK(check_volume_name(change.name));
    ES_CHECK(check_tree_digest(ports_.volumes.data_path(change.name), change.digest,
                               claim->cancellation));
    return ports_.volumes.change([&](const volumes::VolumeStore& store) -> Status {
      ES_TRY(const Volume volume, store.find(change.name));
      if (volume.created_at != change.created_at) return conflict("it was created again");
      return hand_over(store, change.name, verification_mark(change.mirror), {});
    });
  };
  jobs_.start(work, [this, change, claim](const Status& status) {
    std::erase(waiting_, change);  // it was requested again while the volume was read
    release(*claim);
    if (status.ok() || listener_ == nullptr) return;
    ports_.log.info("the copy of a former owner cannot become a mirror",
                    {{"volume", change.name}, {"reason", status.error()}});
    listener_->pass_found(change.mirror, {.difference = status.error().message});
  });
}

// What takes long happens outside the queue of the volumes, for which containers wait.
void LocalMirrors::start_change(const ports::MirrorChange& change) {
  using Kind = ports::MirrorChange::Kind;
  const auto claim = std::make_shared<Claim>();
  take(claim, with_groups({change.mirror}));
  // A removal must work on a full disk, so it applies only a log that other mirrors would lose.
  const MirrorIds& group = slots_[change.mirror].group;
  const bool has_shared_log =
      claim->mirrors.size() > 1 && !group.empty() && group.front() == change.mirror;
  const auto work = [this, change, claim, has_shared_log,
                     mirrors = claim->mirrors](const loop::Job& job) -> Status {
    const MirrorDirectory mirror = directory_of(change.mirror);
    const bool has_mirror = change.kind < Kind::kTakeBack;
    if (has_mirror && change.mirror.empty()) return invalid("no mirror is named");
    if (change.kind == Kind::kRemove ? has_shared_log : has_mirror)
      ES_CHECK(recover(job, mirrors, claim->cancellation));
    Status status;
    if (change.kind == Kind::kRemove) {
      status = mirror.remove();
      job.post(reread(mirrors));
      return status;
    }
    ES_CHECK(ports_.volumes.change([&](const volumes::VolumeStore& store) {
      status = apply_change(store, mirror, change);
      // A copy is reported in its new form before it vanishes in the old one.
      if (change.kind != Kind::kDemote) ports_.volumes.rescan();
      if (has_mirror) job.post(reread(mirrors));
      return status;
    }));
    return change.kind == Kind::kDiscard ? ports_.volumes.empty_trash() : Status();
  };
  jobs_.start(work, [this, change, claim](const Status& status) {
    if (!status.ok()) {
      ports_.log.error(
          "cannot change a mirror",
          {{"mirror", change.mirror}, {"volume", change.name}, {"error", status.error()}});
    }
    release(*claim);
  });
}

}  // namespace es::mirrors
