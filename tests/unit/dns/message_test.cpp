#include "core/dns/message.h"

#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

namespace {

Code refusal_of(const std::string& message) {
  const auto read = read_query(message);
  const Code* code = std::get_if<Code>(&read);
  return code == nullptr ? Code::kOk : *code;
}

Answer many_addresses(uint32_t count) {
  Answer answer;
  for (uint32_t i = 0; i < count; ++i) answer.addresses.push_back(0x0a000000 + i);
  return answer;
}

std::string response_to(const std::string& message, const Answer& answer, size_t max_size) {
  return respond(message, std::get<Query>(read_query(message)), answer, max_size);
}

}  // namespace

TEST_CASE("a query is read, and its name is in lower case") {
  const Query read = std::get<Query>(read_query(query("Web.Example")));
  CHECK(read.name == "web.example");
  CHECK(read.type == kAddressType);
  CHECK(read.max_datagram == 512);
  CHECK(std::get<Query>(read_query(query(""))).name.empty());
  CHECK(std::get<Query>(read_query(extended_query("web", 1'232))).max_datagram == 1'232);
  CHECK(std::get<Query>(read_query(extended_query("web", 10))).max_datagram == 512);
}

TEST_CASE("a dot inside a label does not end the label") {
  std::string message = query("a-b");
  message[14] = '.';
  CHECK(std::get<Query>(read_query(message)).name == "a\\.b");
}

TEST_CASE("only queries get an answer") {
  CHECK_FALSE(is_query(""));
  CHECK_FALSE(is_query(query("web").substr(0, 11)));
  std::string response = query("web");
  response[2] = static_cast<char>(0x81);
  CHECK_FALSE(is_query(response));
  CHECK(is_query(query("web")));
}

TEST_CASE("a query that cannot be answered is refused with a reason") {
  const std::string good = query("web");
  for (size_t size = 12; size < good.size(); ++size) {
    CAPTURE(size);
    CHECK(refusal_of(good.substr(0, size)) == Code::kFormatError);
  }
  std::string two_questions = good;
  two_questions[5] = 2;
  CHECK(refusal_of(two_questions) == Code::kFormatError);
  std::string pointer_to_itself = good;
  pointer_to_itself.replace(12, 2, "\xc0\x0c");
  CHECK(refusal_of(pointer_to_itself) == Code::kFormatError);
  CHECK(refusal_of(query(std::string(64, 'a'))) == Code::kFormatError);
  std::string long_name(63, 'a');
  for (int i = 0; i < 3; ++i) long_name += "." + std::string(63, 'a');
  CHECK(refusal_of(query(long_name)) == Code::kFormatError);
  CHECK(refusal_of(query(long_name.substr(0, 253))) == Code::kOk);
  std::string missing_record = good;
  missing_record[11] = 1;
  CHECK(refusal_of(missing_record) == Code::kFormatError);
  const std::string extended = extended_query("web", 1'232);
  CHECK(refusal_of(extended.substr(0, extended.size() - 1)) == Code::kFormatError);
  std::string notification = good;
  notification[2] = 4 << 3;
  CHECK(refusal_of(notification) == Code::kNotImplemented);
  CHECK(refusal_of(query("web", 252)) == Code::kNotImplemented);  // zone transfer
  CHECK(refusal_of(query("web", 1, 3)) == Code::kRefused);        // CHAOS
}

TEST_CASE("a response repeats the question as it was asked") {
  const std::string asked = query("WeB");
  const std::string response = response_to(asked, {Code::kOk, {0x0a010203}, {}}, 512);
  CHECK(response.substr(0, 2) == asked.substr(0, 2));
  CHECK(response.substr(12, asked.size() - 12) == asked.substr(12));
  CHECK(code_of(response) == 0);
  CHECK(records_in(response) == 1);
  CHECK(response.ends_with(std::string("\0\4\x0a\1\2\3", 6)));
}

TEST_CASE("a response that does not fit says so") {
  const std::string small = response_to(query("web"), many_addresses(100), 512);
  CHECK(small.size() <= 512);
  CHECK(is_truncated(small));
  CHECK(records_in(small) == (512 - 12 - 9) / 16);
  const std::string large = response_to(extended_query("web", 4'096), many_addresses(100), 4'096);
  CHECK_FALSE(is_truncated(large));
  CHECK(records_in(large) == 100);
  CHECK(number_at(large, 10) == 1);  // the response is extended, too
}

TEST_CASE("the name for an address") {
  const std::string response =
      response_to(query("1.0.0.10.in-addr.arpa", kPointerType), {Code::kOk, {}, "web.1.x"}, 512);
  CHECK(response.ends_with(encoded_name("web.1.x")));
}

TEST_CASE("a refusal repeats the question, if it can be read") {
  const std::string asked = query("Example.org");
  const std::string response = refuse(asked, Code::kServerFailure);
  CHECK(code_of(response) == 2);
  CHECK(response.substr(4) == asked.substr(4));
  CHECK(refuse(asked.substr(0, 15), Code::kFormatError).size() == kHeaderSize);
}

}  // namespace es::dns
