#pragma once
// DNS messages, as far as a name server needs them that answers for a few names and passes on all
// other queries. RFC 1035 §4; RFC 6891 for datagrams of more than 512 bytes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace es::dns {

constexpr size_t kMaxDatagram = 512;  // without the extension of RFC 6891
constexpr size_t kMaxStreamMessage = 65'535;
constexpr size_t kHeaderSize = 12;

enum class Code : uint8_t {
  kOk = 0,
  kFormatError = 1,
  kServerFailure = 2,
  kNoSuchName = 3,
  kNotImplemented = 4,
  kRefused = 5,
  kBadVersion = 16,  // of the extension
};

constexpr uint16_t kAddressType = 1;       // A
constexpr uint16_t kPointerType = 12;      // PTR
constexpr uint16_t kIpv6AddressType = 28;  // AAAA, RFC 3596
constexpr uint16_t kExtensionType = 41;    // OPT
constexpr uint16_t kAnyType = 255;

// Pre: the message has both bytes.
uint16_t number_at(std::string_view message, size_t at);
// Moves `at` behind the name of a record. Returns false if the message ends in it.
bool skip_name(std::string_view message, size_t& at);

struct Query {
  std::string name;  // in lower case, without the dot at its end
  uint16_t type = 0;
  uint16_t record_class = 0;
  size_t question_end = 0;             // in the message
  size_t max_datagram = kMaxDatagram;  // that the asker can receive
  bool is_extended = false;            // it knows RFC 6891
  uint8_t extension_version = 0;
};

// Returns the reason if the message is no query that we understand. It has at least the size of a
// header, see is_query().
std::variant<Query, Code> read_query(std::string_view message);

// Nobody gets an answer to anything else. Otherwise, two servers could answer each other for ever.
bool is_query(std::string_view message);

struct Answer {
  Code code = Code::kOk;
  std::vector<uint32_t> addresses;
  std::string pointer;       // the name for an address; empty: none
  uint64_t ipv6_prefix = 0;  // of all these addresses; 0: they are those of IPv4
};

// `max_size`: at least kMaxDatagram. If not everything fits, the response says so, and the asker
// tries again over TCP.
std::string respond(std::string_view message, const Query& query, const Answer& answer,
                    size_t max_size);
// A response without records. It repeats the question if that can be read: the resolver of Go
// ignores other responses, and waits until it times out. Pre: is_query.
std::string refuse(std::string_view message, Code code);
// Pre: `code` fits into the header, as all but kBadVersion do.
bool has_code(std::string_view response, Code code);

}  // namespace es::dns
