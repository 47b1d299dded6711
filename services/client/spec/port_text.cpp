#include "services/client/spec/port_text.h"

#include <algorithm>
#include <optional>

#include "core/base/ascii.h"
#include "core/model/ipv4.h"
#include "services/client/console/document.h"
#include "services/client/spec/values.h"

namespace es::client {

namespace {

constexpr uint64_t kMaxPort = 65'535;
// Bounds the expansion of a range. Equals the daemon's limit for one service
// (core/orchestrator/commands/validate.cpp).
constexpr uint64_t kMaxPorts = 1'024;
constexpr const char* kPortSyntaxMessage =
    "must be [ADDRESS:]PUBLISHED:TARGET[/PROTOCOL], for example 8080:80, or "
    "published=8080,target=80[,protocol=udp][,mode=host][,source=keep][,address=ADDRESS]";

struct PortRange {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t size() const { return last - first + 1; }
};

std::optional<PortRange> parse_range(std::string_view text) {
  const size_t dash = text.find('-');
  const auto first = parse_count(std::string(text.substr(0, dash)));
  const auto last =
      dash == std::string_view::npos ? first : parse_count(std::string(text.substr(dash + 1)));
  if (!first.ok() || !last.ok() || *first == 0 || *first > *last || *last > kMaxPort)
    return std::nullopt;
  return PortRange{*first, *last};
}

Json make_port_config(const std::string& protocol, uint64_t target, uint64_t published) {
  return Json{{"Protocol", protocol},     {"TargetPort", target}, {"PublishedPort", published},
              {"PublishMode", "ingress"}, {"Address", ""},        {"KeepSource", false}};
}

// Converts an address or subnet to CIDR notation. Returns "" for 0.0.0.0, which means all
// addresses.
Result<std::string> to_cidr(std::string_view text) {
  const auto address = parse_ipv4(text);
  if (address == 0) return std::string();
  if (address) return Subnet{*address, 32}.to_string();
  if (parse_subnet(text)) return std::string(text);
  return invalid("\"" + std::string(text) +
                 "\" is not an IPv4 address or range, such as 192.168.1.5 or 192.168.1.0/24");
}

// [ADDRESS:][PUBLISHED:]TARGET[/PROTOCOL]
Result<std::vector<Json>> parse_short(std::string_view text) {
  if (text.starts_with('['))
    return invalid("a port cannot be limited to an IPv6 address; give an IPv4 address, or none");
  std::string address;
  if (std::ranges::count(text, ':') == 2) {
    const size_t colon = text.find(':');
    ES_TRY(address, to_cidr(text.substr(0, colon)));
    text.remove_prefix(colon + 1);
  }
  const size_t slash = text.find('/');
  const std::string protocol =
      slash == std::string_view::npos ? "tcp" : lowered(text.substr(slash + 1));
  text = text.substr(0, slash);
  const size_t colon = text.find(':');
  const auto target = parse_range(colon == std::string_view::npos ? text : text.substr(colon + 1));
  const auto published = colon == std::string_view::npos || colon == 0
                             ? PortRange()
                             : parse_range(text.substr(0, colon));
  if (!target || !published) return invalid(kPortSyntaxMessage);
  const bool is_dynamic = published->first == 0;  // by the cluster
  if (target->size() > kMaxPorts)
    return invalid("a service can have at most " + std::to_string(kMaxPorts) + " ports");
  if (!is_dynamic && published->size() != target->size())
    return invalid("the two ranges must have the same length");
  std::vector<Json> ports;
  for (uint64_t i = 0; i < target->size(); ++i) {
    ports.push_back(
        make_port_config(protocol, target->first + i, is_dynamic ? 0 : published->first + i));
    ports.back()["Address"] = address;
  }
  return ports;
}

Result<std::vector<Json>> parse_long(std::string_view text) {
  ES_TRY(const auto fields, split_csv(std::string(text)));
  Json port = make_port_config("tcp", 0, 0);
  for (const std::string& field : fields) {
    const KeyValue pair = split_key_value(field);
    const auto number = parse_range(pair.value);
    if ((pair.key == "target" || pair.key == "published") && number && number->size() == 1)
      port[pair.key == "target" ? "TargetPort" : "PublishedPort"] = number->first;
    else if (pair.key == "protocol")
      port["Protocol"] = pair.value;
    else if (pair.key == "mode")
      port["PublishMode"] = pair.value;
    else if (pair.key == "source" && (pair.value == "keep" || pair.value == "node"))
      port["KeepSource"] = pair.value == "keep";
    else if (pair.key == "address") {
      ES_TRY(port["Address"], to_cidr(pair.value));
    } else
      return invalid(kPortSyntaxMessage);
  }
  if (port["TargetPort"] == 0) return invalid("the target port is missing: add target=PORT");
  return std::vector<Json>{std::move(port)};
}

}  // namespace

Result<std::vector<Json>> parse_ports(std::string_view text) {
  return text.find('=') == std::string_view::npos ? parse_short(text) : parse_long(text);
}

std::string ports_text(const Json& ports) {
  struct PortRun {
    std::string address;
    std::string protocol;
    int64_t published;
    int64_t target;
    bool keeps_source;
    int64_t extra;  // number of consecutive ports after the first
    auto operator<=>(const PortRun&) const = default;
  };
  std::vector<PortRun> all;
  for (const Json& port : ports)
    all.push_back({text_at(port, "/Address"), text_at(port, "/Protocol"),
                   number_at(port, "/PublishedPort"), number_at(port, "/TargetPort"),
                   flag_at(port, "/KeepSource"), 0});
  std::ranges::sort(all);
  std::vector<PortRun> ranges;
  for (const PortRun& one : all) {
    const bool follows = !ranges.empty() && ranges.back().address == one.address &&
                         ranges.back().protocol == one.protocol &&
                         ranges.back().keeps_source == one.keeps_source &&
                         ranges.back().published + ranges.back().extra + 1 == one.published &&
                         ranges.back().target + ranges.back().extra + 1 == one.target;
    if (follows)
      ++ranges.back().extra;
    else
      ranges.push_back(one);
  }
  const auto range_text = [](int64_t first, int64_t extra) {
    return std::to_string(first) + (extra == 0 ? "" : "-" + std::to_string(first + extra));
  };
  std::string text;
  for (const PortRun& one : ranges) {
    if (!text.empty()) text += ", ";
    text += (one.address.empty() ? "*" : one.address) + ":" + range_text(one.published, one.extra) +
            "->" + range_text(one.target, one.extra) + "/" + one.protocol +
            (one.keeps_source ? " (source=keep)" : "");
  }
  return text;
}

}  // namespace es::client
