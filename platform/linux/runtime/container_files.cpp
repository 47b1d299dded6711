#include "platform/linux/runtime/container_files.h"

#include <sys/mount.h>

#include <algorithm>
#include <tuple>

#include "core/base/text.h"
#include "core/model/ipv4.h"
#include "platform/linux/dns/name_server.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

constexpr std::string_view kNameServer = "nameserver";

std::string line_of(std::string_view keyword, const std::vector<std::string>& words) {
  return words.empty() ? "" : std::string(keyword) + " " + joined_with(words, " ") + "\n";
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

std::string merge_resolv_conf(std::string_view own, std::string_view host) {
  std::string servers;
  std::string settings;
  bool has_search = false;
  bool has_options = false;
  for (std::string_view line; !own.empty();) {
    std::tie(line, own) = cut_at(own, '\n');
    (line.starts_with(kNameServer) ? servers : settings).append(line) += '\n';
    has_search = has_search || line.starts_with("search");
    has_options = has_options || line.starts_with("options");
  }
  const auto is_replaced = [&](std::string_view line) {
    return (line.starts_with(kNameServer) && !servers.empty()) ||
           ((line.starts_with("search") || line.starts_with("domain")) && has_search) ||
           (line.starts_with("options") && has_options) || line.starts_with('#');
  };
  std::string kept;
  for (std::string_view line; !host.empty();) {
    std::tie(line, host) = cut_at(host, '\n');
    if (!is_replaced(line)) kept.append(line) += '\n';
  }
  return servers + kept + settings;
}

std::string resolv_conf(const ports::ContainerConfig& config, std::string_view host_resolv_conf) {
  const DnsConfig& requested = config.dns;
  const bool has_server = config.network == ports::NetworkMode::kOwn;
  const std::string servers =
      has_server ? line_of(kNameServer, {dns::kServerAddress}) : name_server_lines(requested);
  const std::string text = merge_resolv_conf(
      servers + line_of("search", requested.search) + line_of("options", requested.options),
      host_resolv_conf);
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

std::string routable_name_servers(std::string_view host_resolv_conf) {
  std::string lines;
  for (const std::string_view line : split_nonempty(host_resolv_conf, '\n')) {
    if (!line.starts_with(kNameServer)) continue;
    const std::string_view rest = trimmed(line.substr(kNameServer.size()));
    const std::string server(rest.substr(0, rest.find_first_of(" \t#;")));
    if (parse_ipv4(server) && !server.starts_with("127.")) lines += line_of(kNameServer, {server});
  }
  return lines;
}

Status mount_etc(const std::string& task_directory) {
  const std::string directory = task_directory + "/etc";
  ES_CHECK(os::make_directories(directory, 0700));
  // The number of inodes also limits the memory for extended attributes.
  const std::string options = "mode=0700,size=4m,nr_inodes=" + std::to_string(kEtcInodeCount);
  if (mount("tmpfs", directory.c_str(), "tmpfs", 0, options.c_str()) == 0) return {};
  return os::os_error("cannot mount a file system for /etc/hosts");
}

}  // namespace es::runtime
