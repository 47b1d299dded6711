#include "services/onboard/doctor/firewall_remedy.h"

#include "core/base/text.h"
#include "platform/linux/dataplane/names.h"

namespace es::client {

namespace {

constexpr const char* kDockerDropInDirectory = "/etc/systemd/system/docker.service.d";

// In all three programs, a "+" matches any rest of the name.
std::vector<std::string> device_patterns() {
  return {std::string(dataplane::kTaskDevicePrefix) + "+",
          std::string(dataplane::kOverlayDevice) + "+"};
}

std::string for_each_docker_rule(const std::string& command) {
  return "for d in " + joined_with(device_patterns(), " ") + "; do for o in -i -o; do " + command +
         "; done; done";
}

// `dollar`: "$", or "$$" in a unit file.
std::string docker_rule(const std::string& dollar) {
  return " DOCKER-USER " + dollar + "o " + dollar + "d -j ACCEPT";
}

// Inserts, because Docker before 28.2 ends the chain with RETURN.
std::string add_docker_rules(const std::string& iptables, const std::string& dollar) {
  const std::string rule = docker_rule(dollar);
  return for_each_docker_rule(iptables + " -C" + rule + " 2>/dev/null || " + iptables + " -I" +
                              rule);
}

}  // namespace

Remedy docker_remedy(const BlockedTraffic& blocked, bool has_unit) {
  Remedy remedy;
  std::string unit = "'[Service]'";
  for (const bool is_ipv6 : {false, true}) {
    const std::string iptables =
        std::string(is_ipv6 ? "ip6tables" : "iptables") + (blocked.is_legacy ? "-legacy" : "");
    unit += " 'ExecStartPost=-/bin/sh -c \"" + add_docker_rules(iptables, "$$") + "\"'";
    if (!(is_ipv6 ? blocked.forwarded_ipv6 : blocked.forwarded_ipv4)) continue;
    remedy.commands.push_back(add_docker_rules(iptables, "$"));
    remedy.undo.push_back(for_each_docker_rule(iptables + " -D" + docker_rule("$")));
  }
  if (!has_unit) {
    remedy.caveat = "there is no docker.service, so repeat this after each boot";
    return remedy;
  }
  const std::string directory = kDockerDropInDirectory;
  const std::string drop_in = directory + "/edgeswarm.conf";
  const std::string reload = "[ ! -d /run/systemd/system ] || systemctl daemon-reload";
  remedy.commands.insert(
      remedy.commands.end(),
      {"mkdir -p " + directory, "printf '%s\\n' " + unit + " >" + drop_in, reload});
  remedy.undo.insert(remedy.undo.end(), {"rm " + drop_in, reload});
  return remedy;
}

Remedy ufw_remedy(const BlockedTraffic& blocked) {
  Remedy remedy;
  const auto allow = [&](const std::string& ufw, const std::string& rule) {
    remedy.commands.push_back(ufw + " allow " + rule + " comment edgeswarm");
    remedy.undo.push_back(ufw + " delete allow " + rule);
  };
  for (const std::string& source : blocked.sources) {
    for (const std::string& port : blocked.ports) {
      const auto [number, protocol] = cut_at(port, '/');
      allow("ufw", "from " + source + " to any port " + std::string(number) + " proto " +
                       std::string(protocol));
    }
  }
  if (!blocked.forwarded()) return remedy;
  for (const std::string& device : device_patterns()) {
    allow("ufw route", "in on " + device);
    allow("ufw route", "out on " + device);
  }
  return remedy;
}

// Changes the runtime and the permanent configuration, because a reload would drop other changes
// of the former.
Remedy firewalld_remedy(const BlockedTraffic& blocked) {
  Remedy remedy;
  const auto add = [&](const char* zone, const char* kind, const std::vector<std::string>& items) {
    for (const char* firewall_cmd : {"firewall-cmd --zone=", "firewall-cmd --permanent --zone="}) {
      const auto command = [&](const std::string& verb) {
        const std::string option = " --" + verb + "-" + kind + "=";
        return std::string(firewall_cmd) + zone + option + joined_with(items, option);
      };
      remedy.commands.push_back(command("add"));
      remedy.undo.push_back(command("remove"));
    }
  };
  if (!blocked.ports.empty()) {
    remedy.commands =
        remedy.undo = {"zone=$(firewall-cmd --get-zone-of-interface='" + blocked.lan_device +
                       "' 2>/dev/null) || zone=$(firewall-cmd --get-default-zone)"};
    add("$zone", "port", blocked.ports);
  }
  if (blocked.forwarded()) add("trusted", "interface", device_patterns());
  return remedy;
}

}  // namespace es::client
