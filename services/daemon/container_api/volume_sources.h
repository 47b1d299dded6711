#pragma once
// Where exports and backups read a volume: on its owner, or on a mirror that stands in for it. The
// functions that take a job block it.

#include "platform/linux/mirrors/host_data.h"
#include "platform/linux/mirrors/snapshot_sender.h"
#include "services/daemon/container_api/container_api.h"

namespace es::daemon::container_api {

Error no_runtime();
// Errors: those of ports::Volumes::find(); no_runtime().
Result<Volume> find_volume(const loop::Job& job, const CallPtr& call, const std::string& name);
// Errors: kConflict if the volume was removed and created again; those of find_volume().
Status check_same_volume(const loop::Job& job, const CallPtr& call, const Volume& before);
// Returns the directory with the files, given the "_data" of the volume. Errors: kUnsupported.
Result<std::string> directory_to_read(const Volume& volume, const std::string& data_path);
// Returns the files of a host directory, or of a volume with o=bind; see mirrors::open_host_data(). The
// parameter ?backups= names the directory of the backups. `name` is the path, or that of the volume.
Result<mirrors::HostData> open_directory(const loop::Job& job, const CallPtr& call,
                                         const std::string& name,
                                         const std::string& volumes_directory);
// Errors: kUnavailable if the disk of the copy has a fault with which it must not be read.
Status check_readable(const VolumeCopy& copy);
// Returns the parameter ?freeze-ms=, with which a manager passes the cluster's setting on.
std::optional<Duration> requested_freeze_timeout(const api::Call& call);

// Returns a mirror that can stand in for the copy after a pass.
std::optional<VolumeMirror> usable_mirror(const api::Call& call, const VolumeCopy& copy);
// Asks the owner for a pass, which also brings its hashes. Errors: those of the command.
Status request_pass(const loop::Job& job, const api::Call& call, const std::string& volume);
// Call this after a mirror has failed to stand in. The comparison repairs it, and `status` then names
// its card.
void request_comparison(const api::Call& call, const std::string& volume);
// Returns the time that the parameter ?age-ms= names: a manager has asked for a pass then.
std::optional<Instant> requested_pass_time(const api::Call& call);

// Both are by the name of the volume.
using MirrorIds = std::map<std::string, VolumeMirrorId>;
using MirrorHolds = std::map<std::string, std::shared_ptr<mirrors::LocalMirrors::Hold>>;

// Waits until these mirrors on this node have the data of `since` or later, and holds them all in one
// step. Without `since`, it takes them as they are. Errors: kTimeout.
Result<MirrorHolds> hold_mirrors(const loop::Job& job, const CallPtr& call, const MirrorIds& ids,
                                 std::optional<Instant> since);
// Errors: kConflict if a hold has broken. With `compares`, which needs a `since` above, also kCorrupt
// unless the disk has what the owner's hashes say. Of the files that `snapshot` will not read, only the
// names and sizes are compared; it may be null.
Status check_mirrors(const loop::Job& job, const MirrorHolds& holds, bool compares,
                     const mirrors::SnapshotSender* snapshot = nullptr);

}  // namespace es::daemon::container_api
