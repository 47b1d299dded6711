#pragma once
// UsbStick: a file system on a USB disk that the system does not use. It is mounted in a mount
// namespace that the calling thread gets for itself, so whatever ends the process leaves no mount
// behind. It is read-only except during write(), so the stick can be pulled at any other time.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::client::channel {

class UsbStick {
 public:
  // Returns the sticks that have a regular file of this name at their top, mounted below
  // `run_dir`. The board's LED says that it is busy while they exist. Pre: those of an earlier call are destroyed.
  // Errors: kIo.
  static Result<std::vector<std::unique_ptr<UsbStick>>> find(const std::string& file_name,
                                                             const std::string& run_dir);
  // Returns false if find() would find none, whatever the name.
  static bool may_exist();

  // Returns insertion() for each USB disk and partition, whether it is in use or not.
  static std::set<std::string> insertions();

  UsbStick(const UsbStick&) = delete;
  UsbStick& operator=(const UsbStick&) = delete;
  ~UsbStick();

  std::string path_of(const std::string& file_name) const { return mount_point_ + "/" + file_name; }
  // Returns true for a regular file. To open a pipe or a link of a stranger could block or harm.
  bool has_file(const std::string& file_name) const;
  const std::string& device() const { return device_; }  // "sda1"
  // Changes when the stick is plugged in again.
  const std::string& insertion() const { return insertion_; }

  // Replaces the files, which are given by name, and leaves the file system clean and unmounted. Pre: no file of the stick is
  // open. Errors: kUnavailable if the stick was pulled; kIo.
  Status write(const std::map<std::string, std::string>& files);

 private:
  UsbStick(std::string device, const std::string& directory);

  bool attach(bool is_writable) const;
  void detach() const;

  const std::string device_;
  const std::string mount_point_;
  const std::string insertion_;
  os::FileHandle lock_;
};

}  // namespace es::client::channel
