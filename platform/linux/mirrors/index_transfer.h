#pragma once
// The entries of an index as records (docs/internals/formats/volume-pass.md).

#include <functional>

#include "platform/linux/mirrors/record.h"
#include "platform/linux/mirrors/tree_index.h"

namespace es::mirrors {

// Errors: those of `send`.
Status send_entries(const Entries& entries, const RecordSink& send);
// Does not trust the records. Errors: those of `receive`; kCorrupt; kLimit.
Result<Entries> receive_entries(const std::function<Result<Record>()>& receive);

}  // namespace es::mirrors
