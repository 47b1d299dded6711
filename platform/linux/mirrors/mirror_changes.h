#pragma once
// What turns mirrors into volumes, and volumes into mirrors. These functions block, and only the
// thread that may use the store calls them.

#include "core/ports/mirrors.h"
#include "platform/linux/mirrors/mirror_directory.h"
#include "platform/linux/volumes/volume_store.h"

namespace es::mirrors {

// Returns the volume as the origin of a copy, without its node. Errors: kNotFound; kUnsupported if it
// is not a plain directory; kIo.
Result<Origin> find_origin(const volumes::VolumeStore& store, const std::string& name);

// Records that the volume was given up for `move`, when the mirror was as old as `copied_at` says.
// Errors: kIo.
Status hand_over(const volumes::VolumeStore& store, const std::string& name, VolumeMoveId move,
                 const CopyTime& copied_at);

// For all kinds but kRemove and kVerify. Pre: MirrorGroup::recover() has succeeded. Errors: kNotFound,
// kConflict, kLimit, kIo.
Status apply_change(const volumes::VolumeStore& store, const MirrorDirectory& mirror,
                    const ports::MirrorChange& change);

}  // namespace es::mirrors
