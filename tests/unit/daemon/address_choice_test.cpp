#include "services/daemon/membership/address_choice.h"

#include "core/model/ipv4.h"
#include "doctest/doctest.h"

namespace es::daemon {

namespace {

const LocalAddress kCable{"eth0", "10.0.0.2", "10.0.0.0/24"};
const LocalAddress kWifi{"wlan0", "192.168.1.2", "192.168.1.0/24", true, true};
const LocalAddress kZeroconf{"eth0", "169.254.3.4", "169.254.0.0/16"};
const LocalAddress kDockerBridge{"docker0", "172.17.0.1", "172.17.0.0/16"};

}  // namespace

TEST_CASE("a node prefers its initial address, and takes none that other nodes cannot use") {
  const LocalAddress ipv6{"eth0", "fd88::2", "fd88::/64", true, true, false, false, true};
  const LocalAddress vpn{"tun0", "100.64.0.2", "", true, true, true};
  const LocalAddress unplugged{"eth1", "10.1.0.2", "10.1.0.0/24", false};
  const LocalAddress compose{"br-0123456789ab", "172.18.0.1", "172.18.0.0/16"};
  const LocalAddress bridged{"br-lan", "10.0.0.2", "10.0.0.0/24"};
  const LocalAddress gadget{"usb0", "10.55.0.1", "10.55.0.0/29"};
  const LocalAddress kept{
      .interface = "eth1", .ip = "10.0.0.3", .range = "10.0.0.0/24", .is_kept = true};
  struct Case {
    const char* name;
    std::vector<LocalAddress> addresses;
    const char* initial;
    const char* known;
    const char* best;
  };
  const Case cases[] = {
      {"the default route", {kCable, kWifi}, "", "", "192.168.1.2"},
      {"not a VPN", {vpn, kCable}, "", "", "10.0.0.2"},
      {"a carrier", {unplugged, kZeroconf}, "", "", "169.254.3.4"},
      {"a lease before link-local", {kZeroconf, kCable}, "", "", "10.0.0.2"},
      {"nothing usable", {ipv6, kDockerBridge, compose}, "10.0.0.2", "10.0.0.2", ""},
      {"a bridge to the LAN", {bridged}, "", "", "10.0.0.2"},
      {"a fallback", {kDockerBridge, kWifi}, "10.0.0.2", "10.0.0.2", "192.168.1.2"},
      {"the address is back", {kWifi, kCable}, "10.0.0.2", "192.168.1.2", "10.0.0.2"},
      {"a new lease", {kWifi, kCable}, "10.0.0.9", "192.168.1.2", "10.0.0.2"},
      {"a lease in a new subnet", {gadget, kWifi}, "10.0.0.2", "10.55.0.1", "192.168.1.2"},
      {"no change without a reason", {gadget, kCable}, "10.9.0.2", "10.0.0.2", "10.0.0.2"},
      {"a lease before a kept address", {kept, kCable}, "10.0.0.3", "10.0.0.3", "10.0.0.2"},
      {"but not that of an uplink", {kWifi, kept}, "10.0.0.3", "192.168.1.2", "10.0.0.3"},
      {"a cluster without DHCP", {kWifi, kZeroconf}, "169.254.3.4", "192.168.1.2", "169.254.3.4"},
      {"another link-local address", {kZeroconf, kWifi}, "169.254.9.9", "", "192.168.1.2"},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const auto ranked = ranked_addresses(one.addresses, one.initial, one.known);
    CHECK((ranked.empty() ? std::string() : ranked.front().ip) == one.best);
  }
}

TEST_CASE("a manager on another network is reached through its address on this one") {
  struct Case {
    const char* name;
    std::vector<std::string> ips;
    std::vector<LocalAddress> addresses;  // the first is that of the node
    const char* gateway;
  };
  const Case cases[] = {
      {"only a cable", {"192.168.1.1", "10.0.0.1"}, {kCable}, "10.0.0.1"},
      {"without DHCP", {"192.168.1.1", "169.254.8.8"}, {kZeroconf}, "169.254.8.8"},
      {"on both networks", {"192.168.1.1", "10.0.0.1"}, {kCable, kWifi}, ""},
      {"on the advertised network", {"192.168.1.1", "10.0.0.1"}, {kWifi}, ""},
      {"the node uses another network", {"100.64.0.1", "10.0.0.1"}, {kWifi, kCable}, ""},
      {"both have Docker", {"192.168.1.1", "172.17.0.1"}, {kCable, kDockerBridge}, ""},
      {"one address", {}, {kCable}, ""},
      {"nonsense", {"x", "10.0.0.1"}, {kCable}, ""},
  };
  for (const Case& one : cases) {
    CAPTURE(one.name);
    const wire::ManagerAddress manager{{}, 1, {}, one.ips};
    const auto gateways = gateways_to({manager}, one.addresses.front().ip, one.addresses);
    CHECK((gateways.empty() ? std::string() : ipv4_text(gateways.begin()->second)) == one.gateway);
  }
}

}  // namespace es::daemon
