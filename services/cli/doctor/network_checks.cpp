#include <arpa/inet.h>

#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "core/model/network.h"
#include "platform/linux/transport/interfaces.h"
#include "platform/linux/transport/probes.h"
#include "platform/linux/dataplane/nftables/foreign_tables.h"
#include "services/cli/doctor/examination.h"
#include "services/cli/client/document.h"

namespace es::cli {

namespace {

constexpr Duration kConnectPatience = seconds(3);

bool is_member(const Examination& exam) { return !text_at(exam.info, "/Swarm/NodeID").empty(); }

std::string needed_ports(const Examination& exam) {
  const int64_t data_port = number_at(exam.info, "/Swarm/Cluster/DataPathPort");
  const std::string gossip = std::to_string(exam.settings.gossip_port);
  return std::to_string(exam.settings.listen.port) + "/tcp, " + gossip + "/tcp, " + gossip +
         "/udp, " + std::to_string(data_port == 0 ? kDefaultDataPort : data_port) + "/udp and " +
         std::to_string(kEncryptedPort) + "/udp";
}

void check_ports(Examination& exam) {
  if (is_member(exam)) return exam.judge("ports", {}, "the daemon is listening");
  if (exam.info.is_null() && !exam.can_check("ports")) return;  // a daemon may have them
  const SocketAddress& control = exam.settings.listen;
  const SocketAddress gossip{control.ip, exam.settings.gossip_port};
  std::vector<std::string> troubles;
  for (const Status& bound :
       {transport::try_to_bind(control, SOCK_STREAM), transport::try_to_bind(gossip, SOCK_STREAM),
        transport::try_to_bind(gossip, SOCK_DGRAM)}) {
    if (!bound.ok() && troubles.empty())
      troubles.push_back(
          bound.error().message +
          "; stop the program that `ss -tulpn` shows, or set listen-addr and gossip-port");
  }
  exam.judge_all("ports", troubles, "the ports of the daemon are free");
}

// The rules of such a table may well accept what is needed, so these are only notes. If they do
// not, the other nodes find out.
void check_firewall(Examination& exam) {
  if (!exam.can_check("firewall")) return;
  std::vector<std::string> notes = dataplane::forwarding_obstacles();
  for (const std::string& table : dataplane::tables_that_drop_incoming())
    notes.push_back("the firewall table " + table +
                    " drops incoming packets; its rules must accept " + needed_ports(exam));
  for (const std::string& sentence : notes) exam.note("firewall", sentence);
  if (notes.empty()) exam.judge("firewall", {}, "no table drops packets by default");
}

void check_addresses(Examination& exam) {
  if (!exam.can_check("addresses")) return;
  const std::vector<transport::Interface> interfaces = transport::lan_interfaces();
  std::vector<std::string> troubles;
  if (!transport::has_lan())
    troubles.emplace_back(
        "this board has no IPv4 address on a LAN; check its cable, Wi-Fi or DHCP server");
  const auto rivals = transport::find_address_rivals();
  if (!rivals.ok()) return exam.note("addresses", rivals.error().message);
  for (const transport::AddressRival& rival : *rivals)
    troubles.push_back("the machine " + rival.mac + " also uses " + rival.ip +
                       "; give one of the two another address");
  for (const Json& network : is_member(exam) ? exam.engine.get("/networks").value_or({}) : Json()) {
    const auto subnet = parse_subnet(text_at(network, "/IPAM/Config/0/Subnet"));
    for (const transport::Interface& one : interfaces) {
      if (subnet && subnet->contains(ntohl(one.address.s_addr)))
        troubles.push_back("network " + text_at(network, "/Name") + " (" + subnet->to_string() +
                           ") overlaps the LAN at " + one.name +
                           "; create it again with another --subnet");
    }
  }
  exam.judge_all("addresses", troubles, "nothing else uses the addresses of this board");
}

// Before this node has joined, those of its token.
std::vector<SocketAddress> known_managers(const Examination& exam) {
  if (!is_member(exam))
    return identity::JoinToken::parse(exam.settings.join_token).value_or({}).managers;
  std::vector<SocketAddress> managers;
  for (const Json& manager : value_at(exam.info, "/Swarm/RemoteManagers"))
    managers.push_back(SocketAddress::parse(text_at(manager, "/Addr"), 0).value_or({}));
  return managers;
}

void check_managers(Examination& exam) {
  const std::vector<SocketAddress> controls = known_managers(exam);
  if (controls.empty()) return;
  std::vector<SocketAddress> ports;
  for (const SocketAddress& control : controls)
    ports.insert(ports.end(), {control, {control.ip, exam.settings.gossip_port}});
  const std::vector<Status> outcomes = transport::try_to_connect(ports, kConnectPatience);
  std::vector<std::string> troubles;
  for (size_t i = 0; i < outcomes.size(); i += 2) {
    const Status& outcome = outcomes[outcomes[i].ok() ? i + 1 : i];
    if (!outcome.ok())
      troubles.push_back("cannot reach " + outcome.error().message +
                         "; check that the manager runs, and that firewalls accept " +
                         needed_ports(exam));
  }
  exam.judge_all("managers", troubles,
                 std::to_string(controls.size()) + " of " + std::to_string(controls.size()) +
                     " can be reached");
}

void check_nodes(Examination& exam) {
  if (!flag_at(exam.info, "/Swarm/ControlAvailable")) return;
  std::vector<std::string> troubles;
  size_t count = 0;
  const Status listed = exam.engine.for_each("/nodes", [&](Json& node) {
    ++count;
    const std::string message = text_at(node, "/Status/Message");
    const std::string name = "node " + text_at(node, "/Description/Hostname");
    if (!message.empty())
      troubles.push_back(name + ": " + message);
    else if (text_at(node, "/Status/State") != "ready")
      troubles.push_back(
          name +
          " is not ready; run `edgeswarm doctor` there, or remove it with `edgeswarm node rm`");
    return Status();
  });
  if (listed.ok())
    exam.judge_all("nodes", troubles,
                   std::to_string(count) + " of " + std::to_string(count) + " are ready");
}

}  // namespace

void check_network(Examination& exam) {
  check_ports(exam);
  check_firewall(exam);
  check_addresses(exam);
  check_managers(exam);
  check_nodes(exam);
}

}  // namespace es::cli
