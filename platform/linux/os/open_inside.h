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

// Symbolic links per path: MAXSYMLINKS of the kernel, see path_resolution(7).
constexpr size_t kMaxLinks = 40;
// Directories per path for Resolver::kStepByStep, which keeps each of them open. Must stay well
// below the usual limit of 1,024 descriptors.
constexpr size_t kMaxDepth = 256;

// `path` is relative to the directory `root`; an empty path opens `root` itself. `flags`: as for
// open(2), without O_CREAT; O_CLOEXEC is added. Returns an empty handle on failure, and errno says
// why: ELOOP for a refused link or too many links, ENAMETOOLONG beyond kMaxDepth.
FileHandle open_inside(int root, const std::string& path, int flags, Links links,
                       Resolver preferred = Resolver::kKernel);

}  // namespace es::os
