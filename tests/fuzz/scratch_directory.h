#pragma once
// ScratchDirectory: a directory that is removed with its object; in memory, if /dev/shm exists.

#include <cstdlib>
#include <filesystem>
#include <string>

#include "core/base/assert.h"
#include "platform/linux/os/remove_tree.h"

namespace es::fuzz {

class ScratchDirectory {
 public:
  ScratchDirectory() { ES_ASSERT(mkdtemp(path_.data()) != nullptr); }
  ~ScratchDirectory() { (void)os::remove_tree(path_); }
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  const std::string& path() const { return path_; }

 private:
  std::string path_ =
      std::filesystem::exists("/dev/shm") ? "/dev/shm/es-fuzz-XXXXXX" : "/tmp/es-fuzz-XXXXXX";
};

}  // namespace es::fuzz
