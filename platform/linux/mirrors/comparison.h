#pragma once
// The full comparison: it checks that both the volume and its mirror still have what the index says,
// a part in each pass (docs/internals/design/volumes.md#tracking). It only finds differences.

#include <functional>
#include <string>

#include "platform/linux/mirrors/tree_index.h"
#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/os/cancellation.h"

namespace es::mirrors {

constexpr Duration kComparisonInterval = hours(7 * 24);

// The receiver of a pass, as the sender sees it.
struct ComparedMirror {
  RecordSink send;
  // Returns the first file that has differed since the last call; empty: none.
  std::function<Result<std::string>()> ask;
  // As in TreeDiffer. The next round then compares the file.
  std::function<Status(const std::string& path)> fetch_blocks;
};

// Goes on at the cursor of index.comparison until `deadline`, and clears the cursor at the end. Returns
// a description of a damage on the owner's disk; empty: none. Other findings go to the index.
// After a damage, the pass must not commit. Pre: the mirror has the index's generation.
// Errors: those of `mirror`; kPrecondition if cancelled.
Result<std::string> compare_part(const layers::RootedDir& root, TreeIndex& index,
                                 const ComparedMirror& mirror, Instant deadline,
                                 const os::Cancellation& cancellation);

// Returns true if the mirror has what an untrusted Record::kCompare says.
bool matches(const layers::RootedDir& mirror, const std::string& key, const Record& expected);

// Returns true if a backup will not read this file of a mirror, because its base has it.
using IsSaved = std::function<bool(const std::string& path, const Entry& found)>;

// Returns the first file in which the mirror differs from the index of its owner; empty: none.
Result<std::string> first_difference(const layers::RootedDir& mirror, const TreeIndex& owner,
                                     const IsSaved& is_saved, const os::Cancellation& cancellation);

}  // namespace es::mirrors
