#include "platform/linux/layers/chunk_index.h"

#include <algorithm>

#include "core/base/big_endian.h"

namespace es::layers {

ChunkIndex::ChunkIndex(const std::vector<Layer>& layers, std::string packs_dir)
    : packs_dir_(std::move(packs_dir)) {
  entries_.reserve(kMaxChunks);  // never copied; pages that stay unused take no memory
  size_t sorted_count = 0;
  for (uint32_t number = 0; number < layers.size(); ++number) {
    // Versions of a layer have most chunks in common. Sorting after each one would be slow.
    if (entries_.size() - sorted_count > kMaxChunks / 16) {
      remove_duplicates();
      sorted_count = entries_.size();
    }
    auto recipe = Recipe::open(recipes_.emplace_back(layers[number].recipe));
    if (!recipe.ok()) continue;
    (void)recipe->for_each_extent([&](uint32_t extent_number, const Extent& extent) -> Status {
      if (entries_.size() == kMaxChunks) return over_limit("the index is full");
      if (extent.chunk_hash != 0 && !layers[number].damaged_extents.contains(extent_number))
        entries_.push_back({extent.chunk_hash, extent_number, number});
      return {};
    });
  }
  remove_duplicates();
}

void ChunkIndex::remove_duplicates() {
  std::ranges::sort(entries_, {},
                    [](const Entry& one) { return std::tie(one.hash, one.recipe, one.extent); });
  entries_.erase(std::ranges::unique(entries_, {}, &Entry::hash).begin(), entries_.end());
}

const ChunkIndex::Entry* ChunkIndex::find(uint64_t hash) const {
  const auto found = std::ranges::lower_bound(entries_, hash, {}, &Entry::hash);
  return found != entries_.end() && found->hash == hash ? &*found : nullptr;
}

std::string ChunkIndex::hashes() const {
  std::string list;
  list.reserve(entries_.size() * kChunkHashBytes);
  for (const Entry& entry : entries_) append_big_endian(entry.hash, kChunkHashBytes, list);
  return list;
}

std::optional<ChunkReader::Location> ChunkReader::locate(uint64_t hash) {
  constexpr size_t kMaxOpenRecipes = 8;
  const ChunkIndex::Entry* entry = index_.find(hash);
  if (entry == nullptr) return std::nullopt;
  auto open = recipes_.find(entry->recipe);
  if (open == recipes_.end()) {
    auto recipe = Recipe::open(index_.recipes_[entry->recipe]);
    if (!recipe.ok()) return std::nullopt;
    if (recipes_.size() == kMaxOpenRecipes) recipes_.clear();
    open = recipes_.emplace(entry->recipe, std::move(*recipe)).first;
  }
  return Location{&open->second, entry->extent};
}

bool ChunkReader::read(uint64_t hash, char* to, size_t size) {
  const std::optional<Location> location = locate(hash);
  if (!location) return false;
  const Extent extent = location->recipe->extent(location->extent).value_or({});
  const auto has_read = [&](size_t header) {
    const auto bytes = packs_.read(extent, header + size);
    return bytes.ok() && chunk_hash(bytes->substr(header)) == hash &&
           bytes->copy(to, size, header) == size;
  };
  return has_read(0) || has_read(kPycHeaderBytes);
}

}  // namespace es::layers
