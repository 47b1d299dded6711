#pragma once
// Writes the file that a user has named for the output of a command.

#include <functional>
#include <string>

#include "core/base/result.h"

namespace es::client {

// Replaces `path`, with mode 0600, by what `write` writes to the descriptor. This is atomic and
// durable: the file may be on a USB stick that is about to be unplugged. Errors: those of `write`;
// kInvalid if `path` is not a regular file; kIo.
Status write_output_file(const std::string& path, const std::function<Status(int file)>& write);

}  // namespace es::client
