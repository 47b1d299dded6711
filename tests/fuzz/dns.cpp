// DNS queries of tasks: any bytes get a well-formed response that fits, or are relayed, or get
// none.

#include "core/dns/name_table.h"
#include "core/dns/response_cache.h"
#include "tests/fuzz/input.h"

using namespace es;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static const NetworkId kNetwork{{1, 1}};
  static const TaskId kClient{{2, 2}};
  static dns::NameTable names = [] {
    dns::NameTable made;
    std::vector<wire::NetworkState> state = {
        wire::NetworkRange{kNetwork, {10u << 24, 8}, false, "n"},
        wire::ServiceEntry{{{3, 3}}, "web", {{kNetwork, {"a"}, 0}}, {}}};
    for (uint32_t i = 0; i < 60; ++i) {
      state.push_back(wire::Endpoint{
          {{2, 2 + i}}, {{4, 4}}, {{3, 3}}, i, true, {{kNetwork, (10u << 24) + 2 + i, 8}}, {}});
    }
    made.update(state, {});
    return made;
  }();
  fuzz::Input input(data, size);
  const size_t max_size = input.below(2) == 0 ? 0 : dns::kMaxTcpBytes;
  const std::string message = input.rest();
  for (const size_t at : dns::ttl_offsets(message).value_or(std::vector<size_t>()))
    ES_ASSERT(at + 4 <= message.size());
  ES_ASSERT(dns::addresses_in(message).size() <= message.size());
  const auto response = names.respond(kClient, message, max_size);
  if (!response || response->empty()) return 0;
  ES_ASSERT(response->size() >= 12 && response->size() <= std::max<size_t>(max_size, 4'096));
  ES_ASSERT(response->substr(0, 2) == message.substr(0, 2));
  ES_ASSERT(!dns::is_query(*response));
  return 0;
}
