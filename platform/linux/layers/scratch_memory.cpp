#include "platform/linux/layers/scratch_memory.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <mutex>

#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

constexpr size_t kMinHeapBlockBytes = 8 << 10;
constexpr size_t kMaxHeapBlockBytes = 256 << 10;
constexpr size_t kMinFileBytes = 1 << 20;
constexpr size_t kMaxFileBlockBytes = 16 << 20;
// A page fault maps up to 64 KiB, so the files have about 4 MiB in the process.
constexpr long kMaxPageFaults = 64;
constexpr unsigned kAccessesPerCheck = 4;

// What all objects share.
struct AllScratch {
  std::atomic<size_t> heap_bytes = 0;
  std::atomic<size_t> file_count = 0;
  std::atomic<unsigned> access_count = 0;
  std::mutex mutex;
  std::map<char*, size_t> files;  // guarded by mutex, like the next one
  long page_faults = 0;           // when the files last left the process
};

AllScratch& all_scratch() {
  static AllScratch all;
  return all;
}

// The space is allocated at once, because a full disk would later end the process with SIGBUS.
Result<std::span<char>> map_new_file(const std::string& directory, size_t size_bytes) {
  std::string path = directory + "/scratch-XXXXXX";
  const os::FileHandle file(mkostemp(path.data(), O_CLOEXEC));
  if (file) unlink(path.c_str());
  const int code = file ? posix_fallocate(file.get(), 0, static_cast<off_t>(size_bytes)) : errno;
  if (code == ENOSPC) return over_limit("the disk is too full for the tables of the layer");
  if (code != 0) return os::os_error("cannot create a file in " + directory, code);
  void* const start = mmap(nullptr, size_bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0);
  if (start == MAP_FAILED) return os::os_error("cannot map a file in " + directory);
  munlock(start, size_bytes);               // The daemon locks all new memory.
  madvise(start, size_bytes, MADV_RANDOM);  // Reading ahead would bring huge pages.
  return std::span(static_cast<char*>(start), size_bytes);
}

}  // namespace

ScratchMemory::~ScratchMemory() {
  AllScratch& all = all_scratch();
  for (const auto& [bytes, is_mapped] : blocks_) {
    if (is_mapped) {
      const std::lock_guard lock(all.mutex);
      all.files.erase(bytes.data());
      --all.file_count;
      munmap(bytes.data(), bytes.size());
    } else {
      all.heap_bytes -= bytes.size();
      delete[] bytes.data();
    }
  }
}

ScratchMemory::Block ScratchMemory::new_block(size_t min_bytes) {
  AllScratch& all = all_scratch();
  const size_t heap_bytes =
      std::max(min_bytes, std::clamp(total_bytes_, kMinHeapBlockBytes, kMaxHeapBlockBytes));
  // Each object gets one small block, so that a tiny layer needs no file beside a large one.
  const bool fits = all.heap_bytes + heap_bytes <= kMaxHeapBytes ||
                    (blocks_.empty() && heap_bytes == kMinHeapBlockBytes);
  if (total_bytes_ > kMaxBytes && status_.ok())
    status_ = over_limit("the tables of the layer take more than " +
                         std::to_string(kMaxBytes >> 20) + " MiB");
  if (!fits && !directory_.empty()) {
    const auto mapped = map_new_file(
        directory_,
        std::max(min_bytes, std::clamp(total_bytes_ / 2, kMinFileBytes, kMaxFileBlockBytes)));
    if (mapped.ok()) {
      const std::lock_guard lock(all.mutex);
      all.files.emplace(mapped->data(), mapped->size());
      ++all.file_count;
      return {*mapped, true};
    }
    if (status_.ok()) status_ = mapped.error();
  }
  all.heap_bytes += heap_bytes;
  return {{new char[heap_bytes], heap_bytes}, false};
}

void* ScratchMemory::allocate(size_t size_bytes) {
  size_bytes += -size_bytes % alignof(uint64_t);
  if (size_bytes > free_.size()) {
    free_ = blocks_.emplace_back(new_block(size_bytes)).bytes;
    total_bytes_ += free_.size();
  }
  return std::exchange(free_, free_.subspan(size_bytes)).data();
}

std::string_view ScratchMemory::copy(std::string_view text) {
  note_access();
  if (text.empty()) return {};
  char* const start = static_cast<char*>(allocate(text.size()));
  return {start, text.copy(start, text.size())};
}

// The pages stay in the kernel's cache, so that their next use costs only a minor fault.
void ScratchMemory::note_access() {
  AllScratch& all = all_scratch();
  if (all.file_count == 0 || ++all.access_count % kAccessesPerCheck != 0) return;
  rusage usage{};
  getrusage(RUSAGE_SELF, &usage);
  const long page_faults = usage.ru_minflt + usage.ru_majflt;
  const std::lock_guard lock(all.mutex);
  if (page_faults - all.page_faults < kMaxPageFaults) return;
  all.page_faults = page_faults;
  for (const auto& [start, size_bytes] : all.files) madvise(start, size_bytes, MADV_DONTNEED);
}

}  // namespace es::layers
