#pragma once
// open_inside: opens a path as if a certain directory were "/". Neither the path nor any symbolic
// link in it can lead outside: an absolute link starts at that directory, and ".." stays inside it.
// Normally, the kernel resolves the path (openat2(2)). If that is not possible, each part is opened
// separately with O_NOFOLLOW, which is equally safe but slower. This happens before Linux 5.6, and
// if anything was mounted or renamed while the kernel followed a "..".

#include <cstddef>
#include <string>

#include "platform/linux/os/file_handle.h"

namespace es::os {

enum class Links { kFollowed, kRefused };
enum class Resolver { kKernel, kStepByStep };

constexpr size_t kMaxLinks = 40;   // per path, as in the kernel
constexpr size_t kMaxDepth = 256;  // the step-by-step resolver keeps every directory of the path open

// `path` is relative to the directory `root`; an empty path opens `root` itself. `flags`: as for
// open(2), without O_CREAT; O_CLOEXEC is added. Returns an empty handle on failure, and errno says
// why: ELOOP for a refused link or too many links.
FileHandle open_inside(int root, const std::string& path, int flags, Links links,
                       Resolver wish = Resolver::kKernel);

}  // namespace es::os
