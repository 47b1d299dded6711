/* For LD_PRELOAD: counts the calls of malloc, calloc and realloc in the first eight bytes of the
 * file $ALLOCATIONS. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

void* __libc_malloc(size_t size);
void* __libc_calloc(size_t count, size_t size);
void* __libc_realloc(void* old, size_t size);

static uint64_t early; /* until the file is open */
static uint64_t* allocations = &early;

__attribute__((constructor)) static void open_counter(void) {
  const int file = open(getenv("ALLOCATIONS"), O_RDWR);
  allocations = mmap(0, sizeof *allocations, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (allocations == MAP_FAILED) abort();
  close(file);
}

static void* counted(void* memory) {
  __atomic_fetch_add(allocations, 1, __ATOMIC_RELAXED);
  return memory;
}

void* malloc(size_t size) { return counted(__libc_malloc(size)); }
void* calloc(size_t count, size_t size) { return counted(__libc_calloc(count, size)); }
void* realloc(void* old, size_t size) { return counted(__libc_realloc(old, size)); }
