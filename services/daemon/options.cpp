#include "services/daemon/options.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/identity/node_words.h"
#include "core/model/ipv4.h"
#include "platform/linux/os/file.h"
#include "platform/linux/store/geometry.h"
#include "services/cli/syntax.h"
#include "services/cli/values.h"

namespace es::daemon {

namespace {

constexpr size_t kMaxConfigBytes = 64 * 1024;

// Returns a function that stores an absolute path in `path`.
auto path_into(std::string& path) {
  return [&path](const std::string& text) -> Status {
    if (!text.starts_with('/')) return invalid("must be an absolute path");
    path = text;
    return {};
  };
}

Status take_port(const std::string& text, uint16_t& port) {
  ES_TRY(const uint64_t number, cli::parse_count(text));
  if (number == 0 || number > 65'535) return invalid("must be a port between 1 and 65535");
  port = static_cast<uint16_t>(number);
  return {};
}

Status take_generic_resource(const std::string& text, std::map<std::string, int64_t>& resources) {
  const cli::KeyValue resource = cli::split_key_value(text);
  const auto count = cli::parse_count(resource.value);
  if (!count.ok() || *count == 0) return invalid("must be KIND=COUNT, for example gpu=2");
  NodeDescription sample;  // managers refuse nodes with an invalid description
  sample.hostname = "node";
  sample.resources.generic = resources;
  sample.resources.generic[resource.key] = static_cast<int64_t>(*count);
  ES_CHECK(identity::check_description(sample));
  resources = std::move(sample.resources.generic);
  return {};
}

Status take_line(const std::string& line, cli::Syntax& syntax) {
  if (line.empty() || line[0] == '#') return {};
  const size_t equals = line.find('=');
  if (equals == std::string::npos) return invalid("\"" + line + "\": must be FLAG = VALUE");
  const std::string name(trimmed(line.substr(0, equals)));
  if (name == "config") return invalid("a configuration file cannot include another one");
  return syntax.set(name, std::string(trimmed(line.substr(equals + 1))));
}

Status take_config(const std::string& path, cli::Syntax& syntax) {
  ES_TRY(const std::string text, os::read_file(path, kMaxConfigBytes));
  int number = 0;
  for (size_t begin = 0; begin < text.size();) {
    const size_t end = std::min(text.find('\n', begin), text.size());
    const Status taken = take_line(std::string(trimmed(text.substr(begin, end - begin))), syntax);
    begin = end + 1;
    ++number;
    if (!taken.ok())
      return invalid("line " + std::to_string(number) + ": " + taken.error().message);
  }
  return {};
}

void declare_node(cli::Syntax& syntax, Options& to) {
  syntax.value("gossip-port", "PORT", "Gossip port, the same on every node (default 7946)",
               [&to](const std::string& text) { return take_port(text, to.gossip_port); });
  syntax.value("hostname", "NAME", "Name of this node (default: the host name)",
               [&to](const std::string& text) -> Status {
                 ES_CHECK(identity::check_hostname(text));
                 to.hostname = text;
                 return {};
               });
  syntax.value("label", "KEY=VALUE",
               "Set an engine label, for constraints on engine.labels.KEY; can be repeated",
               [&to](const std::string& text) -> Status {
                 const cli::KeyValue label = cli::split_key_value(text);
                 if (label.key.empty()) return invalid("must be KEY=VALUE");
                 to.engine_labels[label.key] = label.value;
                 return {};
               });
  syntax.value("listen-addr", "IP[:PORT]", "Address of the control port (default 0.0.0.0:2377)",
               [&to](const std::string& text) -> Status {
                 ES_TRY(to.listen, SocketAddress::parse(text, to.listen.port));
                 return {};
               });
  syntax.value(
      "node-generic-resource", "KIND=COUNT",
      "Offer a generic resource that tasks can reserve, for example gpu=2; can be repeated",
      [&to](const std::string& text) { return take_generic_resource(text, to.generic_resources); });
  syntax.value("offer-cpus", "NUMBER", "CPUs that tasks can reserve (default: all)",
               [&to](const std::string& text) -> Status {
                 ES_TRY(to.offered_cpu_nano, cli::parse_cpus(text));
                 return {};
               });
  syntax.value("offer-memory", "SIZE",
               "Memory that tasks can reserve (default: all, minus a reserve for the system)",
               [&to](const std::string& text) -> Status {
                 ES_TRY(to.offered_memory_bytes, cli::parse_size(text));
                 return {};
               });
}

void declare_images(cli::Syntax& syntax, Options& to) {
  syntax.value("certs-dir", "DIR",
               "Directory with certificates for registries, such as HOST:PORT/ca.crt (default "
               "/etc/edgeswarm/certs.d)",
               path_into(to.registries.certificates_dir));
  syntax.value(
      "image-share-rate", "SIZE", "Bytes of images to send to other nodes per second (default 8M)",
      [&to](const std::string& text) -> Status {
        ES_TRY(to.share_bytes_per_second, cli::parse_size(text));
        return to.share_bytes_per_second >= 64 << 10 ? Status() : invalid("must be at least 64K");
      });
  syntax.value("insecure-registry", "HOST[:PORT]",
               "Allow plain HTTP and any certificate for this registry, or for a range of "
               "addresses; can be repeated",
               [&to](const std::string& text) -> Status {
                 const auto url = registry::Url::parse("http://" + text);
                 if (!parse_subnet(text) && !(url.ok() && text.find('/') == text.npos))
                   return invalid("must be HOST, HOST:PORT, or a range such as 192.168.1.0/24");
                 to.registries.insecure.push_back(text);
                 return {};
               });
  syntax.value("registry-mirror", "URL", "Try this mirror before Docker Hub; can be repeated",
               [&to](const std::string& text) -> Status {
                 ES_TRY(registry::Url mirror, registry::Url::parse(text));
                 to.registries.mirrors.push_back(std::move(mirror));
                 return {};
               });
}

}  // namespace

std::optional<int> read_options(cli::Call& call, Options& options) {
  cli::Syntax syntax(call, {"daemon", "daemon --data-dir /mnt/usb/edgeswarm --hostname pi-kitchen",
                            "daemon --config /etc/edgeswarm.conf"});
  // Values are applied in the order of these declarations, so the other flags override the file.
  syntax.value(
      "config", "FILE",
      "Read flags from FILE, one FLAG = VALUE per line; lines that begin with '#' are comments",
      [&syntax](const std::string& path) { return take_config(path, syntax); });
  syntax.value("data-dir", "DIR", "Directory for persistent data (default /var/lib/edgeswarm)",
               path_into(options.data_dir));
  syntax.value("run-dir", "DIR", "Directory for sockets and task state (default /run/edgeswarm)",
               path_into(options.run_dir));
  syntax.value("runtime", "PATH", "Path of crun or runc (default: the one installed)",
               path_into(options.runtime));
  syntax.value("store-alignment", "SIZE",
               "What a power cut may destroy around a write to the data disk: 512, 4K or 16K "
               "(default 4K)",
               [&options](const std::string& text) -> Status {
                 const int64_t bytes = cli::parse_size(text).value_or(0);
                 if (!store::is_alignment(bytes)) return invalid("must be 512, 4096 or 16384");
                 options.store_alignment_bytes = static_cast<uint32_t>(bytes);
                 return {};
               });
  declare_node(syntax, options);
  declare_images(syntax, options);
  options.registries.proxies = registry::Proxies::from_environment();
  return syntax.parse();
}

}  // namespace es::daemon
