#pragma once
// What the two source files of VolumeStore share about the directory of one volume, whose layout is in volume_store.h.

#include <fcntl.h>

#include <string>

#include "core/base/result.h"
#include "core/model/volume.h"
#include "core/model/volume_copy.h"
#include "core/wire/codec.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::volumes {

constexpr const char* kConflictFile = "/conflict";

inline Result<os::FileHandle> open_directory(const std::string& path) {
  return os::open_file(path, O_RDONLY | O_DIRECTORY);
}

inline bool holds_volume(const std::string& directory) {
  return os::exists(directory + "/volume") || os::exists(directory + "/_data");
}

inline bool is_old_copy_of(const Volume& volume, const std::string& name) {
  return volume.set_aside && volume.set_aside->original_name == name;
}

inline Status save_volume(const std::string& directory, const Volume& volume) {
  return os::write_file_atomically(directory + "/volume", wire::encode(volume), 0600);
}

inline bool ends_with_its_task(const Volume& volume) {
  return volume.labels.contains(kAnonymousLabel) && !owner_of_kept_volume(volume.name);
}

// Only a volume that outlives its task can meet another copy of its data.
inline CopyRecord opened_record(const Volume& volume, const CopyUser& user) {
  if (ends_with_its_task(volume)) return volume.record;
  return opened_by(volume.record, user, crypto::OsRandom().next());
}

}  // namespace es::volumes
