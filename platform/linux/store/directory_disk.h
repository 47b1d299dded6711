#pragma once
// DirectoryDisk: a Disk in a directory of the file system. Its errors begin with a cause that an
// operator can fix: "the data disk is full", "the data disk is read-only" or "the data disk fails".
//
// Tasks write to the same file system, and as root, they can take all of it. So a file without
// content, the reserve, holds some space, and gives it up to writes that find no other.

#include <map>
#include <string>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/store/disk.h"

namespace es::store {

class DirectoryDisk final : public Disk {
 public:
  // The directory must exist before the first write. `reserve_path`: on the same file system;
  // empty: there is no reserve.
  explicit DirectoryDisk(std::string path, std::string reserve_path = {})
      : path_(std::move(path)), reserve_path_(std::move(reserve_path)) {}

  Result<uint64_t> size(const std::string& name) override;
  Result<std::string> read(const std::string& name, uint64_t offset, size_t length) override;
  Status truncate(const std::string& name, uint64_t size_bytes) override;
  uint64_t free_bytes() override;
  void refill_reserve() override;
  void drop_cache(const std::string& name) override;
  Status probe() override;
  // Later calls open the files again, so they may have been replaced meanwhile.
  void close_files() { files_.clear(); }

 private:
  struct OpenFile {
    os::FileHandle handle;
    bool is_writable = false;
  };

  Status do_write(const std::string& name, uint64_t offset, std::string_view bytes) override;
  Status do_sync(const std::string& name) override;
  Status do_sync_directory() override;
  Status do_remove(const std::string& name) override;

  std::string path_of(const std::string& name) const { return path_ + "/" + name; }
  Result<int> descriptor(const std::string& name, bool for_writing);
  Status allocate(const std::string& name, uint64_t size_bytes);
  bool release_reserve(size_t wanted_bytes) const;
  Error io_error(const char* action, const std::string& name) const;

  const std::string path_;
  const std::string reserve_path_;
  std::map<std::string, OpenFile> files_;
};

}  // namespace es::store
