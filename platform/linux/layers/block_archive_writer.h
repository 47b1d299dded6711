#pragma once
// Converts an image archive into a block archive (block_archive.h).

#include <functional>
#include <string_view>

#include "platform/linux/layers/block.h"
#include "platform/linux/layers/byte_source.h"

namespace es::layers {

// Reads `archive` to its end, passes the result to `write`, and returns its root block. The same
// archive gives the same bytes. Errors: kInvalid, kLimit; those of `archive` and `write`.
Result<Block> write_block_archive(ByteSource& archive,
                                  const std::function<Status(std::string_view)>& write);

}  // namespace es::layers
