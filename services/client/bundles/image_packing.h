#pragma once
// Converts image archives into parts of a bundle, which many bundles can share. Errors of all
// functions: kInvalid, kNotFound, kIo, kLimit; kCorrupt if the archive changes meanwhile.

#include <string>

#include "services/client/bundles/packing.h"

namespace es::client::bundles {

// Where `bundle create --shared` puts images.
struct SharedDirectory {
  std::string path;
  std::string relative_path;  // from the directory of the bundle
  // Signs the cache, because others may be able to write to a directory that is published.
  const crypto::PrivateKey* key = nullptr;

  // Creates the directory. `key` must outlive the result.
  static Result<SharedDirectory> open(const std::string& path, const std::string& bundle_path,
                                      const crypto::PrivateKey& key);
};

// Reads `archive` from its start. `shared` may be null.
Result<Content> pack_archive(const std::string& name, const os::FileHandle& archive,
                             const SharedDirectory* shared);

}  // namespace es::client::bundles
