#include "core/dns/message.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/model/ipv6.h"

namespace es::dns {

namespace {

constexpr size_t kMaxName = 255;
constexpr size_t kMaxLabel = 63;
constexpr uint16_t kInternetClass = 1;
constexpr uint16_t kAnyClass = 255;
constexpr uint16_t kFirstQueryOnlyType = 251;  // zone transfers, and "all mail records"
// RFC 6891 §6.2.5. The kernel never splits datagrams between processes of one machine.
constexpr size_t kMaxOurDatagram = 4'096;

// The third and fourth byte of a message
constexpr uint8_t kIsResponse = 0x80;
constexpr uint8_t kOperation = 0x78;
constexpr uint8_t kAuthoritative = 0x04;
constexpr uint8_t kTruncated = 0x02;
constexpr uint8_t kWantsRecursion = 0x01;
constexpr uint8_t kOffersRecursion = 0x80;

uint8_t byte_at(std::string_view bytes, size_t at) { return static_cast<uint8_t>(bytes[at]); }

void add_number(std::string& bytes, uint16_t number) {
  append_big_endian(number, sizeof number, bytes);
}

void add_long(std::string& bytes, uint32_t number) {
  append_big_endian(number, sizeof number, bytes);
}

// Moves `at` behind the name. The question of a query comes first, so it has nothing to point to.
std::optional<std::string> read_name(std::string_view message, size_t& at) {
  std::string name;
  const size_t start = at;
  while (at < message.size()) {
    const size_t size = byte_at(message, at++);
    if (size == 0) return lowered(name);
    if (size > kMaxLabel || size >= message.size() - at || at + size - start >= kMaxName)
      return std::nullopt;
    if (!name.empty()) name += '.';
    for (const char c : message.substr(at, size)) {
      if (c == '.') name += '\\';  // it separates nothing
      name += c;
    }
    at += size;
  }
  return std::nullopt;
}

// Reads the records after the question. Returns false if they are not whole.
bool read_extension(std::string_view message, Query& query) {
  const int count = number_at(message, 6) + number_at(message, 8) + number_at(message, 10);
  size_t at = query.question_end;
  for (int i = 0; i < count; ++i) {
    constexpr size_t kFixedPart = 10;
    if (!skip_name(message, at) || message.size() - at < kFixedPart) return false;
    if (number_at(message, at) == kExtensionType) {
      if (std::exchange(query.is_extended, true)) return false;  // only one: RFC 6891 §6.1.1
      query.extension_version = byte_at(message, at + 5);
      query.max_datagram =
          std::clamp<size_t>(number_at(message, at + 2), kMaxDatagram, kMaxOurDatagram);
    }
    const size_t size = number_at(message, at + 8);
    at += kFixedPart;
    if (size > message.size() - at) return false;
    at += size;
  }
  return true;
}

// Returns nothing unless the message has one question, and all its records are whole.
std::optional<Query> read_question(std::string_view message) {
  if (number_at(message, 4) != 1) return std::nullopt;
  Query query;
  size_t at = kHeaderSize;
  auto name = read_name(message, at);
  if (!name || message.size() - at < 4) return std::nullopt;
  query.name = std::move(*name);
  query.type = number_at(message, at);
  query.record_class = number_at(message, at + 2);
  query.question_end = at + 4;
  if (!read_extension(message, query)) return std::nullopt;
  return query;
}

// What all our records have in common. The name is that of the question.
void add_record(std::string& response, uint16_t type, std::string_view data) {
  constexpr uint16_t kNameOfQuestion = 0xc000 | kHeaderSize;
  add_number(response, kNameOfQuestion);
  add_number(response, type);
  add_number(response, kInternetClass);
  // A task may end at any time, so nobody may remember the answer. RFC 2181 §8
  add_long(response, 0);
  add_number(response, static_cast<uint16_t>(data.size()));
  response += data;
}

std::vector<std::string> data_of(const Answer& answer) {
  std::vector<std::string> data;
  for (const uint32_t address : answer.addresses) {
    if (answer.ipv6_prefix != 0)
      data.push_back(ipv6_bytes(answer.ipv6_prefix, address));
    else
      add_long(data.emplace_back(), address);
  }
  if (answer.pointer.empty()) return data;
  std::string& name = data.emplace_back();
  for (std::string_view rest = answer.pointer; !rest.empty();) {
    const std::string_view label = rest.substr(0, rest.find('.'));
    ES_ASSERT(!label.empty() && label.size() <= kMaxLabel);
    name += static_cast<char>(label.size());
    name += label;
    rest.remove_prefix(std::min(rest.size(), label.size() + 1));
  }
  name += '\0';
  return data;
}

std::string header_for(std::string_view message, Code code) {
  std::string header(message.substr(0, 2));
  const uint8_t asked = byte_at(message, 2);
  header += static_cast<char>(kIsResponse | (asked & (kOperation | kWantsRecursion)));
  header += static_cast<char>(kOffersRecursion | (static_cast<uint8_t>(code) & 0xf));
  header.resize(kHeaderSize);
  return header;
}

void set_count(std::string& response, size_t at, size_t count) {
  response[at] = static_cast<char>(count >> 8);
  response[at + 1] = static_cast<char>(count);
}

}  // namespace

uint16_t number_at(std::string_view bytes, size_t at) {
  return static_cast<uint16_t>(read_big_endian(bytes.substr(at, 2)));
}

bool skip_name(std::string_view message, size_t& at) {
  while (at < message.size()) {
    const size_t size = byte_at(message, at++);
    if (size == 0) return true;
    if (size > kMaxLabel) return ++at <= message.size();  // a pointer ends a name
    at += size;
  }
  return false;
}

bool is_query(std::string_view message) {
  return message.size() >= kHeaderSize && (byte_at(message, 2) & kIsResponse) == 0;
}

std::variant<Query, Code> read_query(std::string_view message) {
  ES_ASSERT(is_query(message));
  if ((byte_at(message, 2) & kOperation) != 0) return Code::kNotImplemented;
  auto query = read_question(message);
  if (!query) return Code::kFormatError;
  if (query->extension_version != 0) return Code::kBadVersion;
  if (query->record_class != kInternetClass && query->record_class != kAnyClass)
    return Code::kRefused;
  if (query->type >= kFirstQueryOnlyType && query->type < kAnyType) return Code::kNotImplemented;
  return std::move(*query);
}

std::string respond(std::string_view message, const Query& query, const Answer& answer,
                    size_t max_size) {
  std::string response = header_for(message, answer.code);
  if (answer.code == Code::kOk || answer.code == Code::kNoSuchName)
    response[2] = static_cast<char>(response[2] | kAuthoritative);
  response += message.substr(kHeaderSize, query.question_end - kHeaderSize);
  set_count(response, 4, 1);

  constexpr size_t kExtensionSize = 11;
  const size_t room = max_size - (query.is_extended ? kExtensionSize : 0);
  const uint16_t address_type = answer.ipv6_prefix != 0 ? kIpv6AddressType : kAddressType;
  const uint16_t type = answer.pointer.empty() ? address_type : kPointerType;
  size_t count = 0;
  for (const std::string& data : data_of(answer)) {
    const size_t before = response.size();
    add_record(response, type, data);
    if (response.size() > room) {
      response.resize(before);
      response[2] = static_cast<char>(response[2] | kTruncated);
      break;
    }
    ++count;
  }
  set_count(response, 6, count);

  if (query.is_extended) {
    response += '\0';  // the root
    add_number(response, kExtensionType);
    add_number(response, kMaxOurDatagram);
    add_long(response, static_cast<uint32_t>(answer.code) >> 4 << 24);  // RFC 6891 §6.1.3
    add_number(response, 0);
    set_count(response, 10, 1);
  }
  return response;
}

std::string refuse(std::string_view message, Code code) {
  ES_ASSERT(is_query(message));
  const auto query = read_question(message);
  if (!query) return header_for(message, code);
  return respond(message, *query, Answer{code, {}, {}}, kMaxDatagram);
}

bool has_code(std::string_view response, Code code) {
  return response.size() >= kHeaderSize && (response[3] & 0xf) == static_cast<int>(code);
}

}  // namespace es::dns
