// Programs that use the memory of a small board. Each runs until it is killed.
//   memory_load server MIB   fills a heap, and answers each line at port 80 from it and from a file
//   memory_load idle MIB N   fills a heap that shrinks to a quarter, except for its first N MiB;
//                            then prints "full", and sleeps
//   memory_load KIND         takes more and more memory: heap, processes, files or kernel; or a
//                            heap that shrinks to 60 % (mixed), or not at all (noise)
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

enum { kPage = 4096, kMib = 1 << 20, kFileBytes = 20 * kMib };

static char* fill(size_t bytes) {
  char* const memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  for (size_t at = 0; at < bytes; at += kPage) memory[at] = 1;
  return memory;
}

// Takes one MiB. This share of each page is random (xorshift64), so zram cannot compress it.
static void fill_with_noise(size_t percent) {
  static uint64_t state = 1;
  char* const memory = fill(kMib);
  for (size_t at = 0; at < kMib; at += kPage) {
    uint64_t* const words = (uint64_t*)(memory + at);
    for (size_t i = 0; i < kPage / sizeof state * percent / 100; ++i) {
      state ^= state << 13;
      state ^= state >> 7;
      state ^= state << 17;
      words[i] = state;
    }
  }
}

static int idle(int mib, int noise_mib) {
  for (int i = 0; i < mib; ++i) fill_with_noise(i < noise_mib ? 100 : 25);
  puts("full");
  fflush(stdout);
  return pause();
}

static void fill_socket(const char* block) {
  struct rlimit limit;
  getrlimit(RLIMIT_NOFILE, &limit);
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM, 0, ends) != 0) return;
  for (int i = 0; i < 2; ++i) send(ends[i], block, kMib, MSG_DONTWAIT);
}

static int serve(size_t heap_bytes) {
  const char* const heap = fill(heap_bytes);
  const int table = open("/table", O_RDWR | O_CREAT, 0600);
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  const struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(80)};
  if (write(table, heap, kFileBytes) != kFileBytes || fsync(table) != 0 ||
      bind(listener, (const struct sockaddr*)&address, sizeof address) != 0 || listen(listener, 16) != 0)
    return 1;
  for (;;) {
    const int client = accept(listener, NULL, NULL);
    char byte = 0;
    int is_well = heap[(size_t)random() % heap_bytes / kPage * kPage] == 1;
    for (int i = 0; i < 16; ++i) is_well &= pread(table, &byte, 1, random() % kFileBytes) == 1;
    send(client, is_well ? "ok" : "no", 2, MSG_NOSIGNAL);
    close(client);
  }
}

int main(int count, char** words) {
  if (count == 4 && strcmp(words[1], "idle") == 0) return idle(atoi(words[2]), atoi(words[3]));
  if (count == 3) return serve((size_t)atoi(words[2]) * kMib);
  static char block[kMib];
  for (long number = 0;; ++number) {
    char path[32];
    snprintf(path, sizeof path, "/scratch/%ld", number);
    if (strcmp(words[1], "heap") == 0) {
      fill(kMib);
    } else if (strcmp(words[1], "mixed") == 0) {
      fill_with_noise(60);
    } else if (strcmp(words[1], "noise") == 0) {
      fill_with_noise(100);
    } else if (strcmp(words[1], "processes") == 0) {
      if (fork() == 0 && fill(2 * kMib)) pause();
      usleep(20000);
    } else {
      // An empty file in a tmpfs takes only the kernel's memory. A tmpfs has one inode for two
      // pages of the board, which is too few to fill it, so unread socket buffers take the rest.
      const int file = open(path, O_WRONLY | O_CREAT, 0600);
      if (file < 0) fill_socket(block);
      if (strcmp(words[1], "files") == 0 && write(file, block, sizeof block) < 0) sleep(1);
      close(file);
    }
  }
}
