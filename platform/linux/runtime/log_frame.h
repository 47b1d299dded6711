#pragma once
// One frame of a task's log: "<seconds, 10 digits>.<nanoseconds, 9> <o|e><F|P> <bytes>\n"
// (docs/internals/formats/shim.md).

#include <cstddef>
#include <optional>
#include <string_view>

#include "platform/linux/runtime/log_reader.h"

namespace es::runtime {

constexpr size_t kFrameHeaderBytes = 24;
// The header, the shim's line buffer (services/daemon/shim/main.cpp), and the newline.
constexpr size_t kMaxFrameBytes = kFrameHeaderBytes + 4096 + 1;

// Returns the frame at the start of `bytes`, and its length including the newline. The reader sets
// the line's offset. Returns nothing if the newline is missing. If the bytes are not a frame,
// `line` is empty, and the reader must skip them.
struct ParsedFrame {
  size_t length = 0;
  std::optional<LogLine> line;
};
std::optional<ParsedFrame> parse_frame(std::string_view bytes);

}  // namespace es::runtime
