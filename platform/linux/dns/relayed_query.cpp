#include "platform/linux/dns/relayed_query.h"

#include <net/if.h>

#include <algorithm>

#include "core/base/text.h"
#include "core/dns/resolver_config.h"
#include "core/model/ipv4.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/dns/name_server.h"
#include "platform/linux/dns/stream_frame.h"
#include "platform/linux/loop/stream.h"
#include "platform/linux/transport/interfaces.h"
#include "platform/linux/transport/native_address.h"

namespace es::dns {

namespace {

constexpr uint16_t kDnsPort = 53;
constexpr size_t kIdSize = 2;

constexpr uint16_t kMulticastPort = 5353;
constexpr uint32_t kMulticastGroup = 0xe00000fb;  // 224.0.0.251
// Multicast on Wi-Fi is often lost, and a device that saves power answers late.
constexpr int kLanAttempts = 3;
constexpr Duration kLanTimeout = milliseconds(400);

std::optional<Query> query_for_lan(std::string_view message) {
  const auto parsed = parse_query(message);
  const Query* const query = std::get_if<Query>(&parsed);
  if (query == nullptr || (query->type != kTypeA && query->type != kTypeAaaa) ||
      !is_multicast_name(query->name))
    return std::nullopt;
  return *query;
}

std::vector<sockaddr_storage> name_servers(std::string_view text, bool is_in_task) {
  std::vector<sockaddr_storage> servers;
  for (const std::string& server : name_servers_in(text)) {
    // A service may name our own address with --dns. The query would loop.
    if (is_in_task && server == kServerAddress) continue;
    const auto [ip, zone] = cut_at(server, '%');
    const auto address = transport::to_native({std::string(ip), kDnsPort});
    if (!address.ok()) continue;
    servers.push_back(*address);
    if (address->ss_family == AF_INET6 && !zone.empty())
      reinterpret_cast<sockaddr_in6*>(&servers.back())->sin6_scope_id =
          whole_number<uint32_t>(zone).value_or(if_nametoindex(std::string(zone).c_str()));
  }
  return servers;
}

}  // namespace

RelayedQuery::RelayedQuery(loop::Loop& loop, Upstream upstream, std::string message,
                           Transport transport, OnResponse done)
    : loop_(loop),
      servers_(name_servers(upstream.servers, upstream.open_socket != nullptr)),
      timeout_for_all_(upstream.timeout),
      open_socket_(std::move(upstream.open_socket)),
      message_(std::move(message)),
      id_(message_.substr(0, kIdSize)),
      transport_(transport),
      done_(std::move(done)),
      lan_query_(upstream.has_lan ? query_for_lan(message_) : std::nullopt),
      timeout_(loop, [this] { lan_query_ ? ask_lan() : try_next_server(); }) {
  timeout_.after({});
}

void RelayedQuery::ask_lan() {
  // Tasks do not reach link-local IPv6 addresses. musl would take an NXDOMAIN of the upstream servers
  // for the whole name.
  if (lan_query_->type == kTypeAaaa)
    return finish(make_response(message_, *lan_query_, {}, kMaxPlainUdpBytes));
  const std::vector<transport::Interface> lans = transport::lan_interfaces();
  if (lans.empty() || lan_attempts_++ == kLanAttempts ||
      (lan_attempts_ == 1 && !open_datagram_socket(os::FileHandle(::socket(
                                 AF_INET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0))))) {
    lan_query_.reset();
    udp_.reset();
    return try_next_server();
  }
  if (lan_attempts_ == 1) message_.replace(0, kIdSize, crypto::random_bytes(kIdSize));
  std::string query = message_.substr(0, lan_query_->question_end);
  query[2] = query[3] = query[10] = query[11] = 0;  // no flags, and no EDNS
  const uv_buf_t buffer = uv_buf_init(query.data(), static_cast<unsigned>(query.size()));
  const sockaddr_in group{AF_INET, htons(kMulticastPort), {htonl(kMulticastGroup)}, {}};
  uv_udp_set_multicast_ttl(udp_.get(), 255);
  for (const transport::Interface& lan : lans) {
    if (uv_udp_set_multicast_interface(udp_.get(), ipv4_text(ntohl(lan.address.s_addr)).c_str()) ==
        0)
      uv_udp_try_send(udp_.get(), &buffer, 1, reinterpret_cast<const sockaddr*>(&group));
  }
  timeout_.after(kLanTimeout);
}

// Each server gets the query from a new port, and with a new ID, which a forger would have to guess
// (RFC 5452 §9.2). On a full link, all servers are late, so the earlier ones may still answer.
void RelayedQuery::try_next_server() {
  if (udp_.get() != nullptr) earlier_.push_back(std::exchange(udp_, {}));
  tcp_.reset();
  received_.clear();
  if (deadline_ == kNever) {
    deadline_ = loop_.now() + timeout_for_all_;
    message_.replace(0, kIdSize, crypto::random_bytes(kIdSize));
  }
  while (next_ < servers_.size()) {
    const Duration left = deadline_ - loop_.now();
    const auto server_count = static_cast<int64_t>(servers_.size() - next_);
    const sockaddr_storage& server = servers_[next_++];
    const bool is_sent = transport_ == Transport::kUdp
                             ? send_datagram(reinterpret_cast<const sockaddr*>(&server))
                             : connect_stream(server);
    if (is_sent) return timeout_.after(left / server_count);
    udp_.reset();
  }
  if (!earlier_.empty() && loop_.now() < deadline_) return timeout_.at(deadline_);
  finish(failure_);
}

// `socket` is null for a stream.
void RelayedQuery::give_up_on(const uv_udp_t* socket) {
  const bool is_earlier =
      earlier_.remove_if([&](const auto& one) { return one.get() == socket; }) > 0;
  if (is_earlier && udp_.get() != nullptr) return;
  udp_.reset();
  try_next_server();
}

os::FileHandle RelayedQuery::open_socket(int family, int type) const {
  type |= SOCK_CLOEXEC | SOCK_NONBLOCK;
  return open_socket_ ? open_socket_(family, type) : os::FileHandle(::socket(family, type, 0));
}

bool RelayedQuery::open_datagram_socket(os::FileHandle socket) {
  udp_ = loop::Handle<uv_udp_t>(loop_.native(), this, uv_udp_init);
  if (!socket || uv_udp_open(udp_.get(), socket.get()) != 0) return false;
  socket.release();
  const auto received = [](uv_udp_t* handle, ssize_t size, const uv_buf_t* buffer, const sockaddr*,
                           unsigned) noexcept {
    loop::call_owner(handle, &RelayedQuery::on_datagram, handle, size, buffer->base);
  };
  return uv_udp_recv_start(udp_.get(), loop::Loop::alloc_read_buffer, received) == 0;
}

bool RelayedQuery::send_datagram(const sockaddr* server) {
  os::FileHandle socket = open_socket(server->sa_family, SOCK_DGRAM);
  const socklen_t size = server->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  const uv_buf_t buffer = uv_buf_init(message_.data(), static_cast<unsigned>(message_.size()));
  return ::connect(socket.get(), server, size) == 0 && open_datagram_socket(std::move(socket)) &&
         uv_udp_try_send(udp_.get(), &buffer, 1, nullptr) >= 0;
}

void RelayedQuery::on_datagram(const uv_udp_t* socket, ssize_t size, const char* bytes) {
  if (size < 0) return lan_query_ ? void() : give_up_on(socket);  // ICMP port unreachable
  const std::string_view response(bytes, static_cast<size_t>(size));
  if (response.substr(0, kIdSize) != std::string_view(message_).substr(0, kIdSize)) return;
  if (!lan_query_) return on_response(socket, response);
  // Small responders omit the question, or set flags that resolvers reject.
  const Answer answer{Rcode::kNoError, addresses_in(response), {}};
  if (!answer.addresses.empty())
    finish(make_response(message_, *lan_query_, answer, kMaxPlainUdpBytes));
}

bool RelayedQuery::connect_stream(const sockaddr_storage& server) {
  tcp_ = loop::Handle<uv_tcp_t>(loop_.native(), this, uv_tcp_init);
  os::FileHandle socket = open_socket(server.ss_family, SOCK_STREAM);
  if (!socket || uv_tcp_open(tcp_.get(), socket.get()) != 0) return false;
  socket.release();
  return loop::connect<&RelayedQuery::on_connected>(tcp_, server) == 0;
}

void RelayedQuery::on_connected(int status) {
  const bool is_sent = status == 0 && loop::start_reading<&RelayedQuery::on_read>(tcp_) == 0 &&
                       loop::write<&RelayedQuery::on_written>(tcp_, framed(message_)) == 0;
  if (!is_sent) try_next_server();
}

void RelayedQuery::on_written(int status) {
  if (status != 0) try_next_server();
}

void RelayedQuery::on_read(ssize_t size, const char* bytes) {
  if (size < 0) return try_next_server();
  received_.append(bytes, static_cast<size_t>(size));
  if (const auto response = take_framed(received_)) on_response(nullptr, *response);
}

void RelayedQuery::on_response(const uv_udp_t* socket, std::string_view response) {
  if (!has_rcode(response, Rcode::kServFail) && !has_rcode(response, Rcode::kRefused))
    return finish(response);
  failure_ = response;
  give_up_on(socket);
}

// Must be the last call: `done_` may destroy this object.
void RelayedQuery::finish(std::string_view response) {
  std::string for_client;
  if (response.size() > kIdSize) (for_client = id_).append(response.substr(kIdSize));
  const OnResponse done = std::move(done_);
  done(std::move(for_client));
}

}  // namespace es::dns
