// Messages of the kernel, which may be cut off.

#include "platform/linux/dataplane/icmp_echo.h"
#include "platform/linux/dataplane/legacy_iptables.h"
#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/nftables/nft_contents.h"
#include "platform/linux/dataplane/nftables/rule_evaluation.h"
#include "platform/linux/dataplane/tcp_syn.h"
#include "tests/fuzz/input.h"

using namespace es;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string messages(reinterpret_cast<const char*>(data), size);
  static_cast<void>(dataplane::is_about_table(messages));
  static_cast<void>(dataplane::is_about_foreign_table(messages));
  static_cast<void>(dataplane::may_affect_data_paths(messages, [](int) { return "es--probe"; }));
  static_cast<void>(dataplane::echo_reply_source(messages, 0));
  static_cast<void>(dataplane::syn_reply_source(messages, 0));
  static_cast<void>(dataplane::listed_rules_accept(messages, "INPUT", {"e", "", false, 1, 6, 22}));
  static_cast<void>(dataplane::first_error(messages));
  static_cast<void>(dataplane::counted_packets(messages));
  static_cast<void>(dataplane::generic_family_id(messages));
  static_cast<void>(dataplane::chains_at_hook(messages, 2));
  static_cast<void>(dataplane::has_rule_that_drops_all(messages));
  const dataplane::TableRules rules(messages);
  static_cast<void>(rules.uses_chain("forward"));
  static_cast<void>(rules.accepts({2, "filter", "forward", true}, {"es-0", "", true, 1, 6, 2377}));
  dataplane::nft::Contents().read(messages);
  static_cast<void>(dataplane::wireguard_keys(messages));
  static_cast<void>(dataplane::route_destinations(messages, 1, dataplane::RouteTables::kAll));
  static_cast<void>(dataplane::failed_devices(messages));
  static_cast<void>(dataplane::is_about_host_interface(messages));
  for (const std::string& entry : dataplane::find_conntrack_entries({{0x0a010002}, {53}}, messages))
    ES_ASSERT(entry.size() <= messages.size());
  return 0;
}
