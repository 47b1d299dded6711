#include "doctest/doctest.h"

#include "core/dns/name_table.h"

namespace es::dns {

TEST_CASE("a task that may still answer gets traffic only while no better one exists") {
  // r: running; f: a fallback; -: neither. The node is alive (a), lost (l), or lost but answers probes (p).
  const std::pair<std::string, std::string> cases[] = {
      {"ra fa", "1"}, {"-a fa", "2"}, {"rl fa", "2"}, {"rl fp", "1"},
      {"fl fp", "2"}, {"fl -a", ""},  {"ra rp", "1"}, {"fa fa", "12"},
  };
  constexpr ServiceId kService{{9, 9}};
  for (const auto& [tasks, expected] : cases) {
    const std::string& given = tasks;
    CAPTURE(given);
    NameTable names;
    for (uint32_t i = 0; i < 2; ++i) {
      const char task = given[3 * i];
      const char node = given[3 * i + 1];
      names.update({wire::Endpoint{
                       {{1, i}}, {{2, i}}, kService, i + 1, task == 'r', {}, {}, {}, task == 'f'}},
                   {});
      names.mark_node({{2, i}}, node != 'a', node == 'p');
    }
    std::string slots;
    for (const wire::Endpoint* one : names.running_tasks(kService))
      slots += std::to_string(one->slot);
    CHECK(slots == expected);
  }
}

TEST_CASE("the answer of an mDNS responder may lack the question, and have the cache-flush bit") {
  using namespace std::string_literals;
  const std::string response =
      "\0\1\x84\0\0\0\0\1\0\0\0\0\1a\5local\0\0\1\x80\1\0\0\0\x78\0\4\xc0\0\2\7"s;
  CHECK(addresses_in(response) == std::vector<uint32_t>{0xc0000207});
  for (size_t size = 0; size < response.size(); ++size)
    CHECK(addresses_in(response.substr(0, size)).empty());
}

}  // namespace es::dns
