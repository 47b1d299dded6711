// What the daemon's resolver reads: names, resolv.conf, hosts, responses, and its saved answers.

#include "core/dns/last_answers.h"
#include "core/dns/message.h"
#include "core/dns/resolver_config.h"
#include "core/dns/response_cache.h"
#include "core/model/address.h"
#include "core/wire/codec.h"

using namespace es;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  ES_ASSERT(dns::name_servers_in(bytes).size() <= 3);
  for (const std::string& name : dns::search_names(bytes, "nas")) {
    const auto query = dns::make_query(name, dns::kTypeA);
    ES_ASSERT(!query || std::holds_alternative<dns::Query>(dns::parse_query(*query)));
  }
  for (const std::string& one : dns::addresses_in_hosts(bytes, "nas"))
    ES_ASSERT(is_numeric_ip(one));
  for (const std::string& one : dns::ipv6_addresses_in(bytes)) ES_ASSERT(is_numeric_ip(one));

  dns::ResponseCache cache;
  cache.insert({}, "key", bytes);
  ES_ASSERT(cache.find_stale({}, "key", "id").value_or(bytes).size() == size);

  dns::LastAnswers answers = wire::decode<dns::LastAnswers>(bytes).value_or(dns::LastAnswers());
  answers.record({}, "a", {"::1"}, answers.for_card());
  ES_ASSERT(answers.hosts.size() <= dns::kMaxLastAnswers && !answers.addresses_of("a").empty());
  return 0;
}
