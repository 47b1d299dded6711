// Messages of the kernel, which may be cut off.

#include "platform/linux/network/kernel_messages.h"
#include "platform/linux/network/nft_contents.h"
#include "tests/fuzz/input.h"

using namespace es;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string messages(reinterpret_cast<const char*>(data), size);
  static_cast<void>(network::is_about_table(messages));
  static_cast<void>(network::first_error(messages));
  static_cast<void>(network::counted_packets(messages));
  static_cast<void>(network::family_number(messages));
  static_cast<void>(network::chains_at_hook(messages, 2));
  static_cast<void>(network::has_rule_that_drops_all(messages));
  network::nft::Contents().read(messages);
  static_cast<void>(network::wireguard_keys(messages));
  static_cast<void>(network::route_destinations(messages));
  static_cast<void>(network::damaged_devices(messages));
  for (const std::string& flow : network::find_flows({{0x0a010002}, {53}}, messages))
    ES_ASSERT(flow.size() <= messages.size());
  return 0;
}
