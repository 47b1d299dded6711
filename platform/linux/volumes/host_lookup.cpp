#include "platform/linux/volumes/host_lookup.h"

#include <ares.h>
#include <poll.h>

#include <memory>
#include <optional>

#include "platform/linux/transport/native_address.h"

namespace es::volumes {

namespace {

// Few, because the caller waits for each address in turn.
constexpr size_t kMaxAddressesPerFamily = 2;

struct Lookup {
  std::vector<pollfd> sockets;
  std::optional<int> code;
  std::vector<std::string> addresses;
};

void on_socket(void* lookup, ares_socket_t socket, int reads, int writes) {
  std::vector<pollfd>& sockets = static_cast<Lookup*>(lookup)->sockets;
  std::erase_if(sockets, [&](const pollfd& one) { return one.fd == socket; });
  const auto events = static_cast<short>((reads != 0 ? POLLIN : 0) | (writes != 0 ? POLLOUT : 0));
  if (events != 0) sockets.push_back({socket, events, 0});
}

// Keeps some addresses of each family, because one of the two may not work here.
void on_addrinfo(void* data, int code, int /*timeouts*/, ares_addrinfo* result) {
  Lookup& lookup = *static_cast<Lookup*>(data);
  lookup.code = code;
  if (result == nullptr) return;
  size_t counts[2] = {};
  for (const ares_addrinfo_node* node = result->nodes; node != nullptr; node = node->ai_next) {
    if (counts[node->ai_family == AF_INET6 ? 1 : 0]++ < kMaxAddressesPerFamily)
      lookup.addresses.push_back(transport::from_native(node->ai_addr).ip);
  }
  ares_freeaddrinfo(result);
}

// `sockets` is a copy, because c-ares changes the list.
void process_sockets(ares_channel_t* channel, std::vector<pollfd> sockets) {
  poll(sockets.data(), sockets.size(), 50);
  for (const pollfd& one : sockets) {
    ares_process_fd(channel, (one.revents & ~POLLOUT) != 0 ? one.fd : ARES_SOCKET_BAD,
                    (one.revents & POLLOUT) != 0 ? one.fd : ARES_SOCKET_BAD);
  }
  ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD);  // timeouts
}

}  // namespace

Result<std::vector<std::string>> resolve_host(const std::string& host) {
  if (is_numeric_ip(host)) return std::vector{host};
  Lookup lookup;
  ares_options options{};
  options.tries = 2;
  options.sock_state_cb = on_socket;
  options.sock_state_cb_data = &lookup;
  ares_channel_t* channel = nullptr;
  const int opened = ares_init_options(&channel, &options, ARES_OPT_TRIES | ARES_OPT_SOCK_STATE_CB);
  const std::unique_ptr<ares_channel_t, void (*)(ares_channel_t*)> owner(channel, ares_destroy);
  const ares_addrinfo_hints hints{0, AF_UNSPEC, SOCK_STREAM, 0};
  if (opened == ARES_SUCCESS)
    ares_getaddrinfo(channel, host.c_str(), nullptr, &hints, on_addrinfo, &lookup);
  else
    lookup.code = opened;
  while (!lookup.code) process_sockets(channel, lookup.sockets);
  if (!lookup.addresses.empty()) return std::move(lookup.addresses);
  return unavailable("cannot find the address of " + host + ": " + ares_strerror(*lookup.code));
}

}  // namespace es::volumes
