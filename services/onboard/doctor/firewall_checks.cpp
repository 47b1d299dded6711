// Finds the firewalls of other programs that stop our packets, and repairs those that it knows.

#include <arpa/inet.h>

#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "core/model/network.h"
#include "platform/linux/dataplane/legacy_iptables.h"
#include "platform/linux/dataplane/nftables/foreign_tables.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "platform/linux/transport/interfaces.h"
#include "services/client/console/document.h"
#include "services/onboard/doctor/checks.h"
#include "services/onboard/doctor/firewall_remedy.h"
#include "services/shared/schema/checks.h"

namespace es::client {

namespace {

enum class FirewallProgram : uint8_t { kDocker, kUfw, kFirewalld };

struct NeededPort {
  uint8_t protocol;
  int64_t number;

  std::string text() const {
    return std::to_string(number) + (protocol == IPPROTO_TCP ? "/tcp" : "/udp");
  }
};

struct FirewallSurvey {
  std::map<FirewallProgram, BlockedTraffic> blocked;
  std::vector<std::string> notes;  // about the tables of all other programs
};

// Returns the rules of the table `filter` of iptables-legacy. `family`: "ip" or "ip6".
std::string legacy_listing(const std::string& family) {
  // The command would create the table.
  const auto names = os::read_small_file("/proc/net/" + family + "_tables_names");
  if (!names.ok() || names->find("filter") == std::string::npos) return {};
  return os::run_commands({family + "tables-legacy -w 5 -S"}).value_or("");
}

dataplane::ForeignTable legacy_table(const std::string& family, const std::string& listing) {
  const auto has = [&](const char* text) { return listing.find(text) != std::string::npos; };
  return {family + " filter (iptables-legacy)", has("-j DOCKER-USER\n"),
          has("-j ufw-user-input\n") || has("-j ufw6-user-input\n"), false, true};
}

std::vector<NeededPort> ports_of_node(Report& report) {
  int64_t data_port = number_at(report.info, "/Swarm/Cluster/DataPathPort");
  if (data_port == 0 && !report.info.is_null())  // a worker's /info lacks it
    data_port =
        read_as<schema::DataPaths>(report.engine.get(kPathCheckTarget)).value_or({}).data_port;
  return {{IPPROTO_TCP, report.settings.listen.port},
          {IPPROTO_TCP, report.settings.gossip_port},
          {IPPROTO_UDP, report.settings.gossip_port},
          {IPPROTO_UDP, data_port == 0 ? kDefaultDataPort : data_port},
          {IPPROTO_UDP, kEncryptedPort}};
}

// The one with the node's address, or else the first. Without a name if there is none.
transport::Interface cluster_interface(const Report& report) {
  const std::vector<transport::Interface> all = transport::lan_interfaces();
  const auto own = parse_ipv4(text_at(report.info, "/Swarm/NodeAddr"));
  for (const transport::Interface& one : all) {
    if (own == ntohl(one.address.s_addr)) return one;
  }
  return all.empty() ? transport::Interface() : all.front();
}

// Rules may accept only the LAN, for which `own` stands, or only the other nodes.
std::vector<uint32_t> peer_addresses(Report& report, uint32_t own) {
  std::vector<uint32_t> addresses{own};
  const auto add = [&](const std::string& text) {
    if (const auto address = parse_ipv4(cut_at(text, ':').first)) addresses.push_back(*address);
    return Status();
  };
  for (const Json& manager : value_at(report.info, "/Swarm/RemoteManagers"))
    static_cast<void>(add(text_at(manager, "/Addr")).ok());
  const auto add_node = [&](Json& node) { return add(text_at(node, "/Status/Addr")); };
  if (flag_at(report.info, "/Swarm/ControlAvailable"))
    static_cast<void>(report.engine.for_each("/nodes", add_node).ok());
  return addresses;
}

// Returns the addresses from which further boards may come: the whole private range of `address`, or
// else its neighbours. The ports must not be open to the internet.
std::string range_of_peers(uint32_t address) {
  for (const char* text :
       {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16"}) {
    if (parse_subnet(text).value_or(Subnet()).contains(address)) return text;
  }
  return Subnet::around(address, 24).to_string();
}

void survey_forwarded(FirewallSurvey& survey) {
  std::vector<dataplane::ForeignTable> tables = dataplane::tables_that_drop_forwarded();
  for (const char* family : {"ip", "ip6"}) {
    const std::string listing = legacy_listing(family);
    const auto passes = [&](const dataplane::Packet& one) {
      return dataplane::listed_rules_accept(listing, "FORWARD", one);
    };
    if (!std::ranges::all_of(dataplane::packets_of_tasks(), passes))
      tables.push_back(legacy_table(family, listing));
  }
  for (const dataplane::ForeignTable& table : tables) {
    const auto block = [&](FirewallProgram program) {
      BlockedTraffic& traffic = survey.blocked[program];
      (table.is_ipv6() ? traffic.forwarded_ipv6 : traffic.forwarded_ipv4) = true;
      traffic.is_legacy = table.is_legacy;
    };
    // Docker and ufw share their tables. Both get rules, because either may be removed later.
    if (table.has_docker) block(FirewallProgram::kDocker);
    if (table.has_ufw) block(FirewallProgram::kUfw);
    if (table.has_firewalld) block(FirewallProgram::kFirewalld);
    if (!table.has_docker && !table.has_ufw && !table.has_firewalld)
      survey.notes.push_back(dataplane::forwarding_warning(table));
  }
}

void survey_incoming(Report& report, FirewallSurvey& survey) {
  const std::string listing = legacy_listing("ip");
  if (dataplane::tables_that_drop_incoming({}).empty() && listing.empty()) return;
  const transport::Interface lan = cluster_interface(report);
  const std::vector<uint32_t> sources = peer_addresses(report, ntohl(lan.address.s_addr));
  for (const NeededPort& port : ports_of_node(report)) {
    std::vector<dataplane::Packet> packets;
    packets.reserve(sources.size());
    for (const uint32_t source : sources)
      packets.push_back(
          {lan.name, "", false, source, port.protocol, static_cast<uint16_t>(port.number)});
    std::vector<dataplane::ForeignTable> tables = dataplane::tables_that_drop_incoming(packets);
    const auto passes = [&](const dataplane::Packet& one) {
      return dataplane::listed_rules_accept(listing, "INPUT", one);
    };
    if (std::ranges::none_of(packets, passes)) tables.push_back(legacy_table("ip", listing));
    for (const dataplane::ForeignTable& table : tables) {
      if (table.has_ufw || table.has_firewalld) {
        BlockedTraffic& traffic =
            survey.blocked[table.has_ufw ? FirewallProgram::kUfw : FirewallProgram::kFirewalld];
        traffic.ports.push_back(port.text());
        for (const uint32_t source : sources) traffic.sources.insert(range_of_peers(source));
        if (lan.name.find('\'') == std::string::npos) traffic.lan_device = lan.name;
        continue;
      }
      std::string note = "the firewall table " + table.name +
                         " drops incoming packets; its rules must accept " + needed_ports(report);
      if (std::ranges::count(survey.notes, note) == 0) survey.notes.push_back(std::move(note));
    }
  }
}

FirewallSurvey survey_firewalls(Report& report) {
  FirewallSurvey survey;
  survey_forwarded(survey);
  survey_incoming(report, survey);
  return survey;
}

Remedy remedy_for(FirewallProgram program, const BlockedTraffic& blocked) {
  if (program == FirewallProgram::kUfw) return ufw_remedy(blocked);
  if (program == FirewallProgram::kFirewalld) return firewalld_remedy(blocked);
  return docker_remedy(blocked, os::exists("/lib/systemd/system/docker.service") ||
                                    os::exists("/etc/systemd/system/docker.service"));
}

std::string blocked_text(const BlockedTraffic& blocked) {
  const std::string ports = joined_with(blocked.ports, ", ");
  if (!blocked.forwarded()) return "packets to " + ports;
  return "the packets of tasks" + (ports.empty() ? "" : ", and those to " + ports);
}

Finding finding_for(Report& report, FirewallProgram program, const BlockedTraffic& blocked) {
  constexpr const char* kNames[] = {"Docker's firewall", "ufw", "firewalld"};
  const std::string name = kNames[static_cast<size_t>(program)];
  Remedy remedy = remedy_for(program, blocked);
  const std::string caveat = remedy.caveat.empty() ? "" : " (" + remedy.caveat + ")";
  const auto error = [&](const std::string& advice) {
    return Finding{"firewall",
                   Severity::kError,
                   name + " drops " + blocked_text(blocked) + "; " + advice + caveat + ":",
                   {},
                   remedy.commands};
  };
  if (!report.fixes) return error("run `edgeswarm doctor --fix`, or these commands as root");
  if (const auto ran = os::run_commands(remedy.commands); !ran.ok())
    return error("these commands failed with \"" + ran.error().message + "\"");
  if (survey_firewalls(report).blocked.contains(program))
    return error("an earlier rule overrides those that these commands have added");
  return {"firewall",
          Severity::kFixed,
          name + " accepts " + blocked_text(blocked) + " now" + caveat + "; to undo this:",
          {},
          std::move(remedy.undo)};
}

}  // namespace

std::string needed_ports(Report& report) {
  std::vector<std::string> texts;
  for (const NeededPort& port : ports_of_node(report)) texts.push_back(port.text());
  const std::string last = texts.back();
  texts.pop_back();
  return joined_with(texts, ", ") + " and " + last;
}

// Repairs at once, so that the checks after it see the result. The table of an unknown program may
// accept our packets by a rule that we cannot evaluate, so it is only a note.
void check_firewall(Report& report) {
  if (!report.require_root("firewall")) return;
  const FirewallSurvey survey = survey_firewalls(report);
  for (const auto& [program, blocked] : survey.blocked)
    report.findings.push_back(finding_for(report, program, blocked));
  for (const std::string& note : survey.notes) report.add_note("firewall", note);
  if (survey.blocked.empty() && survey.notes.empty())
    report.add_result("firewall", {}, "no table drops the packets of tasks or nodes");
  if (report.fixes && !survey.blocked.empty())  // its warnings are out of date
    report.info = report.engine.get("/info").value_or(report.info);
}

}  // namespace es::client
