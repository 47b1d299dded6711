#pragma once
// TreeWriter: applies changes to a tree that nothing else uses. No change can reach outside it.

#include <string>

#include "platform/linux/mirrors/tree_reader.h"
#include "platform/linux/os/write_pacer.h"

namespace es::mirrors {

class TreeWriter {
 public:
  // `root` outlives this object.
  explicit TreeWriter(const layers::RootedDir& root) : root_(root) {}

  // Blocks. Pre: unpack_change() accepts the change. Errors: kInvalid if it does not fit the tree;
  // kIo.
  Status apply(const Record& change);
  // The first extended attribute that the file system has refused. apply() goes on without it, so
  // that a journal never stays half applied for this reason.
  const Status& refused_attribute() const { return refused_attribute_; }

 private:
  Status rename(const Record& change);
  Status create(const Record& change);
  Status change_content(const Record& change);
  Status set_attributes(const Record& change);

  const layers::RootedDir& root_;
  FileFinder finder_{root_};
  std::string file_path_;
  os::FileHandle file_;
  os::WritePacer pacer_;
  Status refused_attribute_;
};

// Keeps copies from filling a disk: they stop before its room is critical.
class SpaceBudget {
 public:
  // `directory`: an open one on the disk, which outlives this object.
  explicit SpaceBudget(int directory) : directory_(directory) {}

  // At least what a change takes on the disk.
  struct Need {
    uint64_t bytes = 0;
    uint64_t files = 0;
  };
  // Pre: it gets the changes in their order.
  Need need_of(const Record& change);
  // Call it before writing so much. Errors: kLimit, kIo.
  Status take(Need need);

 private:
  const int directory_;
  Need granted_;              // by the last look at the disk
  std::string renamed_into_;  // the directory of the last rename, with a slash
};

}  // namespace es::mirrors
