// Makes many commits, faster than a script could.
//
//   commits edgeswarm SOCKET CLIENTS SECONDS   creates and removes services without tasks
//   commits etcd ADDRESS CLIENTS SECONDS       puts and deletes the same JSON, by gRPC
//
// Each client has one connection and one open request. Prints the number of acknowledged commits,
// and the seconds that they took. Any refusal ends the program with status 1.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

enum { kMaxClients = 256, kEtcdPort = 2379 };
// HTTP/2 (RFC 9113 §4.1, §6)
enum { kFrameHeaderBytes = 9 };
enum { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kPing = 6, kGoAway = 7, kWindow = 8 };
enum { kEndStream = 1, kAck = 1, kEndHeaders = 4 };

struct Client {
  int socket;
  unsigned requests;  // an even one creates, an odd one removes
  int has_message;    // gRPC refuses a call without one
  char name[32];
  char spec[256];
  size_t in_bytes;
  unsigned char in[8192];
};

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void require(int condition, const char* what) {
  if (condition) return;
  fprintf(stderr, "commits: %s\n", what);
  exit(1);
}

static void send_all(const struct Client* client, const void* bytes, size_t count) {
  require(write(client->socket, bytes, count) == (ssize_t)count, "cannot send");
}

static void send_to_edgeswarm(struct Client* client) {
  const int creates = client->requests % 2 == 0;
  const char* body = creates ? client->spec : "";
  char out[512];
  const int count = snprintf(out, sizeof out,
                             "%s /services/%s HTTP/1.1\r\nHost: edgeswarm\r\nContent-Type: "
                             "application/json\r\nContent-Length: %zu\r\n\r\n%s",
                             creates ? "POST" : "DELETE", creates ? "create" : client->name,
                             strlen(body), body);
  send_all(client, out, (size_t)count);
}

// Returns 1 if the HTTP response in the client's buffer is complete. Exits unless it is a 2xx.
static int parse_edgeswarm_response(struct Client* client) {
  const char* text = (const char*)client->in;
  const char* body = strstr(text, "\r\n\r\n");
  if (body == NULL) return 0;
  const char* length = strcasestr(text, "Content-Length:");
  if (length != NULL && strlen(body + 4) < (size_t)atoi(length + 15)) return 0;
  require(strncmp(text, "HTTP/1.1 2", 10) == 0, text);
  client->in_bytes = 0;
  return 1;
}

static unsigned char* put_frame(unsigned char* at, int type, int flags, unsigned stream,
                                const void* payload, size_t count) {
  const unsigned char head[] = {0, count >> 8, count & 0xff, type, flags};
  stream = htonl(stream);
  return mempcpy(mempcpy(mempcpy(at, head, sizeof head), &stream, 4), payload, count);
}

// HPACK's literal field and protobuf's bytes have the same form: a byte, a length, the text.
static unsigned char* put_text(unsigned char* at, int first, const char* text) {
  const size_t count = strlen(text);
  *at++ = first;
  if (count >= 128) *at++ = (count & 0x7f) | 0x80;
  *at++ = count >= 128 ? count >> 7 : count;
  return mempcpy(at, text, count);
}

static void send_to_etcd(struct Client* client) {
  const int creates = client->requests % 2 == 0;
  // The numbers are those of HPACK's static table (RFC 7541, appendix A).
  unsigned char fields[128] = {0x80 | 3, 0x80 | 6};  // POST, http
  unsigned char* field =
      put_text(fields + 2, 4, creates ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/DeleteRange");
  field = put_text(field, 1, "etcd");
  *field++ = 15;  // content-type is 15 + 16
  field = put_text(field, 16, "application/grpc");

  unsigned char message[320] = {0};
  unsigned char* end = put_text(message + 5, 1 << 3 | 2, client->name);
  if (creates) end = put_text(end, 2 << 3 | 2, client->spec);
  const unsigned length = htonl((unsigned)(end - message - 5));
  memcpy(message + 1, &length, 4);

  unsigned char out[512];
  const unsigned stream = 2 * client->requests + 1;
  unsigned char* at = put_frame(out, kHeaders, kEndHeaders, stream, fields, field - fields);
  at = put_frame(at, kData, kEndStream, stream, message, end - message);
  send_all(client, out, at - out);
  client->has_message = 0;
}

// Consumes the HTTP/2 frames in the client's buffer. Returns 1 if the gRPC response is complete.
static int parse_etcd_response(struct Client* client) {
  int is_complete = 0;
  for (unsigned char* in = client->in; client->in_bytes >= kFrameHeaderBytes;) {
    const size_t count = (size_t)in[1] << 8 | in[2];
    if (client->in_bytes < kFrameHeaderBytes + count) break;
    const int type = in[3], flags = in[4];
    // A server that has responded may reset the stream without an error (RFC 9113 §8.1).
    require(type != kReset || in[kFrameHeaderBytes + 3] == 0, "etcd has ended a stream");
    require(type != kGoAway, "etcd has ended a connection");
    if ((type == kSettings || type == kPing) && !(flags & kAck)) {
      unsigned char out[32];
      const size_t echoed = type == kPing ? 8 : 0;
      send_all(client, out, put_frame(out, type, kAck, 0, in + kFrameHeaderBytes, echoed) - out);
    }
    if (type == kData) client->has_message = 1;
    if (type == kHeaders && (flags & kEndStream)) is_complete = 1;
    client->in_bytes -= kFrameHeaderBytes + count;
    memmove(in, in + kFrameHeaderBytes + count, client->in_bytes);
  }
  require(!is_complete || client->has_message, "etcd has refused a request");
  return is_complete;
}

static void connect_to_edgeswarm(struct Client* client, const char* path) {
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  snprintf(address.sun_path, sizeof address.sun_path, "%s", path);
  client->socket = socket(AF_UNIX, SOCK_STREAM, 0);
  require(!connect(client->socket, (struct sockaddr*)&address, sizeof address), "cannot connect");
}

static void connect_to_etcd(struct Client* client, const char* ip) {
  struct sockaddr_in address = {AF_INET, htons(kEtcdPort), {inet_addr(ip)}, {0}};
  const int on = 1;
  client->socket = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  require(!connect(client->socket, (struct sockaddr*)&address, sizeof address), "cannot connect");
  unsigned char out[64] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  const unsigned window = htonl(1 << 30);  // for all responses of a run
  unsigned char* at = put_frame(out + strlen((char*)out), kSettings, 0, 0, "", 0);
  send_all(client, out, put_frame(at, kWindow, 0, 0, &window, 4) - out);
}

int main(int argc, char** argv) {
  static struct Client clients[kMaxClients];
  require(argc == 5, "usage: commits edgeswarm|etcd WHERE CLIENTS SECONDS");
  const int is_etcd = strcmp(argv[1], "etcd") == 0;
  void (*send_request)(struct Client*) = is_etcd ? send_to_etcd : send_to_edgeswarm;
  int active = atoi(argv[3]);
  require(active >= 1 && active <= kMaxClients, "there must be 1 to 256 clients");
  const int poller = epoll_create1(0);
  for (struct Client* client = clients; client < clients + active; ++client) {
    snprintf(client->name, sizeof client->name, "bench-%d", (int)(client - clients));
    snprintf(client->spec, sizeof client->spec,
             "{\"Name\":\"bench-%d\",\"Mode\":{\"Replicated\":{\"Replicas\":0}},\"TaskTemplate\":{"
             "\"ContainerSpec\":{\"Image\":\"busybox:latest\",\"Args\":[\"sleep\",\"1d\"]}}}",
             (int)(client - clients));
    (is_etcd ? connect_to_etcd : connect_to_edgeswarm)(client, argv[2]);
    epoll_ctl(poller, EPOLL_CTL_ADD, client->socket, &(struct epoll_event){EPOLLIN, {client}});
  }

  const double began = now(), end = began + atof(argv[4]);
  unsigned long commits = 0;
  for (int i = 0; i < active; ++i) send_request(&clients[i]);
  while (active > 0) {
    struct epoll_event events[kMaxClients];
    const int ready = epoll_wait(poller, events, kMaxClients, 30000);
    require(ready > 0, "no response within 30 s");
    for (int i = 0; i < ready; ++i) {
      struct Client* client = events[i].data.ptr;
      const ssize_t count = read(client->socket, client->in + client->in_bytes,
                                 sizeof client->in - 1 - client->in_bytes);
      require(count > 0, "the server has closed a connection");
      client->in[client->in_bytes += (size_t)count] = 0;
      if (!(is_etcd ? parse_etcd_response : parse_edgeswarm_response)(client)) continue;
      ++commits;
      if (++client->requests % 2 == 0 && now() >= end)
        --active;
      else
        send_request(client);
    }
  }
  printf("%lu %.3f\n", commits, now() - began);
}
