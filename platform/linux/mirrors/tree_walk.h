#pragma once
// TreeWalk: lists a tree in the order of its paths, in little memory however large its directories are.
// It is as careful as the functions of tree_reader.h, and blocks.

#include "platform/linux/mirrors/tree_reader.h"

namespace es::mirrors {

struct WalkedFile {
  std::string path;
  struct stat info = {};
};

class TreeWalk {
 public:
  // `root` outlives this object. The walk begins with `top`, and has all that is in it.
  TreeWalk(const layers::RootedDir& root, std::shared_ptr<Spill> spill,
           const std::string& top = {});

  // Returns null at the end; the file is valid until the next call. Files that vanish are left out.
  // Errors: kIo; kLimit; those of the spill.
  Result<const WalkedFile*> next();

 private:
  Status list_directory();

  FileFinder finder_;
  PagedTexts pending_;  // the paths that were listed; those up to file_ are done
  std::string next_key_;
  uint64_t count_ = 0;
  WalkedFile file_;
};

}  // namespace es::mirrors
