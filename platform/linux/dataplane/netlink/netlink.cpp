#include "platform/linux/dataplane/netlink/netlink.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <utility>

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

Error error_of(int code, std::string_view what) {
  Error error = os::os_error(std::string(what), code);
  if (code == EOPNOTSUPP || code == EAFNOSUPPORT) error.code = Errc::kUnsupported;
  if (code == EEXIST) error.code = Errc::kConflict;
  if (code == ENOENT || code == ENODEV || code == ESRCH) error.code = Errc::kNotFound;
  return error;
}

}  // namespace

Message::Message(uint16_t type, uint16_t flags) {
  nlmsghdr header{};
  header.nlmsg_type = type;
  header.nlmsg_flags = flags | NLM_F_REQUEST;
  append({reinterpret_cast<const char*>(&header), sizeof header});
}

void Message::append(std::string_view value) {
  bytes_.append(value);
  bytes_.resize(NLMSG_ALIGN(bytes_.size()));
  put_at(offsetof(nlmsghdr, nlmsg_len), static_cast<uint32_t>(bytes_.size()));
}

void Message::add(uint16_t attribute, std::string_view value) {
  add_body(nlattr{static_cast<uint16_t>(sizeof(nlattr) + value.size()), attribute});
  append(value);
}

void Message::add_text(uint16_t attribute, std::string_view text) {
  add(attribute, std::string(text) + '\0');
}

size_t Message::begin_nested(uint16_t attribute) {
  const size_t start = bytes_.size();
  add(attribute | NLA_F_NESTED, {});
  return start;
}

void Message::end_nested(size_t start) {
  put_at(start, static_cast<uint16_t>(bytes_.size() - start));
}

Status NetlinkSocket::request(Message message, std::string_view what) {
  return request(std::vector{std::move(message)}, what);
}

// Sends the messages, and calls take(replies) until the socket is empty.
template <class Take>
Status NetlinkSocket::exchange(std::vector<Message> messages, std::string_view what, Take take) {
  if (!socket_) {
    socket_ = os::FileHandle(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol_));
    if (!socket_) return os::os_error("cannot open a netlink socket");
    const int on = 1;  // otherwise, the kernel ignores the attributes of a request for routes
    setsockopt(socket_.get(), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof on);
  }
  std::string bytes;
  for (Message& message : messages) {
    message.put_at(offsetof(nlmsghdr, nlmsg_seq), ++sequence_);
    bytes += message.bytes();
  }
  // The kernel takes a message only if it fits into the buffer.
  constexpr size_t kUsualBuffer = 64 << 10;
  if (const auto needed = static_cast<int>(2 * bytes.size()); bytes.size() > kUsualBuffer)
    setsockopt(socket_.get(), SOL_SOCKET, SO_SNDBUFFORCE, &needed, sizeof needed);
  if (::send(socket_.get(), bytes.data(), bytes.size(), 0) < 0)
    return os::os_error(std::string(what));
  std::array<char, 32 << 10> replies;
  for (;;) {
    const ssize_t size = ::recv(socket_.get(), replies.data(), replies.size(), MSG_DONTWAIT);
    if (size < 0 && errno == EINTR) continue;
    if (size < 0 && errno == EAGAIN) return {};
    if (size < 0) {
      Error error = os::os_error(std::string(what));
      socket_ = os::FileHandle();  // the next request must not get the rest of these replies
      return error;
    }
    take(std::string_view(replies.data(), static_cast<size_t>(size)));
  }
}

Status NetlinkSocket::request(std::vector<Message> messages, std::string_view what) {
  int failure = 0;
  ES_CHECK(exchange(std::move(messages), what, [&](std::string_view replies) {
    if (failure == 0) failure = first_error(replies);
  }));
  if (failure != 0) return error_of(failure, what);
  return {};
}

Result<std::string> NetlinkSocket::list(Message message) {
  constexpr size_t kMaxBytes = 16 << 20;
  std::string all;
  ES_CHECK(list(std::move(message), [&](std::string_view replies) {
    if (all.size() < kMaxBytes) all += replies;
  }));
  return all;
}

Status NetlinkSocket::list(Message message, const std::function<void(std::string_view)>& take) {
  return exchange(std::vector{std::move(message)}, "cannot list objects of the kernel", take);
}

}  // namespace es::dataplane
