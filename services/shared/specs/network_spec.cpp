#include "services/shared/specs/network_spec.h"

#include <array>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/ipv6.h"
#include "services/shared/specs/shapes.h"

namespace es::specs {

namespace {

// These are Docker's names for options of overlay networks.
constexpr const char* kMtuOption = "com.docker.network.driver.mtu";
constexpr const char* kEncryptedOption = "encrypted";

struct RangeForm {
  std::string subnet;
  std::string gateway;
  std::string ip_range;
  static constexpr auto kFields =
      field_list(field(1, "Subnet", &RangeForm::subnet), field(2, "Gateway", &RangeForm::gateway),
                 field(3, "IPRange", &RangeForm::ip_range));
  bool operator==(const RangeForm&) const = default;
};

struct IpamForm {
  std::string driver;
  std::vector<RangeForm> config;
  static constexpr auto kFields =
      field_list(field(1, "Driver", &IpamForm::driver), field(2, "Config", &IpamForm::config));
  bool operator==(const IpamForm&) const = default;
};

struct NetworkForm {
  std::string name;
  std::string driver;
  std::string scope;
  Labels labels;
  bool attachable = false;
  bool internal = false;
  IpamForm ipam;
  Labels options;
  bool ipv6 = false;
  std::optional<bool> ipv4;
  static constexpr auto kFields = field_list(
      field(1, "Name", &NetworkForm::name), field(2, "Driver", &NetworkForm::driver),
      field(3, "Scope", &NetworkForm::scope), field(4, "Labels", &NetworkForm::labels),
      field(5, "Attachable", &NetworkForm::attachable), field(6, "IPAM", &NetworkForm::ipam),
      field(7, "Internal", &NetworkForm::internal), field(8, "Options", &NetworkForm::options),
      field(9, "EnableIPv6", &NetworkForm::ipv6), field(10, "EnableIPv4", &NetworkForm::ipv4));
};

}  // namespace

}  // namespace es::specs

namespace es::json {

template <>
inline constexpr auto kRefused<specs::RangeForm> =
    std::array{Refused{"AuxiliaryAddresses", "reserved addresses are not supported yet"}};

template <>
inline constexpr auto kRefused<specs::IpamForm> =
    std::array{Refused{"Options", "IPAM options are not supported"}};

template <>
inline constexpr auto kIgnored<specs::NetworkForm> = std::array{"CheckDuplicate"};
template <>
inline constexpr auto kRefused<specs::NetworkForm> =
    std::array{Refused{"Ingress", "the ingress network exists already"},
               Refused{"ConfigOnly", "config-only networks are not supported"},
               Refused{"ConfigFrom", "config-only networks are not supported"}};

}  // namespace es::json

namespace es::specs {

namespace {

Result<std::optional<Subnet>> read_range(const std::string& text) {
  const auto range = parse_subnet(text);
  if (range || text.empty()) return range;
  return invalid("\"" + shortened(text) + "\" is not an IPv4 range such as 10.0.1.0/24");
}

Status read_ipv6(const RangeForm& form, NetworkSpec& spec) {
  if (spec.ipv6_prefix != 0) return invalid("a network can have only one IPv6 subnet");
  const auto prefix = parse_ipv6_range(form.subnet);
  if (!prefix)
    return invalid("\"" + shortened(form.subnet) +
                   "\" is not an IPv6 range for a network; it must be a /64 such as fd00:1::/64");
  spec.ipv6_prefix = *prefix;
  if (!form.ip_range.empty())
    return unsupported("tasks cannot get addresses from a part of an IPv6 subnet");
  // No task gets it: their last 32 bits are those of their IPv4 addresses.
  const auto gateway = parse_ipv6(form.gateway);
  if (form.gateway.empty() || (gateway && *gateway == ipv6_bytes(*prefix, 1))) return {};
  return invalid("the gateway of an IPv6 subnet must be its first address, not \"" +
                 shortened(form.gateway) + "\"");
}

Status read_addresses(const RangeForm& form, NetworkSpec& spec) {
  if (form.subnet.find(':') != std::string::npos) return read_ipv6(form, spec);
  if (spec.subnet) return invalid("a network can have only one IPv4 subnet");
  ES_TRY(spec.subnet, read_range(form.subnet));
  ES_TRY(spec.ip_range, read_range(form.ip_range));
  if (form.gateway.empty()) return {};
  const auto gateway = parse_ipv4(form.gateway);
  if (!gateway) return invalid("\"" + shortened(form.gateway) + "\" is not an IPv4 address");
  spec.gateway = *gateway;
  return {};
}

Status read_options(const Labels& options, NetworkSpec& spec) {
  for (const auto& [name, value] : options) {
    if (name == kEncryptedOption) {  // Docker ignores the value.
      spec.encrypted = lowered(value) != "false";
      spec.default_encryption =
          spec.encrypted ? DefaultEncryption::kNone : DefaultEncryption::kDeclined;
      continue;
    }
    if (name.starts_with(kBridgeOptionPrefix)) {
      if (const auto refusal = refusal_of_bridge_option(name, value); !refusal.empty())
        return unsupported("option " + name + " is not supported: " + std::string(refusal));
      spec.bridge_options[name] = value;
      continue;
    }
    if (name != kMtuOption)
      return unsupported("option " + shortened(name) + " of networks is not supported");
    spec.mtu = whole_number<decltype(spec.mtu)>(value).value_or(0);
    if (spec.mtu == 0)
      return invalid(name + " must be a number of bytes, not \"" + shortened(value) + "\"");
  }
  return {};
}

}  // namespace

Result<NetworkSpec> read_network_spec(const json::Json& in, json::UnknownNames& unknown) {
  NetworkForm form;
  ES_CHECK(json::read(in, form, json::Path(unknown)));
  const bool is_named_bridge = form.driver == "bridge";
  if (!form.driver.empty() && form.driver != "overlay" && !is_named_bridge) {
    const bool is_on_lan = form.driver == "macvlan" || form.driver == "ipvlan";
    return unsupported("network driver " + shortened(form.driver) + " is not supported; " +
                       (is_on_lan
                            ? "to put a task on the LAN, use the host's network (network_mode: "
                              "host, or --network host)"
                            : "use --driver overlay"));
  }
  if (is_named_bridge && form.scope == "local") form.scope.clear();  // the default of that driver
  if (!form.scope.empty() && form.scope != "swarm")
    return unsupported("networks always have the scope swarm");
  if (!form.ipam.driver.empty() && form.ipam.driver != "default")
    return unsupported("the only IPAM driver is \"default\"");
  if (!form.ipv4.value_or(true))
    return unsupported("networks without IPv4 addresses are not supported");
  NetworkSpec spec;
  spec.name = std::move(form.name);
  spec.labels = std::move(form.labels);
  spec.attachable = form.attachable;
  spec.internal = form.internal;
  spec.ipv6 = form.ipv6;
  spec.is_named_bridge = is_named_bridge;
  for (const RangeForm& range : form.ipam.config) ES_CHECK(read_addresses(range, spec));
  spec.default_encryption = DefaultEncryption::kOn;
  ES_CHECK(read_options(form.options, spec));
  return spec;
}

Labels network_options(const NetworkSpec& spec) {
  Labels options = spec.bridge_options;
  if (spec.mtu != 0) options[kMtuOption] = std::to_string(spec.mtu);
  if (spec.encrypted) options[kEncryptedOption] = "";
  if (spec.default_encryption == DefaultEncryption::kDeclined) options[kEncryptedOption] = "false";
  return options;
}

json::Json write_network_spec(const NetworkSpec& spec) {
  NetworkForm form{
      spec.name, spec.driver_name(),    {},        spec.labels, spec.attachable, spec.internal,
      {},        network_options(spec), spec.ipv6, {}};
  const RangeForm range{spec.subnet ? spec.subnet->to_string() : "",
                        spec.gateway != 0 ? ipv4_text(spec.gateway) : "",
                        spec.ip_range ? spec.ip_range->to_string() : ""};
  if (range != RangeForm()) form.ipam.config.push_back(range);
  if (spec.ipv6_prefix != 0)
    form.ipam.config.push_back({ipv6_range_text(spec.ipv6_prefix), {}, {}});
  return json::write(form);
}

}  // namespace es::specs
