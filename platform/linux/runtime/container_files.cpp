#include "platform/linux/runtime/container_files.h"

#include <algorithm>

#include "core/model/ipv4.h"
#include "platform/linux/dns/name_server.h"

namespace es::runtime {

namespace {

constexpr std::string_view kNameServer = "nameserver";

std::string line_of(std::string_view keyword, const std::vector<std::string>& words) {
  if (words.empty()) return {};
  std::string line(keyword);
  for (const std::string& word : words) line += " " + word;
  return line + "\n";
}

}  // namespace

std::string hosts_file(const ports::ContainerConfig& config, std::string_view host_hosts) {
  std::string text;
  if (config.network == ports::NetworkMode::kHost) {
    text = host_hosts;
    if (!text.empty() && text.back() != '\n') text += '\n';
  } else {
    text =
        "127.0.0.1\tlocalhost\n"
        "::1\tlocalhost ip6-localhost ip6-loopback\n"
        "fe00::0\tip6-localnet\n"
        "ff00::0\tip6-mcastprefix\n"
        "ff02::1\tip6-allnodes\n"
        "ff02::2\tip6-allrouters\n";
    const std::string own =
        config.addresses.empty() ? "127.0.1.1" : ipv4_text(config.addresses.front().address);
    text += own + "\t" + config.hostname + "\n";
  }
  for (const std::string& line : config.hosts) text += line + "\n";
  return text;
}

std::string resolv_conf(const ports::ContainerConfig& config, std::string_view host_resolv_conf) {
  const DnsConfig& requested = config.dns;
  const bool has_server = config.network == ports::NetworkMode::kOwn;
  std::string text;
  if (has_server) {
    text = std::string(kNameServer) + " " + dns::kServerAddress + "\n";
  } else {
    text = name_server_lines(requested);
  }
  const auto is_replaced = [&](std::string_view line) {
    return (line.starts_with(kNameServer) && !text.empty()) ||
           ((line.starts_with("search") || line.starts_with("domain")) &&
            !requested.search.empty()) ||
           (line.starts_with("options") && !requested.options.empty()) || line.starts_with('#');
  };
  std::string kept;
  while (!host_resolv_conf.empty()) {
    const std::string_view line = host_resolv_conf.substr(0, host_resolv_conf.find('\n'));
    host_resolv_conf.remove_prefix(std::min(host_resolv_conf.size(), line.size() + 1));
    if (!is_replaced(line)) kept.append(line) += '\n';
  }
  text += kept + line_of("search", requested.search) + line_of("options", requested.options);
  // The names of services have no dots, and must not be looked up in the domains of the node first.
  const bool has_dots = std::ranges::any_of(
      requested.options, [](const std::string& option) { return option.starts_with("ndots:"); });
  return has_server && !has_dots ? text + "options ndots:0\n" : text;
}

std::string name_server_lines(const DnsConfig& dns) {
  std::string lines;
  for (const std::string& server : dns.servers) lines += line_of(kNameServer, {server});
  return lines;
}

}  // namespace es::runtime
