#include "platform/linux/os/process.h"

#include <fcntl.h>
#include <link.h>
#include <malloc.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstdlib>
#include <span>

#include "core/base/text.h"
#include "platform/linux/os/file.h"

namespace es::os {

namespace {

// Other builds run in debuggers, whose breakpoints are in the code.
#ifdef NDEBUG
constexpr bool kIsReleaseBuild = true;
#else
constexpr bool kIsReleaseBuild = false;
#endif

// 3.5 MiB. Must exceed what an idle node needs, or it would unmap and map its code repeatedly.
constexpr uint64_t kMaxResidentCodeBytes = 7 << 19;

// The third number of proc_pid_statm(5).
uint64_t mapped_file_bytes() {
  const std::string text = read_small_file("/proc/self/statm").value_or("");
  const auto pages = split_nonempty(text, ' ');
  return pages.size() < 3 ? 0 : std::strtoull(pages[2].data(), nullptr, 10) * getauxval(AT_PAGESZ);
}

// The kernel maps 64 KiB around each page that a program touches, so after a start, nearly all of
// the file counts as the memory of this process. The pages stay in the kernel's cache, as free
// memory.
void unmap_code() {
  const auto unmap = [](dl_phdr_info* program, size_t, void*) {
    for (const auto& segment : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
      if (segment.p_type != PT_LOAD || (segment.p_flags & PF_W) != 0) continue;
      const uintptr_t start = program->dlpi_addr + segment.p_vaddr;
      const size_t before = start % getauxval(AT_PAGESZ);
      // NOLINTNEXTLINE(performance-no-int-to-ptr): ELF gives addresses as numbers
      void* const first_page = reinterpret_cast<void*>(start - before);
      munlock(first_page, before + segment.p_memsz);  // the kernel unmaps no locked page
      madvise(first_page, before + segment.p_memsz, MADV_DONTNEED);
    }
    return 1;  // stop: the first object is the program itself
  };
  dl_iterate_phdr(unmap, nullptr);
}

}  // namespace

FileHandle open_process(int pid) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_open, pid, 0)));
}

FileHandle copy_descriptor(const FileHandle& process, int number) {
  return FileHandle(static_cast<int>(syscall(SYS_pidfd_getfd, process.get(), number, 0)));
}

std::string program_path() {
  constexpr std::string_view kReplaced = " (deleted)";
  std::string path = link_target(AT_FDCWD, "/proc/self/exe");
  if (path.ends_with(kReplaced)) path.resize(path.size() - kReplaced.size());
  return path;
}

size_t descriptor_limit() { return static_cast<size_t>(sysconf(_SC_OPEN_MAX)); }

void raise_descriptor_limit(size_t wanted) {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = std::clamp<rlim_t>(wanted, limit.rlim_cur, limit.rlim_max);
  setrlimit(RLIMIT_NOFILE, &limit);
}

void map_large_allocations() {
  mallopt(M_MMAP_THRESHOLD,
          320 << 10);  // above the buffers of a connection and the chunks of a stream
  mallopt(M_TRIM_THRESHOLD, 2 << 20);  // or a stream would get new pages for each chunk
  mallopt(M_ARENA_MAX, 1);  // or each thread would keep that much, which malloc_trim() leaves
}

void release_free_memory() {
  malloc_trim(0);
  if (kIsReleaseBuild && mapped_file_bytes() > kMaxResidentCodeBytes) unmap_code();
}

}  // namespace es::os
