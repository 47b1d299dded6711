#include "platform/linux/dataplane/kernel_support.h"

#include <fcntl.h>

#include <iterator>

#include "core/dns/name_table.h"
#include "platform/linux/dataplane/balancer.h"
#include "platform/linux/dataplane/firewall.h"
#include "platform/linux/dataplane/namespace.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/dataplane/netlink/wireguard.h"
#include "platform/linux/dataplane/return_path.h"
#include "platform/linux/os/file.h"

namespace es::dataplane {

namespace {

// Any addresses would do: nothing leaves the namespace.
constexpr uint32_t kNode = 10u << 24 | 1;
constexpr uint32_t kVip = 10u << 24 | 2;
constexpr uint32_t kTask = 10u << 24 | 3;
constexpr Subnet kRange{10u << 24, 24};
constexpr uint32_t kMtu = 1500;
constexpr uint64_t kIpv6Prefix = uint64_t{0xfd} << 56;

// A service with one task, so that the firewall contains every kind of rule.
std::vector<Message> sample_frontends(uint64_t ipv6_prefix) {
  const NetworkId network{{1}};
  const NetworkId ingress{{2}};
  const ServiceId service{{3}};
  wire::Endpoint task;
  task.id = TaskId{{4}};
  task.service = service;
  task.is_running = true;
  task.addresses = {{network, kTask, 24}, {ingress, kTask, 32}};
  for (NetworkAddress& one : task.addresses) one.ipv6_prefix = ipv6_prefix;
  wire::NetworkRange range{network, kRange};
  range.ipv6_prefix = ipv6_prefix;
  const std::vector<wire::NetworkState> state{
      range,
      wire::ServiceEntry{service, "", {{network, {}, kVip}}, {PublishedPort{"", {}, 80, 80}}},
      task};
  dns::NameTable names;
  Balancer balancer(names, 0);
  balancer.mark_changed(state, {});
  names.update(state, {});
  return balancer.changes();
}

// `ipv6_prefix`: 0 to try IPv4 only
Status install_sample(uint64_t ipv6_prefix) {
  FirewallSpec rules;
  rules.networks = {kRange};
  if (ipv6_prefix != 0) rules.networks.insert(IpRange(ipv6_prefix));
  rules.encrypted = rules.ingress = rules.networks;
  rules.nodes = {kNode};
  rules.has_ipv6 = ipv6_prefix != 0;
  rules.keeps_sources = {std::begin(kFamilies), std::end(kFamilies)};
  if (ipv6_prefix != 0)
    ES_CHECK(change_routes(add_return_rule({ipv6_prefix, kNode}, return_rule_priority()),
                           "cannot add a routing rule"));
  NetlinkSocket socket(NETLINK_NETFILTER);
  const auto installed = install_firewall(socket, rules, sample_frontends(ipv6_prefix), false);
  return installed.ok() ? Status() : installed.error();
}

Status request(Message message) {
  return change_routes(std::move(message), "cannot create a network device");
}

}  // namespace

std::string NetworkSupport::warning() const {
  if (!tasks.ok())
    return "tasks on this node cannot have networks, except host and none: " +
           tasks.error().message;
  if (overlay.ok() && policy_routing.ok()) return {};
  if (overlay.ok())
    return "tasks on this node do not see the addresses of clients of other nodes, because the "
           "kernel has no policy routing: " +
           policy_routing.error().message;
  return "this node cannot use overlay networks or the routing mesh, because the kernel has no "
         "VXLAN: " +
         overlay.error().message;
}

NetworkSupport try_networks() {
  NetworkSupport support;
  const auto try_tasks = []() -> Status {
    ES_TRY(const os::FileHandle here, os::open_file("/proc/thread-self/ns/net", O_RDONLY));
    ES_CHECK(
        request(create_veth({kMtu, "outer", mac_of(kNode), "inner", mac_of(kTask), here.get()})));
    return install_sample(0);
  };
  // Also 1 if somebody has switched it off for all devices, or on the kernel's command line.
  const bool has_ipv6 =
      os::read_small_file("/proc/sys/net/ipv6/conf/lo/disable_ipv6").value_or("1").starts_with('0');
  const Status tried = NetworkNamespace::run_temporary([&]() -> Status {
    support.tasks = try_tasks();
    support.overlay = request(create_vxlan({kOverlayDevice, {.mac = mac_of(kNode)}, kMtu, kNode}));
    support.policy_routing =
        change_routes(add_return_rule(kNode, return_rule_priority()), "cannot add a routing rule");
    support.ipv6 =
        has_ipv6 ? install_sample(kIpv6Prefix) : Status(not_found("this node does not use IPv6"));
    return {};
  });
  if (!tried.ok()) support.tasks = support.overlay = support.ipv6 = support.policy_routing = tried;
  return support;
}

Result<std::string> try_encrypted_networks(std::string_view private_key) {
  WireGuardKeys keys;
  const auto make_device = [&]() -> Status {
    ES_CHECK(request(create_wireguard(kEncryptedDevice)));
    ES_TRY(WireGuard device, WireGuard::open(kEncryptedDevice));
    ES_CHECK(device.set_key(private_key, kEncryptedPort));
    ES_TRY(keys, device.keys());
    return {};
  };
  ES_CHECK(NetworkNamespace::run_temporary(make_device));
  return keys.own;
}

}  // namespace es::dataplane
