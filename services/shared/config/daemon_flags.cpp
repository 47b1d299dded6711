// The settings that are both flags of `edgeswarm daemon` and keys of its file.

#include <array>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/identity/node_validation.h"
#include "core/model/ipv4.h"
#include "platform/linux/store/geometry.h"
#include "services/shared/config/settings.h"

namespace es::config {

namespace {

Result<std::string> parse_absolute_path(const std::string& text) {
  if (!text.starts_with('/')) return invalid("must be an absolute path");
  return text;
}

Result<uint16_t> parse_port_number(const std::string& text) {
  ES_TRY(const uint64_t number, parse_count(text));
  if (number == 0 || number > 65'535) return invalid("must be a port between 1 and 65535");
  return static_cast<uint16_t>(number);
}

Status add_offered_resource(const std::string& text, Settings& to) {
  const KeyValue resource = split_key_value(text);
  const auto count = parse_count(resource.value);
  if (!count.ok() || *count == 0) return invalid("must be KIND=COUNT, for example gpu=2");
  NodeDescription sample;  // managers refuse nodes with an invalid description
  sample.hostname = "node";
  sample.resources.generic = to.generic_resources;
  sample.resources.generic[resource.key] = static_cast<int64_t>(*count);
  ES_CHECK(identity::check_description(sample));
  to.generic_resources = std::move(sample.resources.generic);
  return {};
}

Status add_engine_label(const std::string& text, Settings& to) {
  const KeyValue label = split_key_value(text);
  if (label.key.empty()) return invalid("must be KEY=VALUE");
  to.engine_labels[label.key] = label.value;
  return {};
}

Status set_share_rate(const std::string& text, Settings& to) {
  ES_TRY(const int64_t rate, parse_size(text));
  if (rate < 64 << 10) return invalid("must be at least 64K");
  to.share_bytes_per_second = rate;
  return {};
}

Status add_insecure_registry(const std::string& text, Settings& to) {
  const auto url = registry::Url::parse("http://" + text);
  if (!parse_subnet(text) && !(url.ok() && text.find('/') == text.npos))
    return invalid("must be HOST, HOST:PORT, or a range such as 192.168.1.0/24");
  to.registries.insecure.push_back(text);
  return {};
}

Status set_store_alignment(const std::string& text, Settings& to) {
  const int64_t bytes = parse_size(text).value_or(0);
  if (!store::is_valid_alignment(bytes)) return invalid("must be 512, 4096 or 16384");
  to.store_alignment_bytes = static_cast<uint32_t>(bytes);
  return {};
}

Status set_card_queue(const std::string& text, Settings& to) {
  constexpr std::string_view kDevices = "/dev/";
  const bool is_device = text.starts_with(kDevices) && text.size() > kDevices.size() &&
                         text.find('/', kDevices.size()) == text.npos;
  const Result<bool> is_on = is_device ? true : parse_yes_or_no(text);
  if (!is_on.ok()) return invalid("must be yes, no, or a whole disk such as /dev/sda");
  to.shortens_card_queues = *is_on;
  to.card_device = is_device ? text.substr(kDevices.size()) : "";
  return {};
}

Status set_upgrade_trial(const std::string& text, Settings& to) {
  const Duration period = parse_duration(text).value_or({});
  if (period < seconds(1) || period > hours(1)) return invalid("must be a time from 1s to 1h");
  to.upgrade_trial = period;
  return {};
}

Status set_log_level(const std::string& text, Settings& to) {
  const auto level = parse_log_level(text);
  if (!level) return invalid("must be debug, info, warn or error");
  to.log_level = *level;
  return {};
}

constexpr std::array kDaemonFlags{
    Setting{"data-dir", set_parsed<&Settings::data_dir, parse_absolute_path>, "DIR",
            "Directory for persistent data (default /var/lib/edgeswarm)"},
    Setting{"run-dir", set_parsed<&Settings::run_dir, parse_absolute_path>, "DIR",
            "Directory for sockets and task state (default /run/edgeswarm)"},
    Setting{"runtime", set_parsed<&Settings::runtime, parse_absolute_path>, "PATH",
            "Path of crun or runc (default: the bundled crun, or else the system's)"},
    Setting{"store-alignment", set_store_alignment, "SIZE",
            "Atomic write size of the data disk: 4K, 16K, "
            "or 512 if the file system's blocks are that small (default 4K)"},
    Setting{"card-queue", set_card_queue, "yes|no|DISK",
            "Keep the queue of SD cards short, and also that of DISK (default yes)"},
    Setting{"gossip-port", set_parsed<&Settings::gossip_port, parse_port_number>, "PORT",
            "Gossip port, the same on every node (default 7946)"},
    Setting{"socket-group",
            [](const std::string& text, Settings& to) -> Status {
              if (text.empty()) return invalid("must be the name or number of a group");
              to.socket_group = text;
              return {};
            },
            "GROUP",
            "Group that may use the daemon socket, and so become root "
            "(default: edgeswarm, if it exists)"},
    Setting{"hostname",
            [](const std::string& text, Settings& to) -> Status {
              ES_CHECK(identity::check_hostname(text));
              to.hostname = text;
              return {};
            },
            "NAME", "Name of this node (default: the host name)"},
    Setting{"engine-label", add_engine_label, "KEY=VALUE",
            "Set an engine label, for constraints on engine.labels.KEY; can be repeated"},
    Setting{"listen-addr",
            [](const std::string& text, Settings& to) -> Status {
              ES_TRY(to.listen, SocketAddress::parse(text, to.listen.port));
              return {};
            },
            "IP[:PORT]", "Listen address for cluster management traffic (default 0.0.0.0:2377)"},
    Setting{"log-level", set_log_level, "LEVEL",
            "Lowest level to log: debug, info, warn or error (default info)"},
    Setting{"metrics-addr",
            [](const std::string& text, Settings& to) -> Status {
              constexpr uint16_t kDockerMetricsPort = 9323;
              ES_TRY(to.metrics_address, SocketAddress::parse(text, kDockerMetricsPort));
              return {};
            },
            "IP[:PORT]",
            "Serve metrics for Prometheus, without authentication, for example at 0.0.0.0:9323 "
            "(default: off)"},
    Setting{"remote-exec", set_parsed<&Settings::allows_remote_exec, parse_yes_or_no>, "yes|no",
            "Let managers use exec, cp and port-forward on this node's tasks (default yes)"},
    Setting{"chrony", set_parsed<&Settings::uses_chrony, parse_yes_or_no>, "yes|no",
            "Let this board's chronyd share the time with the others (default yes)"},
    Setting{"keep-address", set_parsed<&Settings::keeps_address, parse_yes_or_no>, "yes|no",
            "Keep the last leased address while no DHCP server answers (default yes)"},
    Setting{"upgrade-trial", set_upgrade_trial, "DURATION",
            "How long a new program must run before it replaces this one (default 1m)"},
    Setting{"node-generic-resource", add_offered_resource, "KIND=COUNT",
            "Offer a generic resource that tasks can reserve, for example gpu=2; can be repeated"},
    Setting{"offer-cpus", set_parsed<&Settings::offered_cpu_nano, parse_cpus>, "NUMBER",
            "CPUs that tasks can reserve (default: all)"},
    Setting{"offer-memory", set_parsed<&Settings::offered_memory_bytes, parse_size>, "SIZE",
            "Memory that tasks can reserve (default: all, minus a reserve for the system)"},
    Setting{"certs-dir",
            [](const std::string& text, Settings& to) -> Status {
              ES_TRY(to.registries.certificates_dir, parse_absolute_path(text));
              return {};
            },
            "DIR",
            "Directory with certificates for registries, such as HOST:PORT/ca.crt "
            "(default /etc/edgeswarm/certs.d)"},
    Setting{"image-share-rate", set_share_rate, "SIZE",
            "Upload rate limit for sharing images, in bytes per second (default: none; "
            "transfers yield to other traffic)"},
    Setting{"insecure-registry", add_insecure_registry, "HOST[:PORT]",
            "Allow plain HTTP and any certificate for this registry, or for a range of addresses; "
            "can be repeated"},
    Setting{"registry-mirror",
            [](const std::string& text, Settings& to) -> Status {
              ES_TRY(registry::Url mirror, registry::Url::parse(text));
              to.registries.mirrors.push_back(std::move(mirror));
              return {};
            },
            "URL", "Try this mirror before Docker Hub; can be repeated"},
};

}  // namespace

std::span<const Setting> daemon_flags() { return kDaemonFlags; }

}  // namespace es::config
