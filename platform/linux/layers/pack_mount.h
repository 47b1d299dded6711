#pragma once
// PackMount: mounts a pack for as long as it takes to put an overlay above it. overlayfs keeps the
// file system alive without that mount, and the kernel frees it and its loop device with the last
// overlay. So nothing counts users, and a daemon that crashes leaves nothing to repair.

#include <string>

#include "core/base/result.h"

namespace es::layers {

class PackMount {
 public:
  // If an overlay already uses the pack at `path`, the new mount shares its file system, and so its
  // memory. Creates the directory `point`, and leaves it. Errors: kNotFound, kIo.
  static Result<PackMount> mount(const std::string& path, std::string point);

  PackMount(PackMount&& other) noexcept : point_(std::exchange(other.point_, {})) {}
  PackMount& operator=(PackMount&&) = delete;
  ~PackMount();

 private:
  explicit PackMount(std::string point) : point_(std::move(point)) {}

  std::string point_;  // empty: moved away
};

// Mounts a test file from memory on the directory `point`, which it creates if necessary. That needs
// loop devices of Linux 5.8, and SquashFS with zstd and extended attributes. Also checks that
// overlayfs can follow stubs. Errors: kUnsupported with what is missing, kIo.
Status try_pack_mount(const std::string& point);

}  // namespace es::layers
