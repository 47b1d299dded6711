#pragma once
// Finds the changes of a volume that no task has made, before they reach its mirror
// (docs/internals/design/volumes.md#damage). All functions block.

#include <map>
#include <string>

#include "platform/linux/mirrors/record.h"
#include "platform/linux/mirrors/tree_scan.h"

namespace es::mirrors {

// The directories of a volume before any task of this daemon could change them. `size` counts the
// entries in each.
struct BootDirectories {
  Entries entries;
};

// Returns null if the tree cannot be read, or has so many files that tasks would wait too long.
std::shared_ptr<const BootDirectories> scan_directories(const std::string& data_path,
                                                        const os::Cancellation& cancellation);

// For the sender. Describes the files that have vanished from directories at rest; empty: none has.
// One that the mirror lacks in such a directory is noted in the index. `at_boot` may be null.
std::string find_lost_files(const layers::RootedDir& root, TreeIndex& index, const Scan& scan,
                            const BootDirectories* at_boot);

// For the sender, if the directory of a volume is not the one that was mirrored. Returns true if it
// is a copy of that. `is_on_new_disk`: the directory of all volumes is new, too. `at_boot` may be null.
bool is_copy_of_mirrored(const TreeIndex& mirrored, const Scan& scan,
                         const BootDirectories* at_boot, bool is_on_new_disk);

// Returns Stamp::settled_before for the mirrors with these files.
WallTime settled_time_of(const std::vector<const IndexedFiles*>& group);

// Returns a kConflict whose message follows "the owner's disk". See MirrorDamage::is_proven.
inline Error damage_error(std::string description, bool is_proven) {
  return {Errc::kConflict, std::move(description),
          is_proven ? Reason::kProvenDamage : Reason::kNone};
}

// For the receiver of one pass. A power cut can keep a write and lose its time, so other content in
// a file at rest is no proof of a damage. But a file that has only turned blank is.
class UnexplainedChanges {
 public:
  // `root` outlives this object. What the changes destroy is kept in `directory`, whose earlier
  // content gets the suffix ".1".
  UnexplainedChanges(const layers::RootedDir& root, std::string directory)
      : root_(root), directory_(std::move(directory)) {}

  // Pre: the change is unpacked, and the mirror is as before the pass. Errors: kIo.
  Status examine(const Record& change, const os::Cancellation& cancellation);
  // Call this after each round. Errors: damage_error(); kIo.
  Status finish_round();

 private:
  struct Evidence {
    bool has_blanked = false;
    bool has_new_data = false;
  };

  Status examine_range(const Record& change, int file, uint64_t offset, std::string_view now);
  // Returns where to keep so many bytes; empty if the bound is reached.
  Result<std::string> reserve(std::string name, uint64_t bytes, uint64_t& total_bytes);

  const layers::RootedDir& root_;
  const std::string directory_;
  std::map<std::string, Evidence> files_;
  uint64_t overwritten_bytes_ = 0;
  uint64_t removed_bytes_ = 0;
  bool is_dirty_ = false;
};

}  // namespace es::mirrors
