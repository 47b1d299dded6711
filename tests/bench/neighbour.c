// The programs of neighbours.py.
//   neighbour spin COUNT                 keeps so many processors busy, and at least one
//   neighbour heap FILE MIB_PER_S NOISE  takes as many MiB as FILE says; NOISE percent of each page do not compress
//   neighbour ping SOCKET                asks a daemon again and again, and prints each new longest wait in seconds
//   neighbour commit FILE SECONDS        appends and syncs again and again, and prints each wait in seconds
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { kPageBytes = 4096, kMib = 1 << 20 };

static double now_s(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void take_mib(size_t noise_percent) {
  static uint64_t state = 1;
  uint64_t* const words = mmap(NULL, kMib, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  const size_t page_words = kPageBytes / sizeof state;
  for (size_t i = 0; i < kMib / sizeof state; ++i) {
    state = state * 6364136223846793005u + 1442695040888963407u;
    words[i] = i % page_words * 100 < noise_percent * page_words ? state ^ state >> 32 : 1;
  }
}

static int heap(const char* path, int mib_per_s, size_t noise_percent) {
  for (int taken_mib = 0;; usleep(200000)) {
    char text[16] = "";
    const int file = open(path, O_RDONLY);
    const int wanted_mib = read(file, text, sizeof text - 1) > 0 ? atoi(text) : 0;
    close(file);
    for (; taken_mib < wanted_mib; ++taken_mib) {
      take_mib(noise_percent);
      usleep(1000000 / mib_per_s);
    }
  }
}

// Its pages are locked, so that it measures the daemon's stalls and not its own.
static int ping(const char* path) {
  static const char request[] = "GET /_ping HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  strncpy(address.sun_path, path, sizeof address.sun_path - 1);
  mlockall(MCL_CURRENT | MCL_FUTURE);
  for (double longest_s = 0;; usleep(200000)) {
    const double began_s = now_s();
    const int daemon = socket(AF_UNIX, SOCK_STREAM, 0);
    char answer[512];
    if (connect(daemon, (const struct sockaddr*)&address, sizeof address) != 0 ||
        send(daemon, request, sizeof request - 1, MSG_NOSIGNAL) < 0 || read(daemon, answer, sizeof answer) <= 0)
      return dprintf(1, "inf\n") < 0;
    close(daemon);
    if (now_s() - began_s > longest_s) dprintf(1, "%.3f\n", longest_s = now_s() - began_s);
  }
}

static int commit(const char* path, int seconds) {
  static const char page[kPageBytes] = "row";
  const int file = open(path, O_WRONLY | O_CREAT | O_APPEND, 0600);
  for (const double end_s = now_s() + seconds; now_s() < end_s; usleep(200000)) {
    const double began_s = now_s();
    if (write(file, page, sizeof page) < 0 || fdatasync(file) != 0) return 1;
    printf("%.4f\n", now_s() - began_s);
  }
  return 0;
}

int main(int count, char** words) {
  if (count == 5 && strcmp(words[1], "heap") == 0) return heap(words[2], atoi(words[3]), (size_t)atoi(words[4]));
  if (count == 3 && strcmp(words[1], "ping") == 0) return ping(words[2]);
  if (count == 4 && strcmp(words[1], "commit") == 0) return commit(words[2], atoi(words[3]));
  if (count != 3 || strcmp(words[1], "spin") != 0) return 2;
  for (int left = atoi(words[2]); left > 1 && fork() != 0;) --left;
  for (volatile unsigned turns = 0;;) turns = turns + 1;
}
