#include "platform/linux/layers/pack_collector.h"

#include <fcntl.h>

#include <algorithm>
#include <cstdlib>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

// A file system without holes, or one that has no room for their records, keeps the bytes.
void punch_hole(int file, uint64_t begin, uint64_t end) {
  constexpr uint64_t kPageBytes = 4 << 10;
  const auto first = static_cast<off_t>((begin + kPageBytes - 1) / kPageBytes * kPageBytes);
  const auto last = static_cast<off_t>(end / kPageBytes * kPageBytes);
  if (first >= last) return;
  // To punch a hole again would write to the journal.
  if (const off_t data = lseek(file, first, SEEK_DATA); data >= 0 && data < last)
    (void)!fallocate(file, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, first, last - first);
}

}  // namespace

PackCollector::PackCollector(std::string packs_dir) : packs_dir_(std::move(packs_dir)) {
  os::DirectoryReader names(packs_dir_);
  while (const dirent* entry = names ? names.next() : nullptr) {
    const auto pack = static_cast<PackId>(std::strtoul(entry->d_name, nullptr, 16));
    if (pack_name(pack) == entry->d_name) orphans_[pack];
  }
}

bool PackCollector::needs_extents(const RecipeSummary& layer) const {
  return std::ranges::any_of(layer.packs,
                             [&](const auto& one) { return orphans_.contains(one.first); });
}

void PackCollector::keep_extent(const Extent& extent) {
  const auto orphan = orphans_.find(extent.pack);
  if (orphan == orphans_.end()) return;
  uint32_t& bytes = orphan->second[extent.position];  // a hole has the position of the next block
  bytes = std::max(bytes, extent.stored_bytes);
}

Result<std::vector<PackId>> PackCollector::collect() {
  std::vector<PackId> removed;
  for (const auto& [pack, blocks] : orphans_) {
    const std::string path = packs_dir_ + "/" + pack_name(pack);
    if (blocks.empty()) {
      if (unlink(path.c_str()) != 0 && errno != ENOENT)
        return os::os_error("cannot remove " + path);
      removed.push_back(pack);
      continue;
    }
    const os::FileHandle file(open(path.c_str(), O_RDWR | O_NOATIME | O_CLOEXEC));
    uint64_t unused_from = kSuperblockBytes;
    for (const auto& [position, bytes] : blocks) {
      punch_hole(file.get(), unused_from, position);
      unused_from = position + bytes;
    }
    punch_hole(file.get(), unused_from, position_of_tables(file.get()));
  }
  return removed;
}

}  // namespace es::layers
