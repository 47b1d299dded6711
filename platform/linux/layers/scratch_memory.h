#pragma once
// ScratchMemory: holds the tables that grow with the number of a layer's files, so that no image
// decides how much memory the daemon takes (docs/internals/formats/packed-layer.md).
//
// All objects of the process together take kMaxHeapBytes from the heap. Beyond that, they map
// nameless files, whose pages the kernel can reclaim. Nothing is freed before the object ends.

#include <cstddef>
#include <map>
#include <new>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"

namespace es::layers {

// Use an object from one thread at a time.
class ScratchMemory {
 public:
  // This is enough for a layer with 20,000 files.
  static constexpr size_t kMaxHeapBytes = 6 << 20;
  // For one object. This is enough for LayerLimits::max_entries with long names.
  static constexpr size_t kMaxBytes = 512 << 20;

  // `directory`: for the files; empty: the content is known to be small, and stays on the heap.
  explicit ScratchMemory(std::string directory = {}) : directory_(std::move(directory)) {}
  ~ScratchMemory();
  ScratchMemory(const ScratchMemory&) = delete;
  ScratchMemory& operator=(const ScratchMemory&) = delete;

  // Returns memory with the alignment of uint64_t. It never fails, but may spoil status().
  void* allocate(size_t size_bytes);
  std::string_view copy(std::string_view text);
  // A caller must give up soon after an error, because the heap then stands in for the files.
  // Errors: kLimit, kIo.
  const Status& status() const { return status_; }

  // Call this at each access, from any thread. It keeps few pages of the files in the process.
  static void note_access();

 private:
  struct Block {
    std::span<char> bytes;
    bool is_mapped = false;
  };
  Block new_block(size_t min_bytes);

  const std::string directory_;
  std::vector<Block> blocks_;
  std::span<char> free_;  // the rest of the last block
  size_t total_bytes_ = 0;
  Status status_;
};

template <class T>
struct ScratchAllocator {
  using value_type = T;  // NOLINT(readability-identifier-naming): the standard's name

  ScratchAllocator(ScratchMemory& scratch) : memory(&scratch) {}  // NOLINT: containers convert it
  template <class Other>
  ScratchAllocator(const ScratchAllocator<Other>& other) : memory(other.memory) {}  // NOLINT

  // NOLINTNEXTLINE(bugprone-sizeof-expression): a deque also allocates pointers
  T* allocate(size_t count) { return static_cast<T*>(memory->allocate(count * sizeof(T))); }
  void deallocate(T*, size_t) {}
  bool operator==(const ScratchAllocator&) const = default;

  ScratchMemory* memory;
};

template <class T>
using ScratchVector = std::vector<T, ScratchAllocator<T>>;
template <class Key, class Value>
using ScratchMap =
    std::map<Key, Value, std::less<Key>, ScratchAllocator<std::pair<const Key, Value>>>;

// Returns a container that lies in `memory` itself, and is never destroyed. Its destructor would read
// all pages of the files again. Pre: its elements own nothing.
template <class Container>
Container& make_in(ScratchMemory& memory) {
  return *new (memory.allocate(sizeof(Container)))
      Container(typename Container::allocator_type(memory));
}

}  // namespace es::layers
