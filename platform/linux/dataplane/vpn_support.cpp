#include "platform/linux/dataplane/vpn_support.h"

#include <net/if.h>

#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

namespace {

Status add_subnet_routes(const std::vector<NetworkAddress>& addresses) {
  const auto device = static_cast<int>(if_nametoindex("eth0"));
  std::vector<Message> messages;
  for (const NetworkAddress& one : addresses) {
    const Subnet subnet =
        is_shared(one) ? Subnet::around(one.address, one.prefix_bits) : Subnet{one.address, 32};
    messages.push_back(add_shadowed_route(device, subnet));
  }
  return change_routes(std::move(messages), "cannot add the subnet routes of the task");
}

}  // namespace

Status prepare_for_vpn(const std::string& namespace_path,
                       const std::vector<NetworkAddress>& addresses) {
  ES_TRY(const NetworkNamespace netns, NetworkNamespace::open(namespace_path));
  return netns.run([&] { return add_subnet_routes(addresses); });
}

}  // namespace es::dataplane
