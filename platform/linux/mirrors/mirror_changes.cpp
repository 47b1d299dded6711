#include "platform/linux/mirrors/mirror_changes.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

using Kind = ports::MirrorChange::Kind;

// Returns 0 if the file system does not tell.
Result<WallTime> birth_time_of(const std::string& path) {
  struct statx info{};
  if (statx(AT_FDCWD, path.c_str(), 0, STATX_BTIME, &info) != 0)
    return os::os_error("cannot find " + path);
  timespec born{};
  born.tv_sec = info.stx_btime.tv_sec;
  born.tv_nsec = static_cast<long>(info.stx_btime.tv_nsec);
  return (info.stx_mask & STATX_BTIME) ? to_wall_time(born) : WallTime();
}

Status promote(const volumes::VolumeStore& store, const MirrorDirectory& mirror,
               const ports::MirrorChange& change) {
  ES_TRY(const std::optional<MirrorState> state, mirror.state());
  if (!state && store.find(change.name).ok()) return {};
  if (!state || !state->is_complete()) return not_found("this node has no complete mirror of it");
  Volume volume = state->origin.volume;
  if (change.kind == Kind::kPromote) {
    volume.created_at = change.created_at;
    volume.record = state->record();
  } else {
    volume.set_aside = SetAside{SetAsideReason::kFormerMirror, volume.name, change.damage};
    volume.record = {};
  }
  volume.name = change.name;
  return store.move_in(mirror.path(), volume);
}

Status demote(const volumes::VolumeStore& store, const MirrorDirectory& mirror,
              const std::string& name) {
  ES_TRY(const std::optional<MirrorState> state, mirror.state());
  Result<Origin> origin = find_origin(store, name);
  if (state && !store.find(name).ok()) return {};
  if (!origin.ok()) return origin.error();
  ES_TRY(const VolumeMoveId move, store.handed_over(name));
  if (state && move.empty()) return conflict("this node has that mirror already");
  ES_CHECK(mirror.remove());
  if (move.empty()) {
    ES_CHECK(
        MirrorDirectory(store.directory_of(name)).save({*origin, MirrorState::new_generation()}));
  }
  return store.move_out(name, mirror.path());
}

}  // namespace

Result<Origin> find_origin(const volumes::VolumeStore& store, const std::string& name) {
  ES_TRY(Volume volume, store.find(name));
  if (!volume.options.empty())
    return unsupported(
        "it has driver options, and only plain directories on the data disk are copied");
  ES_CHECK(store.check_not_being_replaced(name));
  ES_TRY(const WallTime data_born_at, birth_time_of(store.data_path(name)));
  ES_TRY(const WallTime store_born_at, birth_time_of(store.directory_of("")));
  return Origin{std::move(volume), {}, data_born_at, store.is_restored(name), store_born_at};
}

// The state is for the mirror that the volume may become.
Status hand_over(const volumes::VolumeStore& store, const std::string& name, VolumeMoveId move,
                 const CopyTime& copied_at) {
  ES_TRY(const Origin origin, find_origin(store, name));
  ES_CHECK(MirrorDirectory(store.directory_of(name))
               .save({origin, MirrorState::new_generation(), copied_at}));
  return store.set_handed_over(name, move);
}

Status apply_change(const volumes::VolumeStore& store, const MirrorDirectory& mirror,
                    const ports::MirrorChange& change) {
  ES_CHECK(check_volume_name(change.name));
  if (change.kind == Kind::kReplace) return store.replace(change.replacements);
  if (change.kind == Kind::kDiscard) {
    ES_CHECK(store.discard(change.name));
    return {};
  }
  if (change.kind == Kind::kRecord)
    return store.complete_record(change.name, change.created_at, change.record);
  if (change.kind == Kind::kTakeBack) return store.set_handed_over(change.name, {});
  return change.kind == Kind::kDemote ? demote(store, mirror, change.name)
                                      : promote(store, mirror, change);
}

}  // namespace es::mirrors
