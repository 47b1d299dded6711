// Makes many connections and name lookups, faster than a script could.
//
//   connections serve PORT                  accepts connections and closes them
//   connections open ADDRESS PORT SECONDS [PER_SECOND]
//                                           opens one connection after the other, as fast as it can or
//                                           as often as it says; prints how many it could open, how
//                                           many failed, and how many were opened in a second
//   connections echo PORT                   returns what clients send
//   connections hold ADDRESS PORT COUNT     opens COUNT connections to an echo server, and prints
//                                           "open"; after each line of its input, it uses all of
//                                           them, and prints how many work
//   connections query ADDRESS NAME SECONDS  prints how many responses a name server gave a second,
//                                           and the 99th percentile of their latency, in µs
#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum { kMaxSamples = 4000000 };
static float times_us[kMaxSamples];

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static struct sockaddr_in address_of(const char* ip, int port) {
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((unsigned short)port)};
  if (inet_pton(AF_INET, ip, &address.sin_addr) != 1) exit(2);
  return address;
}

static int listen_at(int port) {
  struct sockaddr_in address = address_of("0.0.0.0", port);
  const int on = 1;
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (bind(listener, (struct sockaddr*)&address, sizeof address) || listen(listener, 4096)) exit(1);
  return listener;
}

static void serve(int port) {
  const int listener = listen_at(port);
  for (;;) close(accept(listener, NULL, NULL));
}

static void watch(int poll, int file) {
  struct epoll_event event = {.events = EPOLLIN, .data.fd = file};
  epoll_ctl(poll, EPOLL_CTL_ADD, file, &event);
}

static void echo(int port) {
  const int listener = listen_at(port), poll = epoll_create1(0);
  struct epoll_event event;
  char byte;
  watch(poll, listener);
  for (;;) {
    if (epoll_wait(poll, &event, 1, -1) != 1) continue;
    if (event.data.fd == listener)
      watch(poll, accept(listener, NULL, NULL));
    else if (recv(event.data.fd, &byte, 1, 0) != 1 || send(event.data.fd, &byte, 1, 0) != 1)
      close(event.data.fd);
  }
}

static void hold(const char* ip, int port, int count) {
  const struct sockaddr_in address = address_of(ip, port);
  const struct timeval timeout = {5, 0};
  int* const clients = calloc((size_t)count, sizeof *clients);
  for (int i = 0; i < count; ++i) {
    clients[i] = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(clients[i], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    if (connect(clients[i], (const struct sockaddr*)&address, sizeof address)) exit(1);
  }
  puts("open");
  for (char line[100]; fflush(stdout), fgets(line, sizeof line, stdin);) {
    int working = 0;
    char byte = 'x';
    for (int i = 0; i < count; ++i)
      working += send(clients[i], &byte, 1, MSG_NOSIGNAL) == 1 && recv(clients[i], &byte, 1, 0) == 1;
    printf("%d\n", working);
  }
}

// The client resets each connection, because closed ones would occupy its ports for a minute.
static void open_connections(const char* ip, int port, double seconds, int per_second) {
  const struct sockaddr_in address = address_of(ip, port);
  const struct linger reset = {1, 0};
  const double start = now();
  long count = 0, failed = 0;
  // With a rate, a busy machine takes longer, but opens as many.
  while (per_second != 0 ? count + failed < seconds * per_second : now() < start + seconds) {
    const int client = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    if (connect(client, (const struct sockaddr*)&address, sizeof address)) {
      if (++failed == 1) perror("connect");
    } else {
      ++count;
    }
    close(client);
    if (per_second != 0) usleep(1000000u / (unsigned)per_second);
  }
  printf("%ld %ld %.0f\n", count, failed, (double)count / (now() - start));
}

static int compare(const void* a, const void* b) {
  return (*(const float*)a > *(const float*)b) - (*(const float*)a < *(const float*)b);
}

static void query_dns(const char* ip, const char* name, double seconds) {
  unsigned char query[512] = {1, 2, 1, 0, 0, 1}, response[512];
  size_t size = 12;
  const size_t length = strlen(name);
  query[size++] = (unsigned char)length;
  memcpy(query + size, name, length);
  size += length + 1;
  query[size + 1] = query[size + 3] = 1;  // QTYPE A, QCLASS IN
  size += 4;
  const struct sockaddr_in server = address_of(ip, 53);
  const int client = socket(AF_INET, SOCK_DGRAM, 0);
  const struct timeval timeout = {2, 0};
  setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
  if (connect(client, (const struct sockaddr*)&server, sizeof server)) exit(1);
  const double start = now();
  long count = 0;
  while (now() < start + seconds && count < kMaxSamples) {
    const double sent = now();
    if (send(client, query, size, 0) < 0) exit(1);
    if (recv(client, response, sizeof response, 0) < 12) exit(1);
    times_us[count++] = (float)((now() - sent) * 1e6);
  }
  qsort(times_us, (size_t)count, sizeof *times_us, compare);
  printf("%.0f %.0f\n", (double)count / (now() - start), (double)times_us[count * 99 / 100]);
}

int main(int count, char** argv) {
  const struct rlimit files = {100000, 100000};
  setrlimit(RLIMIT_NOFILE, &files);
  if (count == 3 && !strcmp(argv[1], "serve")) serve(atoi(argv[2]));
  if (count == 3 && !strcmp(argv[1], "echo")) echo(atoi(argv[2]));
  if (count < 5) return 2;
  if (!strcmp(argv[1], "open"))
    open_connections(argv[2], atoi(argv[3]), atof(argv[4]), count == 6 ? atoi(argv[5]) : 0);
  if (!strcmp(argv[1], "hold")) hold(argv[2], atoi(argv[3]), atoi(argv[4]));
  if (!strcmp(argv[1], "query")) query_dns(argv[2], argv[3], atof(argv[4]));
  return 0;
}
