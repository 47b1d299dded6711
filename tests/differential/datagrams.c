// The UDP server of each drawn service: datagrams PORT DEVICE_ADDRESS DEVICE_PORT. It answers each datagram with
// its size, except "later", and "full", whose answer fills a frame. SIGUSR1 makes it greet the device, and SIGUSR2 send news to whoever has said "later".
#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static int server;
static struct sockaddr_in device, observer;

static void send_text(const char* text, const struct sockaddr_in* to) {
  sendto(server, text, strlen(text), 0, (const struct sockaddr*)to, sizeof *to);
}

static void send_unasked(int number) {
  send_text(number == SIGUSR1 ? "hello" : "news", number == SIGUSR1 ? &device : &observer);
}

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  const struct sockaddr_in own = {AF_INET, htons(atoi(argv[1]))};
  device = (struct sockaddr_in){AF_INET, htons(atoi(argv[3])), {inet_addr(argv[2])}};
  signal(SIGUSR1, send_unasked);
  signal(SIGUSR2, send_unasked);
  server = socket(AF_INET, SOCK_DGRAM, 0);
  if (bind(server, (const struct sockaddr*)&own, sizeof own) != 0) return 1;
  for (;;) {
    char text[2048] = "";
    struct sockaddr_in peer;
    socklen_t peer_size = sizeof peer;
    const long size =
        recvfrom(server, text, sizeof text - 1, 0, (struct sockaddr*)&peer, &peer_size);
    if (size < 0) continue;
    if (strcmp(text, "later") == 0) {
      observer = peer;
      continue;
    }
    if (strcmp(text, "full") == 0)
      memset(text, 'x', 1472);
    else
      snprintf(text, sizeof text, "%ld", size);
    send_text(text, &peer);
  }
}
