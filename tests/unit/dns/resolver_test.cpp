#include "core/base/text.h"
#include "core/dns/last_answers.h"
#include "core/dns/resolver_config.h"
#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

TEST_CASE("a name gets the search domains as resolv.conf(5) says") {
  struct Case {
    std::string config;
    std::string name;
    std::string names;
  };
  const Case cases[] = {{"", "nas", "nas"},
                        {"search a\tb. # c", "nas", "nas.a nas.b nas"},
                        {"search a\ndomain b\r\n", "x.org", "x.org x.org.b"},
                        {"search a\noptions edns0 ndots:2", "x.org", "x.org.a x.org"},
                        {"search .", "nas", "nas"},
                        {"search a", "nas.", "nas"},
                        {"search a", "nas.local", "nas.local"}};
  for (const Case& one : cases)
    CHECK(joined_with(search_names(one.config, one.name), " ") == one.names);
}

TEST_CASE("name servers and hosts are addresses") {
  CHECK(joined_with(name_servers_in("nameserver x\n#nameserver ::2\nnameserver fe80::1%eth0"),
                    " ") == "fe80::1%eth0");
  CHECK(joined_with(addresses_in_hosts("::2 a NAS\n::3 b # nas\nx nas\n10.0.0.1\tnas", "nas."),
                    " ") == "::2 10.0.0.1");
}

TEST_CASE("a query is made only for a valid name, and its answer may have IPv6") {
  for (const std::string& name : {std::string(), std::string("a..b"), std::string(64, 'a')})
    CHECK_FALSE(make_query(name, kTypeA));
  const std::string made = make_query("a.org", kTypeAaaa).value();
  CHECK(made.substr(2) == query("a.org", kTypeAaaa).substr(2));
  const Answer answer{Rcode::kNoError, {1}, {}, uint64_t{0xfd} << 56};
  const std::string bytes =
      make_response(made, std::get<Query>(parse_query(made)), answer, kMaxPlainUdpBytes);
  CHECK(joined_with(ipv6_addresses_in(bytes), " ") == "fd00::1");
}

TEST_CASE("the card gets a new host at once, its changes once a day, and no denial") {
  struct Step {
    int hour;
    std::vector<std::string> addresses;
    bool is_saved;
  };
  const Step steps[] = {{0, {}, false},     {1, {"a", "b"}, true}, {2, {"b", "c"}, false},
                        {3, {"c"}, true},   {4, {"d"}, false},     {27, {"d"}, true},
                        {60, {"d"}, false}, {61, {}, false},       {62, {"d"}, false},
                        {63, {"e"}, true},  {99, {}, false}};
  LastAnswers memory;
  LastAnswers card;
  for (const Step& step : steps) {
    CAPTURE(step.hour);
    CHECK(memory.record(Instant{0} + hours(step.hour), "host", step.addresses, card) ==
          step.is_saved);
    CHECK((memory.addresses_of("host") == step.addresses));
    if (step.is_saved) card = memory.for_card();
  }
}

TEST_CASE("the host that was not looked up for the longest time is forgotten") {
  LastAnswers answers;
  for (size_t i = 0; i < kMaxLastAnswers; ++i) {
    answers.record({}, "receiver", {"a"}, {});
    answers.record({}, std::to_string(i), {"b"}, {});
  }
  CHECK(answers.addresses_of("0").empty());
  CHECK_FALSE(answers.addresses_of("receiver").empty());
}

}  // namespace es::dns
