#include "core/dns/message.h"

#include <algorithm>
#include <utility>

#include "core/base/ascii.h"
#include "core/base/assert.h"
#include "core/base/big_endian.h"
#include "core/base/text.h"
#include "core/model/ipv6.h"

namespace es::dns {

namespace {

// RFC 1035 §2.3.4
constexpr size_t kMaxNameBytes = 255;
constexpr size_t kMaxLabelBytes = 63;
constexpr uint16_t kClassIn = 1;
constexpr uint16_t kClassAny = 255;
constexpr uint16_t kTypeIxfr = 251;  // the first of IXFR, AXFR, MAILB, MAILA
// The EDNS payload size that RFC 6891 §6.2.5 suggests. Loopback does not fragment it.
constexpr size_t kMaxEdnsUdpBytes = 4'096;

// Flags of the header (RFC 1035 §4.1.1). RA is in its fourth byte, the others in the third.
constexpr uint8_t kFlagQr = 0x80;
constexpr uint8_t kOpcodeMask = 0x78;
constexpr uint8_t kFlagAa = 0x04;
constexpr uint8_t kFlagTc = 0x02;
constexpr uint8_t kFlagRd = 0x01;
constexpr uint8_t kFlagRa = 0x80;

uint8_t byte_at(std::string_view bytes, size_t at) { return static_cast<uint8_t>(bytes[at]); }

void append_u16(std::string& bytes, uint16_t number) {
  append_big_endian(number, sizeof number, bytes);
}

void append_u32(std::string& bytes, uint32_t number) {
  append_big_endian(number, sizeof number, bytes);
}

// Reads a QNAME and advances `at` past it. Rejects compression: no earlier name exists.
std::optional<std::string> read_name(std::string_view message, size_t& at) {
  std::string name;
  const size_t start = at;
  while (at < message.size()) {
    const size_t size = byte_at(message, at++);
    if (size == 0) return lowered(name);
    if (size > kMaxLabelBytes || size >= message.size() - at || at + size - start >= kMaxNameBytes)
      return std::nullopt;
    if (!name.empty()) name += '.';
    for (const char c : message.substr(at, size)) {
      if (c == '.') name += '\\';  // a dot inside a label
      name += c;
    }
    at += size;
  }
  return std::nullopt;
}

// Finds the OPT record among the records after the question. Returns false if they are malformed.
bool read_edns(std::string_view message, Query& query) {
  const int count = u16_at(message, 6) + u16_at(message, 8) + u16_at(message, 10);
  size_t at = query.question_end;
  for (int i = 0; i < count; ++i) {
    constexpr size_t kRrFixedBytes = 10;
    if (!skip_name(message, at) || message.size() - at < kRrFixedBytes) return false;
    if (u16_at(message, at) == kTypeOpt) {
      if (std::exchange(query.has_edns, true)) return false;  // only one: RFC 6891 §6.1.1
      query.edns_version = byte_at(message, at + 5);
      query.udp_payload_size =
          std::clamp<size_t>(u16_at(message, at + 2), kMaxPlainUdpBytes, kMaxEdnsUdpBytes);
    }
    const size_t size = u16_at(message, at + 8);
    at += kRrFixedBytes;
    if (size > message.size() - at) return false;
    at += size;
  }
  return true;
}

// Returns nothing unless the message has one question, and all its records are complete.
std::optional<Query> read_question(std::string_view message) {
  if (u16_at(message, 4) != 1) return std::nullopt;
  Query query;
  size_t at = kHeaderSize;
  auto name = read_name(message, at);
  if (!name || message.size() - at < 4) return std::nullopt;
  query.name = std::move(*name);
  query.type = u16_at(message, at);
  query.qclass = u16_at(message, at + 2);
  query.question_end = at + 4;
  if (!read_edns(message, query)) return std::nullopt;
  return query;
}

// Appends a resource record (RFC 1035 §4.1.3) for the name in the question.
void add_record(std::string& response, uint16_t type, std::string_view data) {
  constexpr uint16_t kPointerToQname = 0xc000 | kHeaderSize;
  append_u16(response, kPointerToQname);
  append_u16(response, type);
  append_u16(response, kClassIn);
  // TTL 0 forbids caching (RFC 1035 §3.2.1), because a task may end at any time.
  append_u32(response, 0);
  append_u16(response, static_cast<uint16_t>(data.size()));
  response += data;
}

// Returns false if a label is empty or too long.
bool append_name(std::string& bytes, std::string_view name) {
  while (!name.empty()) {
    const auto [label, rest] = cut_at(name, '.');
    if (label.empty() || label.size() > kMaxLabelBytes) return false;
    bytes += static_cast<char>(label.size());
    bytes += label;
    name = rest;
  }
  bytes += '\0';
  return true;
}

// Returns the data of the records in the answer section that have this type and size.
std::vector<std::string_view> answers_in(std::string_view response, uint16_t type, size_t size) {
  constexpr size_t kRecordHeadBytes = 10;  // type, class, TTL and length
  std::vector<std::string_view> found;
  if (response.size() < kHeaderSize) return found;
  size_t at = kHeaderSize;
  for (uint16_t i = u16_at(response, 4); i > 0 && skip_name(response, at); --i) at += 4;
  for (uint16_t i = u16_at(response, 6); i > 0 && skip_name(response, at); --i) {
    if (at + kRecordHeadBytes > response.size()) break;
    const bool matches = u16_at(response, at) == type && u16_at(response, at + 8) == size;
    at += kRecordHeadBytes + u16_at(response, at + 8);
    if (matches && at <= response.size()) found.push_back(response.substr(at - size, size));
  }
  return found;
}

std::vector<std::string> rdata_of(const Answer& answer) {
  std::vector<std::string> data;
  for (const uint32_t address : answer.addresses) {
    if (answer.ipv6_prefix != 0)
      data.push_back(ipv6_bytes(answer.ipv6_prefix, address));
    else
      append_u32(data.emplace_back(), address);
  }
  if (answer.ptr_name.empty()) return data;
  const bool is_valid = append_name(data.emplace_back(), answer.ptr_name);
  ES_ASSERT(is_valid);
  return data;
}

std::string header_for(std::string_view message, Rcode rcode) {
  std::string header(message.substr(0, 2));
  const uint8_t query_flags = byte_at(message, 2);
  header += static_cast<char>(kFlagQr | (query_flags & (kOpcodeMask | kFlagRd)));
  header += static_cast<char>(kFlagRa | (static_cast<uint8_t>(rcode) & 0xf));
  header.resize(kHeaderSize);
  return header;
}

void set_count(std::string& response, size_t at, size_t count) {
  response[at] = static_cast<char>(count >> 8);
  response[at + 1] = static_cast<char>(count);
}

}  // namespace

uint16_t u16_at(std::string_view bytes, size_t at) {
  return static_cast<uint16_t>(read_big_endian(bytes.substr(at, 2)));
}

bool skip_name(std::string_view message, size_t& at) {
  while (at < message.size()) {
    const size_t size = byte_at(message, at++);
    if (size == 0) return true;
    if (size > kMaxLabelBytes) return ++at <= message.size();  // a pointer ends a name
    at += size;
  }
  return false;
}

std::vector<uint32_t> addresses_in(std::string_view response) {
  std::vector<uint32_t> addresses;
  for (const std::string_view data : answers_in(response, kTypeA, 4))
    addresses.push_back(static_cast<uint32_t>(read_big_endian(data)));
  return addresses;
}

std::vector<std::string> ipv6_addresses_in(std::string_view response) {
  std::vector<std::string> addresses;
  for (const std::string_view data : answers_in(response, kTypeAaaa, 16))
    addresses.push_back(ipv6_text(data));
  return addresses;
}

std::optional<std::string> make_query(std::string_view name, uint16_t type) {
  if (name.empty() || name.size() + 2 > kMaxNameBytes) return std::nullopt;
  std::string query(kHeaderSize, '\0');
  query[2] = kFlagRd;
  set_count(query, 4, 1);
  if (!append_name(query, name)) return std::nullopt;
  append_u16(query, type);
  append_u16(query, kClassIn);
  return query;
}

bool is_multicast_name(std::string_view name) { return cut_at(name, '.').second == "local"; }

bool is_query(std::string_view message) {
  return message.size() >= kHeaderSize && (byte_at(message, 2) & kFlagQr) == 0;
}

std::variant<Query, Rcode> parse_query(std::string_view message) {
  ES_ASSERT(is_query(message));
  if ((byte_at(message, 2) & kOpcodeMask) != 0) return Rcode::kNotImp;
  auto query = read_question(message);
  if (!query) return Rcode::kFormErr;
  if (query->edns_version != 0) return Rcode::kBadVers;
  if (query->qclass != kClassIn && query->qclass != kClassAny) return Rcode::kRefused;
  if (query->type >= kTypeIxfr && query->type < kTypeAny) return Rcode::kNotImp;
  return std::move(*query);
}

std::string make_response(std::string_view message, const Query& query, const Answer& answer,
                          size_t max_size) {
  std::string response = header_for(message, answer.rcode);
  if (answer.rcode == Rcode::kNoError || answer.rcode == Rcode::kNxDomain)
    response[2] = static_cast<char>(response[2] | kFlagAa);
  response += message.substr(kHeaderSize, query.question_end - kHeaderSize);
  set_count(response, 4, 1);

  constexpr size_t kOptRecordBytes = 11;
  const size_t max_records_end = max_size - (query.has_edns ? kOptRecordBytes : 0);
  const uint16_t address_type = answer.ipv6_prefix != 0 ? kTypeAaaa : kTypeA;
  const uint16_t type = answer.ptr_name.empty() ? address_type : kTypePtr;
  size_t count = 0;
  for (const std::string& data : rdata_of(answer)) {
    const size_t before = response.size();
    add_record(response, type, data);
    if (response.size() > max_records_end) {
      response.resize(before);
      response[2] = static_cast<char>(response[2] | kFlagTc);
      break;
    }
    ++count;
  }
  set_count(response, 6, count);

  if (query.has_edns) {
    response += '\0';  // the root
    append_u16(response, kTypeOpt);
    append_u16(response, kMaxEdnsUdpBytes);
    append_u32(response, static_cast<uint32_t>(answer.rcode) >> 4 << 24);  // RFC 6891 §6.1.3
    append_u16(response, 0);
    set_count(response, 10, 1);
  }
  return response;
}

std::string error_response(std::string_view message, Rcode rcode) {
  ES_ASSERT(is_query(message));
  const auto query = read_question(message);
  if (!query) return header_for(message, rcode);
  return make_response(message, *query, Answer{rcode, {}, {}}, kMaxPlainUdpBytes);
}

bool has_rcode(std::string_view response, Rcode rcode) {
  return response.size() >= kHeaderSize && (response[3] & 0xf) == static_cast<int>(rcode);
}

bool is_conclusive(std::string_view response) {
  return has_rcode(response, Rcode::kNoError) || has_rcode(response, Rcode::kNxDomain);
}

bool has_truncation_flag(std::string_view response) {
  return response.size() >= kHeaderSize && (byte_at(response, 2) & kFlagTc) != 0;
}

bool is_encodable_name(std::string_view name) {
  std::string bytes;
  return append_name(bytes, name) && bytes.size() <= kMaxNameBytes;
}

}  // namespace es::dns
