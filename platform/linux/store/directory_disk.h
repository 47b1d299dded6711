#pragma once
// DirectoryDisk: a Disk in a directory of the file system. Its errors begin with a cause that an
// operator can fix: "the data disk is full", "the data disk is read-only" or "the data disk fails".

#include <map>
#include <string>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/store/disk.h"

namespace es::store {

class DirectoryDisk final : public Disk {
 public:
  // The directory must exist before the first write.
  explicit DirectoryDisk(std::string path) : path_(std::move(path)) {}

  Result<uint64_t> size(const std::string& name) override;
  Result<std::string> read(const std::string& name, uint64_t offset, size_t length) override;
  Status truncate(const std::string& name, uint64_t size_bytes) override;
  uint64_t free_bytes() override;
  void drop_cache(const std::string& name) override;
  Status probe() override;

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
  Error io_error(const char* action, const std::string& name) const;

  const std::string path_;
  std::map<std::string, OpenFile> files_;
};

}  // namespace es::store
