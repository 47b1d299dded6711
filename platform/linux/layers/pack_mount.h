#pragma once
// PackMount: mounts a pack for as long as it takes to put an overlay above it. overlayfs keeps the
// file system alive without that mount, and the kernel frees it and its loop device with the last
// overlay. So nothing counts users, and a daemon that crashes leaves nothing to repair.

#include <cstddef>
#include <functional>
#include <string>

#include "core/base/result.h"

namespace es::layers {

class PackMount {
 public:
  // If an overlay already uses the pack at `path`, the new mount shares its file system, and so its
  // memory. Otherwise, `is_direct` decides whether it bypasses the cache of the pack's file. Creates the
  // directory `point`, and leaves it. Errors: kNotFound, kIo.
  static Result<PackMount> mount(const std::string& path, std::string point,
                                 const std::function<bool()>& is_direct);

  PackMount(PackMount&& other) noexcept : point_(std::exchange(other.point_, {})) {}
  PackMount& operator=(PackMount&&) = delete;
  ~PackMount();

 private:
  explicit PackMount(std::string point) : point_(std::move(point)) {}

  std::string point_;  // empty: moved away
};

// Returns how many packs this board should have mounted at a time: those that take a 32nd of its memory.
size_t affordable_pack_mounts();

// Mounts a test file from memory on the directory `point`, which it creates if necessary. That needs
// loop devices of Linux 5.8, and SquashFS with zstd and extended attributes. Also checks that
// overlayfs can follow stubs. Errors: kUnsupported with what is missing, kIo.
Status try_pack_mount(const std::string& point);

}  // namespace es::layers
