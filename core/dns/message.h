#pragma once
// The DNS wire format (RFC 1035 §4, with EDNS of RFC 6891), as far as a server needs it that is
// authoritative for a few names and relays all other queries, and a client that asks for addresses.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace es::dns {

constexpr size_t kMaxPlainUdpBytes = 512;  // without EDNS: RFC 1035 §4.2.1
// The length prefix has 16 bits (RFC 1035 §4.2.2).
constexpr size_t kMaxTcpBytes = 65'535;
constexpr size_t kHeaderSize = 12;

// RCODE (RFC 1035 §4.1.1): NOERROR, FORMERR, SERVFAIL, NXDOMAIN, NOTIMP, REFUSED.
enum class Rcode : uint8_t {
  kNoError = 0,
  kFormErr = 1,
  kServFail = 2,
  kNxDomain = 3,
  kNotImp = 4,
  kRefused = 5,
  kBadVers = 16,  // BADVERS, RFC 6891 §9: unsupported EDNS version
};

// TYPE and QTYPE values (RFC 1035 §3.2.2, §3.2.3): A, PTR, AAAA, OPT, ANY.
constexpr uint16_t kTypeA = 1;
constexpr uint16_t kTypePtr = 12;
constexpr uint16_t kTypeAaaa = 28;  // RFC 3596
constexpr uint16_t kTypeOpt = 41;   // the pseudo-record of EDNS, RFC 6891 §6.1
constexpr uint16_t kTypeAny = 255;

// Reads a big-endian number. Pre: the message has both bytes.
uint16_t u16_at(std::string_view message, size_t at);
// Advances `at` past a name, which may be compressed. Returns false if the message ends in it.
bool skip_name(std::string_view message, size_t& at);

struct Query {
  std::string name;  // in lower case, without the dot at its end
  uint16_t type = 0;
  uint16_t qclass = 0;
  size_t question_end = 0;                      // offset in the message
  size_t udp_payload_size = kMaxPlainUdpBytes;  // bytes that the client can receive
  bool has_edns = false;                        // the query has an OPT record
  uint8_t edns_version = 0;
};

// Returns the query, or the RCODE with which to reject it. Pre: is_query(message).
std::variant<Query, Rcode> parse_query(std::string_view message);

// True if the message has a header, and its QR bit is clear. Anything else must get no response, or
// two servers could respond to each other forever.
bool is_query(std::string_view message);

// Returns the addresses of the A records in the answer section of any message.
std::vector<uint32_t> addresses_in(std::string_view response);
// Returns those of the AAAA records, as text.
std::vector<std::string> ipv6_addresses_in(std::string_view response);

// Builds a query that asks for recursion, with the ID 0. Returns nothing if `name` or one of its
// labels is empty or too long.
std::optional<std::string> make_query(std::string_view name, uint16_t type);
// True for NAME.local. Names with more labels belong to unicast DNS, as for nss-mdns.
bool is_multicast_name(std::string_view name);

// The RCODE and the answer section of a response.
struct Answer {
  Rcode rcode = Rcode::kNoError;
  std::vector<uint32_t> addresses;
  std::string ptr_name;      // of a PTR record; empty: none
  uint64_t ipv6_prefix = 0;  // for AAAA records of `addresses`; 0: A records
};

// Builds the response to `message`, of at most `max_size` bytes (at least kMaxPlainUdpBytes). If
// not all records fit, sets the TC bit, so that the client retries over TCP. All TTLs are 0.
std::string make_response(std::string_view message, const Query& query, const Answer& answer,
                          size_t max_size);
// Builds a response without records. It repeats the question if that can be read: the resolver of
// Go ignores other responses, and waits until it times out. Pre: is_query.
std::string error_response(std::string_view message, Rcode rcode);
// True if the header of `response` has this RCODE. Pre: it is not the extended RCODE kBadVers.
bool has_rcode(std::string_view response, Rcode rcode);
// True for NOERROR and NXDOMAIN. Any other response says nothing about the name (RFC 8767 §4).
bool is_conclusive(std::string_view response);
bool has_truncation_flag(std::string_view response);

// Returns false if the name or one of its labels is too long, or if a label is empty.
bool is_encodable_name(std::string_view name);

}  // namespace es::dns
