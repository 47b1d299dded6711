#include "platform/linux/dataplane/handshake_watch.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <utility>

#include "core/model/network.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

// Any host of the LAN can send such messages, so this bounds the memory, and the time of one turn.
constexpr size_t kMaxHandshakeSenders = 1'024;

}  // namespace

HandshakeWatch::HandshakeWatch(loop::Loop& loop, std::function<void(uint32_t)> check)
    : loop_(loop), check_(std::move(check)), timer_(loop, [this] { check_due(); }) {}

// A raw socket gets a copy of each UDP packet that passes its filter, from the IP header on.
Status HandshakeWatch::start() {
  if (socket_) return {};
  constexpr uint32_t kInitiation = 0x01000000;  // the message type 1, and three reserved bytes
  std::array<sock_filter, 7> steps{{{BPF_LDX | BPF_B | BPF_MSH, 0, 0, 0},  // finds the UDP header
                                    {BPF_LD | BPF_H | BPF_IND, 0, 0, 2},   // its destination port
                                    {BPF_JMP | BPF_JEQ | BPF_K, 0, 3, kEncryptedPort},
                                    {BPF_LD | BPF_W | BPF_IND, 0, 0, 8},  // its payload
                                    {BPF_JMP | BPF_JEQ | BPF_K, 0, 1, kInitiation},
                                    {BPF_RET | BPF_K, 0, 0, UINT16_MAX},
                                    {BPF_RET | BPF_K, 0, 0, 0}}};
  const sock_fprog filter{steps.size(), steps.data()};
  os::FileHandle socket(::socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_UDP));
  if (setsockopt(socket.get(), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) != 0)
    return os::os_error("cannot watch the handshakes of WireGuard");
  socket_.emplace(loop_, std::move(socket), [this] { receive(); });
  return {};
}

void HandshakeWatch::receive() {
  for (size_t i = 0; socket_ && i < kMaxHandshakeSenders; ++i) {
    sockaddr_in from{};
    socklen_t size = sizeof from;
    if (recvfrom(socket_->file().get(), nullptr, 0, 0, reinterpret_cast<sockaddr*>(&from), &size) <
        0)
      break;
    if (due_at_.size() < kMaxHandshakeSenders)
      due_at_.try_emplace(ntohl(from.sin_addr.s_addr), loop_.now() + kHandshakeTimeout);
  }
  if (!timer_.armed()) timer_.after(kHandshakeTimeout);
}

void HandshakeWatch::check_due() {
  Instant next = kNever;
  for (auto one = due_at_.begin(); one != due_at_.end();) {
    if (one->second <= loop_.now()) {
      check_(one->first);
      one = due_at_.erase(one);
    } else {
      next = earlier(next, one++->second);
    }
  }
  timer_.at(next);
}

}  // namespace es::dataplane
