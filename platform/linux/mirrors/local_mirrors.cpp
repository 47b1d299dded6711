#include "platform/linux/mirrors/local_mirrors.h"

#include <algorithm>

#include "core/model/volume_copy.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/mirrors/mirror_changes.h"
#include "platform/linux/mirrors/pass_receiver.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/socket_pair.h"

namespace es::mirrors {

namespace {

constexpr Duration kLoadRetryInterval = seconds(10);
// The kernel has no event for a clock that becomes synchronized without a step.
constexpr Duration kClockPollInterval = seconds(5);
// Beside those for passes, so that a promotion waits for none of them.
constexpr size_t kMaxChangeThreads = 8;
constexpr size_t kMaxIncomingPasses = 4 * kMaxVolumesPerMove;  // each volume of a group is one

}  // namespace

LocalMirrors::LocalMirrors(MirrorPorts ports)
    : ports_(std::move(ports)),
      load_timer_(ports_.loop, [this] { load(); }),
      clock_timer_(ports_.loop, [this] { poll_clock(); }),
      jobs_(ports_.volumes.post(), kMaxIncomingPasses + kMaxChangeThreads) {}

LocalMirrors::~LocalMirrors() {
  for (const auto& [mirror, slot] : slots_) {
    if (slot.is_busy) slot.cancellation->cancel();
  }
}

MirrorDirectory LocalMirrors::directory_of(VolumeMirrorId mirror) const {
  return MirrorDirectory(ports_.volumes.mirrors_path() + "/" + mirror.to_string());
}

void LocalMirrors::watch(Listener* listener) {
  listener_ = listener;
  if (listener != nullptr) load_timer_.after({});
}

void LocalMirrors::load() {
  if (is_loaded_) return report();
  if (jobs_.count() > 0) return;
  const auto found = std::make_shared<Slots>();
  const auto work = [this, found](const loop::Job&) -> Status {
    os::DirectoryReader names(ports_.volumes.mirrors_path());
    if (!names && errno == ENOENT) return {};
    while (const dirent* one = names ? names.next() : nullptr) {
      const auto id = VolumeMirrorId::parse(one->d_name);
      if (!id || id->empty() || found->size() >= kMaxVolumesPerNode) continue;
      const MirrorDirectory mirror = directory_of(*id);
      ES_TRY(auto state, mirror.state());
      mirror.drop_unprepared();
      if (!state) static_cast<void>(os::remove_tree(mirror.path()).ok());
      if (state) (*found)[*id].state = std::move(state);
    }
    return errno == 0 ? Status() : os::os_error("cannot read " + ports_.volumes.mirrors_path());
  };
  jobs_.start(work, [this, found](const Status& status) {
    if (!status.ok()) {
      ports_.log.error("cannot list the mirrors of this node", {{"error", status.error()}});
      return load_timer_.after(kLoadRetryInterval);
    }
    is_loaded_ = true;
    slots_ = std::move(*found);
    report();
    start_changes();
  });
}

std::vector<MirrorSummary> LocalMirrors::list() const {
  std::vector<MirrorSummary> summaries;
  for (const auto& [id, slot] : slots_) {
    if (const std::optional<MirrorState>& state = slot.state)
      summaries.push_back({id, state->origin.volume.name, state->is_complete(),
                           state->is_complete() ? state->copied_at.age() : std::nullopt,
                           state->origin.volume.created_at, state->stamp.number, slot.lacks_room});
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

std::function<void()> LocalMirrors::reread(VolumeMirrorId mirror,
                                           std::optional<CopyTime> copied_at) {
  return [this, mirror, copied_at, alive = std::weak_ptr(alive_),
          state = directory_of(mirror).state()]() mutable {
    if (alive.expired()) return;
    std::optional<MirrorState>& known = slots_[mirror].state;
    if (state.ok()) {
      // After passes without changes, only the memory has the time.
      if (!copied_at && known && *state && known->generation == (*state)->generation)
        copied_at = known->copied_at;
      known = *state;
    }
    if (known && copied_at) known->copied_at = *copied_at;
    report();
  };
}

const os::Cancellation& LocalMirrors::begin_job(VolumeMirrorId mirror, NodeId sender) {
  Slot& slot = slots_[mirror];
  slot.is_busy = true;
  slot.is_recovered = false;
  slot.owner_index.reset();
  if (const std::shared_ptr<Hold> hold = std::exchange(slot.hold, {}).lock())
    hold->is_broken = true;
  slot.sender = sender;
  slot.cancellation = std::make_shared<os::Cancellation>();
  return *slot.cancellation;
}

void LocalMirrors::end_job(VolumeMirrorId mirror) {
  Slot& slot = slots_[mirror];
  slot.is_busy = false;
  slot.sender = {};
  if (!slot.state) slots_.erase(mirror);
  start_changes();
}

void LocalMirrors::accept_passes(const std::map<VolumeMirrorId, NodeId>& sources) {
  sources_ = sources;
  for (const auto& [mirror, slot] : slots_) {
    const auto source = sources_.find(mirror);
    if (!slot.sender.empty() && (source == sources_.end() || source->second != slot.sender))
      slot.cancellation->cancel();
  }
}

Result<os::FileHandle> LocalMirrors::accept(NodeId from, VolumeMirrorId mirror) {
  const auto source = sources_.find(mirror);
  if (!is_loaded_ || mirror.empty() || source == sources_.end() || source->second != from)
    return Error{Errc::kUnauthorized, "it does not expect this copy yet"};
  if (const auto slot = slots_.find(mirror); slot != slots_.end() && slot->second.is_busy) {
    // Its sender has given up the earlier pass.
    if (!slot->second.sender.empty()) slot->second.cancellation->cancel();
    return conflict("it is still busy with this mirror");
  }

  if (const auto slot = slots_.find(mirror); slot != slots_.end() && !slot->second.hold.expired())
    return Error{Errc::kUnavailable, "the mirror is being exported", Reason::kMirrorIsSound};
  const auto is_receiving = [](const auto& one) { return !one.second.sender.empty(); };
  if (static_cast<size_t>(std::ranges::count_if(slots_, is_receiving)) >= kMaxIncomingPasses)
    return over_limit("it receives too many copies at once");
  ES_TRY(os::SocketPair pair, os::socket_pair());
  const auto socket = std::make_shared<os::FileHandle>(std::move(pair.near));
  const bool is_recovered = slots_[mirror].is_recovered;
  const os::Cancellation& cancellation = begin_job(mirror, from);
  const auto work = [this, mirror, socket, is_recovered,
                     &cancellation](const loop::Job& job) -> Status {
    const Result<ReceivedPass> pass =
        receive_pass(socket->get(), directory_of(mirror), cancellation, is_recovered);
    *socket = {};
    job.post(reread(mirror, pass.ok() ? std::optional(pass->copied_at) : std::nullopt));
    if (!pass.ok()) return pass.error();
    job.post([this, mirror, bytes = pass->written_bytes, index = pass->owner_index] {
      slots_[mirror].owner_index = index;
      ports_.log.debug("pass received", {{"mirror", mirror}, {"written_bytes", bytes}});
    });
    return {};
  };
  jobs_.start(work, [this, mirror, from](const Status& status) {
    if (!status.ok()) {
      ports_.log.warn("pass to a mirror abandoned",
                      {{"mirror", mirror}, {"node", from}, {"error", status.error()}});
    }
    slots_[mirror].is_recovered = status.ok();
    const bool lacks_room = !status.ok() && status.error().reason == Reason::kNoRoom;
    if (std::exchange(slots_[mirror].lacks_room, lacks_room) != lacks_room) report();
    // Otherwise a move or a new mirror would destroy what may be the last copy of the data.
    const std::optional<MirrorState>& state = slots_[mirror].state;
    if (!status.ok() && status.error().code == Errc::kConflict && state) {
      crypto::OsRandom random;
      const auto suffix = VolumeMirrorId::draw(random);  // the mirror's ID stays in use
      change({ports::MirrorChange::Kind::kSetAside,
              mirror,
              set_aside_name(state->origin.volume.name, suffix),
              {},
              {},
              VolumeDamage{from, status.error().message}});
    }
    end_job(mirror);
    os::release_free_memory();
  });
  return std::move(pair.far);
}

std::shared_ptr<LocalMirrors::Hold> LocalMirrors::hold(VolumeMirrorId mirror,
                                                       const std::string& volume,
                                                       std::optional<Instant> since) {
  const auto found = slots_.find(mirror);
  if (found == slots_.end()) return nullptr;
  Slot& slot = found->second;
  if (slot.is_busy || !slot.state || !slot.state->is_complete() ||
      slot.state->origin.volume.name != volume)
    return nullptr;
  const std::optional<Duration> age = slot.state->copied_at.age();
  if (since && (!slot.owner_index || !age || os::steady_now() - *age < *since)) return nullptr;
  if (!slot.is_recovered) {
    const auto recover = [this, mirror,
                          &cancellation = begin_job(mirror, {})](const loop::Job& job) {
      Status status = directory_of(mirror).recover(cancellation);
      job.post(reread(mirror));
      return status;
    };
    jobs_.start(recover, [this, mirror](const Status& status) {
      slots_[mirror].is_recovered = status.ok();
      end_job(mirror);
    });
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
    const Slot& slot = slots_[change.mirror];
    if (!slot.sender.empty()) slot.cancellation->cancel();
    if (slot.is_busy)
      waiting_.push_back(change);
    else
      start_change(change);
  }
}

// What takes long happens outside the queue of the volumes, for which containers wait.
void LocalMirrors::start_change(const ports::MirrorChange& change) {
  using Kind = ports::MirrorChange::Kind;
  const os::Cancellation& cancellation = begin_job(change.mirror, {});
  const auto work = [this, change, &cancellation](const loop::Job& job) -> Status {
    const MirrorDirectory mirror = directory_of(change.mirror);
    const bool has_mirror = change.kind < Kind::kTakeBack;
    if (has_mirror && change.mirror.empty()) return invalid("no mirror is named");
    Status status = change.kind == Kind::kRemove ? mirror.remove()
                    : has_mirror                 ? mirror.recover(cancellation)
                                                 : Status();
    if (change.kind == Kind::kRemove || !status.ok()) {
      job.post(reread(change.mirror));
      return status;
    }
    return ports_.volumes.change([&](const volumes::VolumeStore& store) {
      status = apply_change(store, mirror, change);
      // A copy is reported in its new form before it vanishes in the old one.
      if (change.kind != Kind::kDemote) ports_.volumes.rescan();
      if (has_mirror) job.post(reread(change.mirror));
      return status;
    });
  };
  jobs_.start(work, [this, change](const Status& status) {
    if (!status.ok()) {
      ports_.log.error(
          "cannot change a mirror",
          {{"mirror", change.mirror}, {"volume", change.name}, {"error", status.error()}});
    }
    end_job(change.mirror);
  });
}

}  // namespace es::mirrors
