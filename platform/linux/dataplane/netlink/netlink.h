#pragma once
// Netlink: the kernel's interface for network devices, addresses, routes and packet filters. See
// netlink(7), rtnetlink(7).
//
// The kernel handles a request before sendto() returns, so nothing here waits. Without NLM_F_ACK,
// it replies to a change only if it fails.

#include <linux/netlink.h>

#include <cstdint>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::dataplane {

// One message: a header, a fixed body, and attributes.
class Message {
 public:
  // `flags`: NLM_F_CREATE and the like; NLM_F_REQUEST is added.
  template <class Body>
  Message(uint16_t type, uint16_t flags, const Body& body) : Message(type, flags) {
    static_assert(std::is_trivially_copyable_v<Body>);
    add_body(body);
  }

  void add(uint16_t attribute, std::string_view value);
  void add_text(uint16_t attribute, std::string_view text);  // with a zero at its end
  template <class Number>
  void add_number(uint16_t attribute, Number value) {
    static_assert(std::is_integral_v<Number>);
    add(attribute, {reinterpret_cast<const char*>(&value), sizeof value});
  }
  void add_body(const auto& body) { append({reinterpret_cast<const char*>(&body), sizeof body}); }
  // Everything that `fill` adds becomes part of this attribute.
  template <class Fill>
  void add_nested(uint16_t attribute, Fill fill) {
    const size_t start = begin_nested(attribute);
    fill();
    end_nested(start);
  }
  // Opens a nested attribute. Pass the result to end_nested().
  size_t begin_nested(uint16_t attribute);
  void end_nested(size_t start);

  const std::string& bytes() const { return bytes_; }

 private:
  friend class NetlinkSocket;

  Message(uint16_t type, uint16_t flags);
  void append(std::string_view value);  // and pads it
  void put_at(size_t offset, auto number) { std::memcpy(&bytes_[offset], &number, sizeof number); }

  std::string bytes_;
};

class NetlinkSocket {
 public:
  // `protocol`: NETLINK_ROUTE, NETLINK_NETFILTER or NETLINK_GENERIC. The socket belongs to the
  // network namespace of its first request.
  explicit NetlinkSocket(int protocol) : protocol_(protocol) {}

  // Errors: kNotFound, kConflict (it exists), kUnsupported, kIo; `what` begins the sentence.
  Status request(Message message, std::string_view what);
  // Sends all messages at once. Returns the first error. Errors: kNotFound, kConflict,
  // kUnsupported, kIo.
  Status request(std::vector<Message> messages, std::string_view what);
  // Sends a get or dump request, and returns its replies, cut off after about 16 MiB. Errors: kIo.
  Result<std::string> list(Message message);
  // Sends a dump request of any length, and calls `take` with some complete replies at a time. The
  // kernel may ignore a filter in the request's attributes, so check the replies. Errors: kIo.
  Status list(Message message, const std::function<void(std::string_view replies)>& take);

 private:
  template <class Take>
  Status exchange(std::vector<Message> messages, std::string_view what, Take take);

  int protocol_;
  os::FileHandle socket_;
  uint32_t sequence_ = 0;
};

}  // namespace es::dataplane
