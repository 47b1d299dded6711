#pragma once
// The entries of an index as records (docs/internals/formats/volume-pass.md).

#include <functional>

#include "platform/linux/mirrors/record.h"
#include "platform/linux/mirrors/tree_index.h"

namespace es::mirrors {

using RecordSource = std::function<Result<Record>()>;

// `has_identities`: with the inodes, and the ctimes that are trusted. Errors: those of `send` and the spill.
Status send_entries(const TreeIndex& index, const RecordSink& send, bool has_identities = false);

// The two functions do not trust the records. Errors: those of `receive` and the spill; kCorrupt.

// Adds the entries to an empty index. Their inodes are kept only with a `device`, which they then get.
Status receive_entries(const RecordSource& receive, TreeIndex& index,
                       std::optional<uint64_t> device = {});
// For a file with Entry::is_assumed: takes its size and its blocks from an index that has at most this file.
Status receive_blocks(const RecordSource& receive, const std::string& path, TreeIndex& index);

}  // namespace es::mirrors
