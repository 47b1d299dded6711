#pragma once
// TreeArchive: a tar archive of a file or directory that a hostile container may change at any
// moment. It never follows a link, and opens only what it knows to be a regular file or a
// directory. It leaves out devices and sockets.

#include <string>
#include <vector>

#include "platform/linux/layers/tar_writer.h"
#include "platform/linux/os/directory.h"

namespace es::layers {

class TreeArchive final : public TarWriter {
 public:
  // `top`: opened with O_PATH. `name`: its name in the archive.
  TreeArchive(os::FileHandle top, std::string name)
      : next_(std::move(top)), next_path_(std::move(name)) {}

  // Errors: kIo; kLimit if directories are nested deeper than os::kMaxDepth.
  Result<std::optional<Member>> next_member() override;

 private:
  Status find_next();
  Result<Member> describe(const os::FileHandle& file);

  struct Level {
    os::DirectoryReader names;
    std::string path;  // ends with a slash
  };
  std::vector<Level> levels_;
  os::FileHandle next_;
  std::string next_path_;
};

}  // namespace es::layers
