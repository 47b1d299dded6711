#pragma once
// Parses netlink messages and their attributes. Safe for any input.

#include <arpa/inet.h>
#include <linux/genetlink.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace es::dataplane {

// Calls visit(type, value) for each attribute until it returns false.
template <class Visit>
void each_attribute(std::string_view attributes, Visit visit) {
  nlattr header;
  while (attributes.size() >= sizeof header) {
    std::memcpy(&header, attributes.data(), sizeof header);
    if (header.nla_len < sizeof header || header.nla_len > attributes.size()) return;
    const std::string_view value = attributes.substr(sizeof header, header.nla_len - sizeof header);
    if (!visit(header.nla_type & NLA_TYPE_MASK, value)) return;
    attributes.remove_prefix(std::min<size_t>(attributes.size(), NLA_ALIGN(header.nla_len)));
  }
}

// Returns the value of the first attribute of this type; empty if there is none.
inline std::string_view attribute(std::string_view attributes, uint16_t type) {
  std::string_view found;
  each_attribute(attributes, [&](int other, std::string_view value) {
    if (other != type) return true;
    found = value;
    return false;
  });
  return found;
}

// Reads a T in host byte order; zero if there are too few bytes.
template <class T>
T native(std::string_view bytes) {
  T value{};
  if (bytes.size() >= sizeof value) std::memcpy(&value, bytes.data(), sizeof value);
  return value;
}

template <class Body>
struct ParsedMessage {
  uint16_t type;
  Body body;
  std::string_view attributes;
};

static_assert(GENL_HDRLEN == sizeof(nfgenmsg));  // so the default also fits generic netlink

// Takes the next message from the front. Returns nothing at the end, or if the rest is cut off.
template <class Body = nfgenmsg>
std::optional<ParsedMessage<Body>> take_next(std::string_view& messages) {
  constexpr size_t kHeaders = NLMSG_HDRLEN + NLMSG_ALIGN(sizeof(Body));
  const auto header = native<nlmsghdr>(messages);
  if (header.nlmsg_len < kHeaders || header.nlmsg_len > messages.size()) return std::nullopt;
  const ParsedMessage<Body> next{header.nlmsg_type, native<Body>(messages.substr(NLMSG_HDRLEN)),
                                 messages.substr(kHeaders, header.nlmsg_len - kHeaders)};
  messages.remove_prefix(std::min<size_t>(messages.size(), NLMSG_ALIGN(header.nlmsg_len)));
  return next;
}

inline bool is_number(std::string_view bytes, uint32_t number) {
  const uint32_t wanted = htonl(number);
  return bytes == std::string_view(reinterpret_cast<const char*>(&wanted), sizeof wanted);
}

// Returns a string attribute without its terminating zero.
inline std::string text_attribute(std::string_view attributes, uint16_t type) {
  const std::string_view text = attribute(attributes, type);
  return std::string(text.substr(0, text.find('\0')));
}

}  // namespace es::dataplane
