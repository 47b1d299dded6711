#include "platform/linux/layers/block.h"

#include <algorithm>

#include "core/base/big_endian.h"

namespace es::layers {

namespace {

// The headers and packets of one more request cost about this much.
constexpr uint64_t kRequestCostBytes = 2 << 10;
// They take 20 s at 150 ms a round trip, with a connection for each. Beyond this number, time is
// bought with bytes, but with at most half of those that are needed: the link may be metered.
constexpr size_t kWantedRequestCount = 64;

}  // namespace

std::string Block::reference() const {
  std::string bytes;
  append_big_endian(offset, 6, bytes);
  append_big_endian(size_bytes, 4, bytes);
  bytes += crypto::view(digest);
  return bytes;
}

Result<Block> Block::take(std::string_view& bytes) {
  if (bytes.size() < kBlockReferenceBytes) return invalid("a reference to a block is incomplete");
  const Block block{read_big_endian(bytes.substr(0, 6)),
                    static_cast<uint32_t>(read_big_endian(bytes.substr(6, 4))),
                    *crypto::digest_from(bytes.substr(10, 32))};
  if (block.size_bytes == 0 || block.size_bytes > kMaxBlockBytes)
    return invalid("a block has an invalid size");
  bytes.remove_prefix(kBlockReferenceBytes);
  return block;
}

std::vector<std::span<const Block>> coalesce(std::span<const Block> blocks) {
  std::vector<std::pair<uint64_t, size_t>> gaps;  // its size, and the block after it
  uint64_t spare_bytes = 0;
  for (size_t i = 0; i < blocks.size(); ++i) {
    spare_bytes += blocks[i].size_bytes / 2;
    const uint64_t gap = i == 0 ? 0 : blocks[i].offset - blocks[i - 1].end();
    if (gap > kRequestCostBytes) gaps.emplace_back(gap, i);
  }
  std::ranges::sort(gaps, std::greater());
  for (; gaps.size() >= kWantedRequestCount && gaps.back().first <= spare_bytes; gaps.pop_back())
    spare_bytes -= gaps.back().first;
  std::vector<bool> begins_run(blocks.size());
  for (const auto& [gap, next] : gaps) begins_run[next] = true;
  std::vector<std::span<const Block>> runs;
  for (size_t first = 0, next = 1; next <= blocks.size(); ++next) {
    if (next < blocks.size() && !begins_run[next]) continue;
    runs.push_back(blocks.subspan(first, next - first));
    first = next;
  }
  return runs;
}

}  // namespace es::layers
