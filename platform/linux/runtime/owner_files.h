#pragma once
// OwnerFiles: what a guest shares with the owner of its network, apart from the namespace
// (docs/internals/design/networks.md#guests). They are the very files, so a guest sees how a VPN
// rewrites resolv.conf.

#include <array>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::runtime {

class OwnerFiles {
 public:
  // `namespaces`: the directory /proc/PID/ns of the owner's container. Errors: kIo; kInvalid if the
  // owner has replaced a file with one that it may not share.
  static Result<OwnerFiles> open(const os::FileHandle& namespaces);

  const std::string& hostname() const { return hostname_; }
  // The paths at which the guest must not write.
  const std::vector<std::string>& read_only_paths() const { return read_only_paths_; }
  // Mounts the files over those of the guest's bundle. Call it once. Errors: kIo.
  Status mount_in(const std::string& task_directory) const;

 private:
  static constexpr std::array kPaths{"/etc/hostname", "/etc/hosts", "/etc/resolv.conf"};

  Status enter_and_open(const os::FileHandle& namespaces);
  Result<os::FileHandle> open_shared(int root, const char* path);

  std::string hostname_;
  std::vector<std::string> read_only_paths_;
  std::array<os::FileHandle, kPaths.size()> mounts_;  // detached until mount_in()
};

}  // namespace es::runtime
