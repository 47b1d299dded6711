#include <arpa/inet.h>

#include "core/identity/join_token.h"
#include "platform/linux/board/network_profiles.h"
#include "platform/linux/dataplane/host_addresses.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "platform/linux/transport/interfaces.h"
#include "platform/linux/transport/probes.h"
#include "services/client/console/document.h"
#include "services/client/engine/ssh_url.h"
#include "services/onboard/doctor/checks.h"

namespace es::client {

namespace {

// Must exceed the 1 s after which TCP retransmits a lost SYN (RFC 6298).
constexpr Duration kConnectTimeout = seconds(3);

bool is_member(const Report& report) { return !text_at(report.info, "/Swarm/NodeID").empty(); }

void check_ports(Report& report) {
  if (is_member(report)) return report.add_result("ports", {}, "the daemon is listening");
  if (report.info.is_null() && !report.require_root("ports")) return;  // a daemon may be using them
  const SocketAddress& control = report.settings.listen;
  const SocketAddress gossip{control.ip, report.settings.gossip_port};
  std::vector<std::string> errors;
  for (const Status& bound :
       {transport::try_to_bind(control, SOCK_STREAM), transport::try_to_bind(gossip, SOCK_STREAM),
        transport::try_to_bind(gossip, SOCK_DGRAM)}) {
    if (!bound.ok() && errors.empty())
      errors.push_back(
          bound.error().message +
          "; stop the program that `ss -tulpn` shows, or set listen-addr and gossip-port");
  }
  report.add_results("ports", errors, "the ports of the daemon are free");
}

void check_addresses(Report& report) {
  if (!report.require_root("addresses")) return;
  const std::vector<transport::Interface> interfaces = transport::lan_interfaces();
  std::vector<std::string> errors;
  if (!transport::has_lan())
    errors.emplace_back(
        "this board has no IPv4 address on a LAN; check its cable, Wi-Fi or DHCP server");
  const auto conflicts = transport::find_address_conflicts();
  if (!conflicts.ok()) return report.add_note("addresses", conflicts.error().message);
  for (const transport::AddressConflict& conflict : *conflicts)
    errors.push_back("the machine " + conflict.mac + " also uses " + conflict.ip +
                     "; give one of the two another address");
  for (const Json& network :
       is_member(report) ? report.engine.get("/networks").value_or({}) : Json()) {
    const auto subnet = parse_subnet(text_at(network, "/IPAM/Config/0/Subnet"));
    for (const transport::Interface& one : interfaces) {
      if (subnet && subnet->contains(ntohl(one.address.s_addr)))
        errors.push_back("network " + text_at(network, "/Name") + " (" + subnet->to_string() +
                         ") overlaps the LAN at " + one.name +
                         (flag_at(network, "/Ingress")
                              ? "; give the LAN another range at its router"
                              : "; create it again with another --subnet"));
    }
  }
  report.add_results("addresses", errors, "nothing else uses the addresses of this board");
}

void check_dhcp_timeout(Report& report) {
  if (!os::exists("/run/NetworkManager")) return;
  const std::string path = "/usr/lib/NetworkManager/conf.d/edgeswarm.conf";
  if (os::read_small_file(path).value_or("").find("\nipv4.dhcp-timeout=") == std::string::npos)
    report.add_note(
        "dhcp", path +
                    " sets no ipv4.dhcp-timeout, so this board may have no address for 5 minutes "
                    "at a time while DHCP fails; install the current package");
  else if (!transport::has_lan())
    report.add_note(
        "dhcp",
        "NetworkManager pauses for 5 minutes if a profile has its own ipv4.dhcp-timeout; "
        "see `nmcli connection show PROFILE`");
}

// A radio that sleeps misses heartbeats and the announcements of the floating address. `iw` changes that without
// a new connection.
void check_wifi(Report& report) {
  for (const transport::Interface& one : transport::lan_interfaces()) {
    if (!os::exists("/sys/class/net/" + one.name + "/phy80211")) continue;
    const std::string iw = "iw dev " + shell_quoted(one.name);
    const Result<std::string> state = os::run_commands({iw + " get power_save"});
    if (!state.ok()) {
      report.add_note("wifi",
                      "cannot tell whether " + one.name + " saves power: " + state.error().message);
    } else if (state->find("Power save: on") == std::string::npos) {
      report.add_result("wifi", {}, one.name + " does not save power");
    } else {
      const std::string command = iw + " set power_save off";
      report.findings.push_back(
          {"wifi", Severity::kError,
           one.name + " saves power, and so misses packets; run `sudo " + command +
               "`, and install the current package to keep it so",
           [command, name = one.name]() -> Result<std::string> {
             ES_CHECK(os::run_commands({command}));
             return name + " no longer saves power; the current package keeps it so after a reboot";
           }});
    }
  }
}

void check_leases(Report& report) {
  for (const dataplane::HostAddress& one : dataplane::routable_addresses().value_or({})) {
    if (one.origin != dataplane::AddressOrigin::kKept) continue;
    const std::string kept = one.device + " keeps " + ipv4_text(one.ip) + " without a lease";
    if (dataplane::has_dhcp_client(one.device)) {
      report.add_note("dhcp", kept + ", because no DHCP server answers; check the router");
      continue;
    }
    report.add_result(
        "dhcp",
        kept +
            ", and no DHCP client is asking for one; if NetworkManager has given up, run "
            "`nmcli connection modify PROFILE ipv4.dhcp-timeout infinity` and `nmcli connection up "
            "PROFILE`",
        {});
  }
}

// The daemon converts what it can at its start, so this names the rest. It is a note, because only a power
// cut during a boot does harm, and the file may be as its author wants it.
void check_netplan(Report& report) {
  if (!report.is_root) return;
  for (const std::string& path : board::fragile_netplan_files()) {
    const Status made = report.fixes
                            ? board::make_profile_durable(path)
                            : precondition("`edgeswarm doctor --fix` tries to make it durable");
    if (made.ok())
      report.findings.push_back(
          {"netplan", Severity::kFixed, "the profile of " + path + " now outlasts a power cut"});
    else
      report.add_note(
          "netplan",
          "a power cut during a boot can empty " + path +
              ", and leave the board without its network; " + made.error().message +
              (report.fixes ? ", so move it to /etc/NetworkManager/system-connections yourself"
                            : ""));
  }
}

// Returns the managers that the daemon knows or, before it has joined, those in the join token.
std::vector<SocketAddress> known_managers(const Report& report) {
  if (!is_member(report))
    return identity::JoinToken::parse(report.settings.join_token).value_or({}).managers;
  std::vector<SocketAddress> managers;
  for (const Json& manager : value_at(report.info, "/Swarm/RemoteManagers"))
    managers.push_back(SocketAddress::parse(text_at(manager, "/Addr"), 0).value_or({}));
  return managers;
}

void check_managers(Report& report) {
  const std::vector<SocketAddress> controls = known_managers(report);
  if (controls.empty()) return;
  std::vector<SocketAddress> ports;
  for (const SocketAddress& control : controls)
    ports.insert(ports.end(), {control, {control.ip, report.settings.gossip_port}});
  const std::vector<Status> outcomes = transport::try_to_connect(ports, kConnectTimeout);
  std::vector<std::string> errors;
  for (size_t i = 0; i < outcomes.size(); i += 2) {
    const Status& outcome = outcomes[outcomes[i].ok() ? i + 1 : i];
    if (!outcome.ok())
      errors.push_back("cannot reach " + outcome.error().message +
                       "; check that the manager runs, and that firewalls accept " +
                       needed_ports(report));
  }
  const size_t reached = controls.size() - errors.size();
  // A token may have a manager's addresses on several networks, and one is enough to join.
  if (!is_member(report) && reached > 0) errors.clear();
  report.add_results(
      "managers", errors,
      std::to_string(reached) + " of " + std::to_string(controls.size()) + " can be reached");
}

void check_nodes(Report& report) {
  if (!flag_at(report.info, "/Swarm/ControlAvailable")) return;
  std::vector<std::string> errors;
  size_t count = 0;
  const Status listed = report.engine.for_each("/nodes", [&](Json& node) {
    ++count;
    const std::string message = text_at(node, "/Status/Message");
    const std::string name = "node " + text_at(node, "/Description/Hostname");
    if (!message.empty() && message != text_at(node, "/Status/DataPath"))  // it has its own check
      errors.push_back(name + ": " + message);
    else if (text_at(node, "/Status/State") != "ready")
      errors.push_back(
          name +
          " is not ready; run `edgeswarm doctor` there, or remove it with `edgeswarm node rm`");
    return Status();
  });
  if (listed.ok())
    report.add_results("nodes", errors,
                       std::to_string(count) + " of " + std::to_string(count) + " are ready");
}

}  // namespace

void check_network(Report& report) {
  check_ports(report);
  check_firewall(report);
  check_addresses(report);
  check_dhcp_timeout(report);
  check_wifi(report);
  check_netplan(report);
  check_leases(report);
  check_managers(report);
  check_nodes(report);
}

}  // namespace es::client
