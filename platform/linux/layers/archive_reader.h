#pragma once
// Reads an image archive (from `docker save` or in OCI layout; plain, or compressed with gzip or
// zstd) in one pass. Small JSON documents are kept in memory, and layers are packed as they
// arrive; everything is hashed on the way. `docker save` lists the files of an archive only at
// its end. Therefore, the type of a file is detected from its first bytes, and its digest is
// compared when the manifest names it. Blobs are not written to disk.

#include <functional>
#include <map>
#include <string>

#include "core/base/result.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/layers/layer_store.h"

namespace es::layers {

struct ArchiveContents {
  std::map<std::string, std::string> documents;  // path -> JSON text
  std::map<std::string, PackedLayer> layers;     // path -> layer
  std::map<std::string, std::string> links;      // path -> path, both cleaned
  size_t documents_bytes = 0;
};

struct ArchiveLimits {
  LayerLimits layer = {};
  // JSON documents stay in memory until the whole archive is read.
  size_t max_document_bytes = 4 << 20;    // of each one
  size_t max_documents_bytes = 16 << 20;  // of all together
  size_t max_files = 4096;                // documents, layers and links together
};

// Reads the whole archive, and writes its layers as new ones of `store`. Errors: kInvalid, kLimit,
// kIo; those of the archive contain the name of the file.
Result<ArchiveContents> read_archive(ByteSource& archive, const LayerStore& store,
                                     const ArchiveLimits& limits);

// Unpacks nothing, but passes each file of at most `max_bytes` bytes to `take`. Errors: kInvalid,
// kLimit; those of the source.
Status scan_archive(ByteSource& archive, size_t max_bytes,
                    const std::function<void(const std::string& content)>& take);

}  // namespace es::layers
