#include "platform/linux/dataplane/path_probe.h"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "platform/linux/crypto/random.h"
#include "platform/linux/dataplane/icmp_echo.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/neighbours.h"
#include "platform/linux/dataplane/probe_namespace.h"
#include "platform/linux/dataplane/tcp_syn.h"

namespace es::dataplane {

namespace {

// Attempts are counted, not time, so a daemon that stalls does not blame the path.
constexpr int kEchoAttempts = 4;
constexpr Duration kEchoInterval = milliseconds(250);
// In one turn of the loop, so that a flood of ICMP cannot block it. More than a socket holds.
constexpr int kMaxEchoReads = 1'024;

// A request that cannot be sent is one that gets no answer.
void send_raw(const os::FileHandle& socket, uint32_t to, const std::string& request) {
  const sockaddr_in address{AF_INET, 0, {htonl(to)}, {}};
  sendto(socket.get(), request.data(), request.size(), 0,
         reinterpret_cast<const sockaddr*>(&address), sizeof address);
}

}  // namespace

PathProbe::PathProbe(loop::Loop& loop)
    : loop_(loop),
      cookie_(crypto::OsRandom().next()),
      identifier_(static_cast<uint16_t>(crypto::OsRandom().next())),
      timer_(loop, [this] {
        receive();
        if (attempts_ == kEchoAttempts || is_complete())
          finish();
        else
          send_requests();
      }) {}

void PathProbe::start(const std::vector<NodeId>& nodes, std::optional<ProbePlan> plan,
                      std::function<void(ProbedPaths)> done) {
  done_ = std::move(done);
  result_ = {};
  without_reset_.clear();
  without_encrypted_reply_.clear();
  for (const NodeId node : nodes) result_.nodes.push_back({node, PathState::kUnknown});
  if (!plan) return finish();
  const auto open = [this](std::optional<loop::Readable>& readable, int protocol) -> Status {
    os::FileHandle socket(::socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol));
    // A path on which packets are fragmented works.
    const int discovery = IP_PMTUDISC_DONT;
    if (setsockopt(socket.get(), IPPROTO_IP, IP_MTU_DISCOVER, &discovery, sizeof discovery) != 0)
      return unavailable("no raw socket");
    readable.emplace(loop_, std::move(socket), [this] {
      receive();
      if (is_complete()) finish();
    });
    return {};
  };
  const auto open_inside = [&]() -> Status {
    ES_CHECK(open(tcp_socket_, IPPROTO_TCP));
    return open(task_socket_, IPPROTO_ICMP);
  };
  if (!plan->netns.run(open_inside).ok() || !open(host_socket_, IPPROTO_ICMP).ok()) return finish();

  nodes_.clear();
  for (const auto& [address, node] : plan->nodes) {
    const auto index = static_cast<size_t>(std::ranges::find(nodes, node) - nodes.begin());
    result_.nodes.at(index).state = PathState::kDead;
    nodes_[address] = index;
  }
  without_reset_ = nodes_;
  if (!plan->encrypted.empty()) probe_encrypted(*plan);
  lan_hosts_ = std::move(plan->lan_hosts);
  const uint32_t gateway = default_gateway();
  if (gateway != 0) lan_hosts_.insert(lan_hosts_.begin(), gateway);
  result_.gateway = gateway == 0 ? GatewayState::kMissing : GatewayState::kSilent;
  icmp_bytes_ = plan->packet_bytes - kIpv4HeaderBytes;
  has_first_host_answered_ = false;
  attempts_ = 0;
  ++identifier_;
  send_requests();
}

void PathProbe::probe_encrypted(const ProbePlan& plan) {
  encrypted_socket_ =
      os::FileHandle(::socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_ICMP));
  const std::string_view device = kEncryptedDevice;
  const sockaddr_in source{AF_INET, 0, {htonl(plan.own_address)}, {}};
  if (setsockopt(encrypted_socket_.get(), SOL_SOCKET, SO_BINDTODEVICE, device.data(),
                 static_cast<socklen_t>(device.size())) == 0 &&
      bind(encrypted_socket_.get(), reinterpret_cast<const sockaddr*>(&source), sizeof source) == 0)
    without_encrypted_reply_ = plan.encrypted;
}

// The first attempt suffices if all is well. The others also find out what is wrong.
void PathProbe::send_requests() {
  const bool is_first = attempts_++ == 0;
  for (const auto& [address, index] : nodes_) {
    const PathState state = result_.nodes[index].state;
    if (state != PathState::kWorks) send(*task_socket_, address, icmp_bytes_);
    if (state == PathState::kDead && !is_first) send(*task_socket_, address, kMinEchoBytes);
  }
  const auto port = static_cast<uint16_t>(identifier_ | 0x8000);  // never kProbePort
  for (const auto& [address, index] : without_reset_) {
    send_raw(tcp_socket_->file(), address,
             tcp_syn(kProbeAddress, port, address, kProbePort, static_cast<uint32_t>(cookie_)));
  }
  for (const uint32_t address : without_encrypted_reply_)
    send_raw(encrypted_socket_, address,
             echo_request(static_cast<uint16_t>(~identifier_), cookie_, kMinEchoBytes));
  for (const uint32_t host : lan_hosts_) {
    if (has_first_host_answered_) break;
    send(*task_socket_, host, icmp_bytes_);
    if (is_first || result_.lan == PathState::kWorks) break;
    send(*host_socket_, host, icmp_bytes_);
  }
  timer_.after(kEchoInterval);
}

void PathProbe::send(const loop::Readable& socket, uint32_t to, size_t icmp_bytes) const {
  send_raw(socket.file(), to, echo_request(identifier_, cookie_, icmp_bytes));
}

void PathProbe::receive_resets() {
  for (int i = 0; i < kMaxEchoReads; ++i) {
    std::array<char, 128> start;
    const ssize_t size = recv(tcp_socket_->file().get(), start.data(), start.size(), 0);
    if (size < 0) break;
    const auto from =
        syn_reply_source({start.data(), static_cast<size_t>(size)}, static_cast<uint32_t>(cookie_));
    if (from) without_reset_.erase(*from);
  }
}

void PathProbe::receive() {
  receive_resets();
  for (const loop::Readable* socket : {&*task_socket_, &*host_socket_}) {
    for (int i = 0; i < kMaxEchoReads; ++i) {
      std::array<char, 128> start;
      const ssize_t size = recv(socket->file().get(), start.data(), start.size(), MSG_TRUNC);
      if (size < 0) break;
      const auto bytes = static_cast<size_t>(size);
      const auto from = echo_reply_source({start.data(), std::min(bytes, start.size())}, cookie_);
      if (!from) continue;
      if (socket == &*host_socket_ && nodes_.contains(*from)) {
        without_encrypted_reply_.erase(*from);
      } else if (socket == &*host_socket_) {
        if (result_.lan == PathState::kUnknown) result_.lan = PathState::kDead;
      } else if (const auto node = nodes_.find(*from); node != nodes_.end()) {
        PathState& state = result_.nodes[node->second].state;
        state = bytes > icmp_bytes_ ? PathState::kWorks
                                    : std::min(state, PathState::kDropsLargePackets);
      } else if (std::ranges::count(lan_hosts_, *from) > 0) {
        result_.lan = PathState::kWorks;
        if (*from != lan_hosts_.front()) continue;
        has_first_host_answered_ = true;
        if (result_.gateway == GatewayState::kSilent) result_.gateway = GatewayState::kAnswers;
      }
    }
  }
}

bool PathProbe::is_complete() const {
  return (lan_hosts_.empty() || has_first_host_answered_) && without_reset_.empty() &&
         without_encrypted_reply_.empty() &&
         std::ranges::none_of(result_.nodes, has_failed, &NodePath::state);
}

// `done` may start the next probe.
void PathProbe::finish() {
  timer_.cancel();
  task_socket_.reset();
  host_socket_.reset();
  tcp_socket_.reset();
  encrypted_socket_ = {};
  for (const uint32_t address : without_encrypted_reply_)
    result_.nodes[nodes_.at(address)].state = PathState::kDead;
  for (const auto& [address, index] : without_reset_) result_.nodes[index].state = PathState::kDead;
  std::exchange(done_, nullptr)(std::move(result_));
}

}  // namespace es::dataplane
