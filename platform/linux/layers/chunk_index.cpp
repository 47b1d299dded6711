#include "platform/linux/layers/chunk_index.h"

#include <fcntl.h>

#include <algorithm>

#include "core/base/big_endian.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::layers {

namespace {

// The widths of the members of ChunkIndex::Entry.
constexpr uint64_t kPositionMask = (1 << 30) - 1;
constexpr uint64_t kNumberMask = (1 << 20) - 1;
constexpr size_t kLayerMask = (1 << 14) - 1;

}  // namespace

ChunkIndex::ChunkIndex(std::vector<Layer> layers, const MayContinue& may_continue)
    : layers_(std::move(layers)) {
  static_assert(sizeof(Entry) == 16);
  entries_.reserve(kMaxChunks);  // never copied; pages that stay unused take no memory
  size_t sorted_count = 0;
  for (size_t number = 0; number < std::min(layers_.size(), kLayerMask); ++number) {
    // Versions of a layer have most chunks in common. Sorting after each one would be slow.
    if (entries_.size() - sorted_count > kMaxChunks / 16) {
      remove_duplicates();
      sorted_count = entries_.size();
    }
    const size_t first = entries_.size();
    const std::string cache = layers_[number].tar_split + std::string(kCacheSuffix);
    if (!read_cache(cache) && hash_files(layers_[number], may_continue)) {
      // Without the file, the next index reads the layer again.
      (void)os::write_file_atomically(cache,
                                      {reinterpret_cast<const char*>(entries_.data() + first),
                                       (entries_.size() - first) * sizeof(Entry)},
                                      0600);
    }
    for (size_t i = first; i < entries_.size(); ++i) entries_[i].layer = number & kLayerMask;
  }
  remove_duplicates();
}

bool ChunkIndex::read_cache(const std::string& path) {
  const auto file = os::open_file(path, O_RDONLY);
  if (!file.ok()) return false;
  Entry block[256];
  for (ssize_t got = 0; (got = ::read(file->get(), block, sizeof block)) > 0;) {
    for (size_t i = 0; i < static_cast<size_t>(got) / sizeof(Entry); ++i) {
      if (entries_.size() == kMaxChunks) return true;
      entries_.push_back(block[i]);
    }
  }
  return true;
}

// Returns true if it has reached the end of the layer.
bool ChunkIndex::hash_files(const Layer& layer, const MayContinue& may_continue) {
  auto steps = TarSplitReader::open(layer.directory, layer.tar_split);
  if (!steps.ok()) return false;
  std::string buffer(kFileChunkBytes, '\0');
  for (TarSplitReader::Step step;;) {
    const uint64_t position = steps->position();
    const auto has_step = steps->next(step);
    if (!has_step.ok() || !*has_step) return has_step.ok();
    if (!step.is_file || step.size < kMinFileChunkBytes) continue;
    const os::FileHandle file = steps->open_file(step.text);
    for (uint64_t number = 0; number * kFileChunkBytes < step.size; ++number) {
      if (may_continue && !may_continue()) return false;
      const ssize_t size = ::read(file.get(), buffer.data(), buffer.size());
      if (size < static_cast<ssize_t>(kMinFileChunkBytes)) break;
      if (entries_.size() == kMaxChunks) return false;
      const std::string_view part(buffer.data(), static_cast<size_t>(size));
      entries_.push_back({chunk_hash(part.substr(chunk_header_bytes(part))),
                          position & kPositionMask, number & kNumberMask, 0});
    }
  }
}

void ChunkIndex::remove_duplicates() {
  std::sort(entries_.begin(), entries_.end(), [](const Entry& a, const Entry& b) {
    return a.hash != b.hash ? a.hash < b.hash : a.layer < b.layer;
  });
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

bool ChunkIndex::Reader::read(uint64_t hash, char* to, size_t size) {
  const Entry* entry = index_.find(hash);
  if (entry == nullptr) return false;
  if (!steps_ || layer_ != entry->layer) {
    const Layer& layer = index_.layers_[entry->layer];
    auto steps = TarSplitReader::open(layer.directory, layer.tar_split);
    if (!steps.ok()) return false;
    steps_ = std::move(*steps);
    layer_ = entry->layer;
    file_ = {};
  }
  if (!file_ || position_ != entry->position) {
    TarSplitReader::Step step;
    steps_->seek(entry->position);
    if (!steps_->next(step).value_or(false) || !step.is_file) return false;
    file_ = steps_->open_file(step.text);
    position_ = entry->position;
  }
  const auto offset = static_cast<off_t>(uint64_t{entry->number} * kFileChunkBytes);
  const auto has_read = [&](size_t header) {
    return pread(file_.get(), to, size, offset + static_cast<off_t>(header)) ==
               static_cast<ssize_t>(size) &&
           chunk_hash({to, size}) == hash;
  };
  return has_read(0) || has_read(kPycHeaderBytes);
}

}  // namespace es::layers
