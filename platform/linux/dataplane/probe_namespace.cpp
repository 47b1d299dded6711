#include "platform/linux/dataplane/probe_namespace.h"

#include <net/if.h>

#include <utility>
#include <vector>

#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

namespace {

constexpr const char* kProbeInnerDevice = "eth0";
constexpr uint32_t kProbeGateway = kProbeAddress - 1;
// The largest one, so that it need not follow that of the tunnel.
constexpr uint32_t kProbeMtu = 65'535;

// Sets up one end of the veth pair, in the present namespace. Repeating this changes nothing.
Status set_up_probe_device(const char* name, uint32_t other_end, bool is_new) {
  if (is_new) ES_CHECK(prepare_device(name, false));
  const auto device = static_cast<int>(if_nametoindex(name));
  std::vector<Message> messages;
  messages.push_back(bring_up(device));
  messages.push_back(add_neighbour(device, other_end, mac_of(other_end)));
  messages.push_back(add_route(device, other_end));
  if (other_end == kProbeGateway) {
    messages.push_back(dataplane::add_address(device, kProbeAddress));
    messages.push_back(add_default_route(device, kProbeGateway));
  }
  return change_routes(std::move(messages), "cannot set up the network of the probe");
}

Result<NetworkNamespace> try_probe_namespace(const std::string& path) {
  const bool is_new = if_nametoindex(kProbeDevice) == 0;
  if (is_new) NetworkNamespace::remove(path);
  ES_TRY(NetworkNamespace netns,
         is_new ? NetworkNamespace::create(path) : NetworkNamespace::open(path));
  if (is_new) {
    ES_CHECK(
        change_routes(create_veth({kProbeMtu, kProbeDevice, mac_of(kProbeGateway),
                                   kProbeInnerDevice, mac_of(kProbeAddress), netns.descriptor()}),
                      "cannot create the network device of the probe"));
  }
  ES_CHECK(
      netns.run([&] { return set_up_probe_device(kProbeInnerDevice, kProbeGateway, is_new); }));
  ES_CHECK(set_up_probe_device(kProbeDevice, kProbeAddress, is_new));
  return netns;
}

}  // namespace

Result<NetworkNamespace> set_up_probe_namespace(const std::string& path) {
  auto netns = try_probe_namespace(path);
  if (!netns.ok()) remove_probe_namespace(path);
  return netns;
}

void remove_probe_namespace(const std::string& path) {
  if (if_nametoindex(kProbeDevice) != 0)
    static_cast<void>(change_routes(delete_device(kProbeDevice), "").ok());
  NetworkNamespace::remove(path);
}

}  // namespace es::dataplane
