#pragma once
// Starts a process that keeps running after this one. It gets its own session, default signal
// handling, and only the files that are passed to it.

#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::runtime {

// The first descriptor after standard input, output and error.
constexpr int kFirstPassedFd = 3;

// `files` get the numbers 3, 4, 5…, and -1 skips one; 0, 1 and 2 are /dev/null; all others are
// closed. The environment contains only PATH. Returns the process id, which is also the id of its
// process group. Errors: kIo.
Result<int> spawn_child(const std::string& program, const std::vector<std::string>& arguments,
                        const std::vector<int>& files);

}  // namespace es::runtime
