#pragma once
// Snapshot files: snapshot-1 and snapshot-2. The root names the current one. A new snapshot is
// written to the other file and synced together with its directory; then the root's transaction
// names it. After a crash at any point, either the old or the new snapshot is valid.
//
// A file is a sequence of encrypted chunks with kChunkBytes of plain text; the last one is shorter.
// Each chunk is encrypted, and authenticated together with its number and the tag of the previous
// one, and the root contains the last tag. Therefore, a chunk that is missing, swapped, or from
// another snapshot cannot be decrypted.

#include <string>

#include "core/ports/store.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/store/disk.h"
#include "platform/linux/store/root.h"

namespace es::store {

// Part of the format. Bounds the memory for sealing; each chunk costs crypto::kSealOverhead.
constexpr size_t kChunkBytes = 64 * 1024;

std::string snapshot_name(uint64_t slot);

// The snapshot is durable when this returns. Errors: kIo.
Result<SnapshotRef> write_snapshot(Disk& disk, uint64_t slot, const crypto::Aead& aead,
                                   const ports::StoredSnapshot& snapshot);

// Errors: kCorrupt, kIo.
Result<ports::StoredSnapshot> read_snapshot(Disk& disk, const crypto::Aead& aead,
                                            const SnapshotRef& ref);

}  // namespace es::store
