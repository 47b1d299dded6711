#include "core/dns/message.h"

#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

namespace {

Rcode rejection_of(const std::string& message) {
  const auto read = parse_query(message);
  const Rcode* rcode = std::get_if<Rcode>(&read);
  return rcode == nullptr ? Rcode::kNoError : *rcode;
}

Answer many_addresses(uint32_t count) {
  Answer answer;
  for (uint32_t i = 0; i < count; ++i) answer.addresses.push_back(0x0a000000 + i);
  return answer;
}

std::string response_to(const std::string& message, const Answer& answer, size_t max_size) {
  return make_response(message, std::get<Query>(parse_query(message)), answer, max_size);
}

}  // namespace

TEST_CASE("a query is read, and its name is in lower case") {
  const Query read = std::get<Query>(parse_query(query("Web.Example")));
  CHECK(read.name == "web.example");
  CHECK(read.type == kTypeA);
  CHECK(read.udp_payload_size == 512);
  CHECK(std::get<Query>(parse_query(query(""))).name.empty());
  CHECK(std::get<Query>(parse_query(edns_query("web", 1'232))).udp_payload_size == 1'232);
  CHECK(std::get<Query>(parse_query(edns_query("web", 10))).udp_payload_size == 512);
}

TEST_CASE("a dot inside a label does not end the label") {
  std::string message = query("a-b");
  message[14] = '.';
  CHECK(std::get<Query>(parse_query(message)).name == "a\\.b");
}

TEST_CASE("only queries get a response") {
  CHECK_FALSE(is_query(""));
  CHECK_FALSE(is_query(query("web").substr(0, 11)));
  std::string response = query("web");
  response[2] = static_cast<char>(0x81);
  CHECK_FALSE(is_query(response));
  CHECK(is_query(query("web")));
}

TEST_CASE("a malformed or unsupported query is rejected with an RCODE") {
  const std::string good = query("web");
  for (size_t size = 12; size < good.size(); ++size) {
    CAPTURE(size);
    CHECK(rejection_of(good.substr(0, size)) == Rcode::kFormErr);
  }
  std::string two_questions = good;
  two_questions[5] = 2;
  CHECK(rejection_of(two_questions) == Rcode::kFormErr);
  std::string pointer_to_itself = good;
  pointer_to_itself.replace(12, 2, "\xc0\x0c");
  CHECK(rejection_of(pointer_to_itself) == Rcode::kFormErr);
  CHECK(rejection_of(query(std::string(64, 'a'))) == Rcode::kFormErr);
  std::string long_name(63, 'a');
  for (int i = 0; i < 3; ++i) long_name += "." + std::string(63, 'a');
  CHECK(rejection_of(query(long_name)) == Rcode::kFormErr);
  CHECK(rejection_of(query(long_name.substr(0, 253))) == Rcode::kNoError);
  std::string missing_record = good;
  missing_record[11] = 1;
  CHECK(rejection_of(missing_record) == Rcode::kFormErr);
  const std::string extended = edns_query("web", 1'232);
  CHECK(rejection_of(extended.substr(0, extended.size() - 1)) == Rcode::kFormErr);
  std::string notification = good;
  notification[2] = 4 << 3;
  CHECK(rejection_of(notification) == Rcode::kNotImp);
  CHECK(rejection_of(query("web", 252)) == Rcode::kNotImp);    // zone transfer
  CHECK(rejection_of(query("web", 1, 3)) == Rcode::kRefused);  // CHAOS
}

TEST_CASE("a response repeats the question as it was asked") {
  const std::string request = query("WeB");
  const std::string response = response_to(request, {Rcode::kNoError, {0x0a010203}, {}}, 512);
  CHECK(response.substr(0, 2) == request.substr(0, 2));
  CHECK(response.substr(12, request.size() - 12) == request.substr(12));
  CHECK(rcode_of(response) == 0);
  CHECK(answer_count(response) == 1);
  CHECK(response.ends_with(std::string("\0\4\x0a\1\2\3", 6)));
}

TEST_CASE("a response that does not fit has the TC bit") {
  const std::string small = response_to(query("web"), many_addresses(100), 512);
  CHECK(small.size() <= 512);
  CHECK(is_truncated(small));
  CHECK(answer_count(small) == (512 - 12 - 9) / 16);
  const std::string large = response_to(edns_query("web", 4'096), many_addresses(100), 4'096);
  CHECK_FALSE(is_truncated(large));
  CHECK(answer_count(large) == 100);
  CHECK(u16_at(large, 10) == 1);  // the response has an OPT record, too
}

TEST_CASE("a PTR record") {
  const std::string response =
      response_to(query("1.0.0.10.in-addr.arpa", kTypePtr), {Rcode::kNoError, {}, "web.1.x"}, 512);
  CHECK(response.ends_with(encoded_name("web.1.x")));
}

TEST_CASE("an error response repeats the question, if it can be read") {
  const std::string request = query("Example.org");
  const std::string response = error_response(request, Rcode::kServFail);
  CHECK(rcode_of(response) == 2);
  CHECK(response.substr(4) == request.substr(4));
  CHECK(error_response(request.substr(0, 15), Rcode::kFormErr).size() == kHeaderSize);
}

}  // namespace es::dns
