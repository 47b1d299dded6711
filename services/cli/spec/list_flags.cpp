#include <algorithm>
#include <array>
#include <functional>

#include "core/model/address.h"
#include "core/model/network.h"
#include "services/cli/args/mount_text.h"
#include "services/cli/args/port_text.h"
#include "services/cli/args/values.h"
#include "services/cli/spec/dependency_flags.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

Json& placement(Json& spec) { return spec["TaskTemplate"]["Placement"]; }

// Selects the elements of a list that a flag replaces or removes.
using ElementMatcher = std::function<bool(const Json& element)>;

void remove_from(Json& list, const ElementMatcher& matches) {
  if (list.is_array()) std::erase_if(list.get_ref<Json::array_t&>(), matches);
}

void replace_in(Json& list, const ElementMatcher& matches, Json value) {
  if (list.is_array()) {
    const auto same = std::ranges::find_if(list, matches);
    if (same != list.end()) {
      *same = std::move(value);
      return;
    }
  }
  list.push_back(std::move(value));
}

ElementMatcher is_equal(const std::string& text) {
  return [text](const Json& element) { return element == text; };
}

// Matches "KEY=…" with this key.
ElementMatcher has_key(const std::string& key) {
  return [key](const Json& element) {
    return element.is_string() && split_key_value(element.get<std::string>()).key == key;
  };
}

ElementMatcher has_member(const char* name, const std::string& value) {
  return [name, value](const Json& element) {
    return element.is_object() && element.contains(name) && element[name] == value;
  };
}

Status put_label(Json& labels, const std::string& text) {
  const KeyValue label = split_key_value(text);
  if (label.key.empty()) return invalid("must be KEY=VALUE");
  labels[label.key] = label.value;
  return {};
}

Status drop_member(Json& object, const std::string& key) {
  if (object.is_object()) object.erase(key);
  return {};
}

Status add_env(Json& spec, const std::string& text) {
  if (split_key_value(text).key.empty())
    return invalid("must be KEY=VALUE, or KEY to copy the variable from this shell");
  replace_in(container(spec)["Env"], has_key(split_key_value(text).key), resolve_env(text));
  return {};
}

Status add_env_file(Json& spec, const std::string& path) {
  ES_TRY(const auto variables, read_env_file(path));
  for (const std::string& variable : variables) ES_CHECK(add_env(spec, variable));
  return {};
}

Status add_constraint(Json& spec, const std::string& text) {
  if (text.find("==") == std::string::npos && text.find("!=") == std::string::npos)
    return invalid("must be KEY==VALUE or KEY!=VALUE, for example node.role==worker");
  replace_in(placement(spec)["Constraints"], is_equal(text), text);
  return {};
}

Result<std::string> spread_descriptor(const std::string& text) {
  const KeyValue preference = split_key_value(text);
  if (preference.key != "spread" || preference.value.empty())
    return invalid("must be spread=LABEL, for example spread=node.labels.rack");
  return preference.value;
}

ElementMatcher spreads_over(const std::string& descriptor) {
  return [descriptor](const Json& element) {
    return element.value("/Spread/SpreadDescriptor"_json_pointer, "") == descriptor;
  };
}

Status add_preference(Json& spec, const std::string& text) {
  ES_TRY(const std::string descriptor, spread_descriptor(text));
  replace_in(placement(spec)["Preferences"], spreads_over(descriptor),
             Json{{"Spread", {{"SpreadDescriptor", descriptor}}}});
  return {};
}

Status remove_preference(Json& spec, const std::string& text) {
  ES_TRY(const std::string descriptor, spread_descriptor(text));
  remove_from(placement(spec)["Preferences"], spreads_over(descriptor));
  return {};
}

Status add_mount(Json& spec, const std::string& text) {
  ES_TRY(Json mount, parse_mount(text));
  const std::string target = mount["Target"];
  replace_in(container(spec)["Mounts"], has_member("Target", target), std::move(mount));
  return {};
}

// Replaces a secret or config with the same target.
Status add_file(Json& list, const char* name_member, const std::string& text) {
  ES_TRY(const Json file, parse_file_reference(text, name_member));
  const std::string target = file["File"]["Name"];
  replace_in(
      list,
      [&](const Json& element) { return element.value("/File/Name"_json_pointer, "") == target; },
      file);
  return {};
}

// "host", or "name=host,alias=web".
Status add_network(Json& spec, const std::string& text) {
  ES_TRY(const auto fields, split_csv(text));
  Json network = Json::object();
  for (const std::string& field : fields) {
    const KeyValue pair = split_key_value(field);
    if (!pair.has_value && fields.size() == 1)
      network["Target"] = text;
    else if (pair.key == "name" && pair.has_value)
      network["Target"] = pair.value;
    else if (pair.key == "alias" && !pair.value.empty())
      network["Aliases"].push_back(pair.value);
    else
      return invalid("must be NAME or name=NAME,alias=ALIAS");
  }
  const std::string target = network.value("Target", "");
  if (target.empty()) return invalid("missing network name");
  replace_in(spec["TaskTemplate"]["Networks"], has_member("Target", target), std::move(network));
  return {};
}

Json& ports(Json& spec) { return spec["EndpointSpec"]["Ports"]; }

// Matches the target port and protocol of `port`.
ElementMatcher is_same_port(const Json& port) {
  return [port](const Json& element) {
    return element.is_object() && element.value("TargetPort", 0) == port["TargetPort"] &&
           port["Protocol"] == element.value("Protocol", "tcp");
  };
}

Status add_port(Json& spec, const std::string& text) {
  ES_TRY(std::vector<Json> parsed, parse_ports(text));
  for (Json& port : parsed) {
    const auto is_there = [&](const Json& element) {
      return is_same_port(port)(element) &&
             element.value("PublishedPort", 0) == port["PublishedPort"];
    };
    const std::string address = port["Address"];
    for (const Json& known : ports(spec)) {
      const std::string other = is_there(known) ? known.value("Address", "") : "";
      if (!address.empty() && !other.empty() && address != other)
        return invalid("the port is published at " + other +
                       " already; it can have only one range of addresses");
    }
    replace_in(ports(spec), is_there, port);
  }
  return {};
}

Status remove_port(Json& spec, const std::string& text) {
  ES_TRY(const std::vector<Json> parsed, parse_ports(text));
  for (const Json& port : parsed) remove_from(ports(spec), is_same_port(port));
  return {};
}

// Docker's flag has the format NAME:IP, but the JSON has "IP NAME".
Result<std::string> host_entry(const std::string& text) {
  const size_t colon = text.find(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == text.size())
    return invalid("must be NAME:IP");
  const std::string address = text.substr(colon + 1);
  if (!is_numeric_ip(address) && address != kHostGateway)
    return invalid("\"" + address + "\" is not an IP address; use NAME:IP or NAME:host-gateway");
  return address + " " + text.substr(0, colon);
}

Status add_host(Json& spec, const std::string& text) {
  ES_TRY(const std::string entry, host_entry(text));
  replace_in(container(spec)["Hosts"], is_equal(entry), entry);
  return {};
}

Status remove_host(Json& spec, const std::string& text) {
  const size_t colon = text.find(':');
  const std::string name = text.substr(0, colon);
  const std::string ip = colon == std::string::npos ? "" : text.substr(colon + 1);
  remove_from(container(spec)["Hosts"], [&](const Json& element) {
    if (!element.is_string()) return false;
    const std::string entry = element;
    return ip.empty() ? entry.ends_with(" " + name) : entry == ip + " " + name;
  });
  return {};
}

// "nofile=1024" or "nofile=1024:4096".
Status add_ulimit(Json& spec, const std::string& text) {
  const KeyValue limit = split_key_value(text);
  const size_t colon = limit.value.find(':');
  const std::string soft_text = limit.value.substr(0, colon);
  const std::string hard_text =
      colon == std::string::npos ? soft_text : limit.value.substr(colon + 1);
  const auto soft = parse_integer(soft_text);
  const auto hard = parse_integer(hard_text);
  if (limit.key.empty() || !soft.ok() || !hard.ok())
    return invalid("must be NAME=SOFT or NAME=SOFT:HARD, for example nofile=1024:4096");
  if (*hard != -1 && (*soft > *hard || *soft == -1))
    return invalid("the soft limit must not exceed the hard limit");
  replace_in(container(spec)["Ulimits"], has_member("Name", limit.key),
             Json{{"Name", limit.key}, {"Soft", *soft}, {"Hard", *hard}});
  return {};
}

Json& generic_resources(Json& spec) {
  return spec["TaskTemplate"]["Resources"]["Reservations"]["GenericResources"];
}

ElementMatcher is_of_kind(const std::string& kind) {
  return [kind](const Json& element) {
    return element.value("/DiscreteResourceSpec/Kind"_json_pointer, "") == kind;
  };
}

// "gpu=1".
Status add_generic_resource(Json& spec, const std::string& text) {
  const KeyValue resource = split_key_value(text);
  const auto count = parse_count(resource.value);
  if (resource.key.empty() || !count.ok() || *count == 0)
    return invalid("must be KIND=COUNT, for example gpu=1");
  replace_in(generic_resources(spec), is_of_kind(resource.key),
             Json{{"DiscreteResourceSpec", {{"Kind", resource.key}, {"Value", *count}}}});
  return {};
}

Status add_sysctl(Json& spec, const std::string& text) {
  const KeyValue setting = split_key_value(text);
  if (setting.key.empty() || !setting.has_value) return invalid("must be KEY=VALUE");
  container(spec)["Sysctls"][setting.key] = setting.value;
  return {};
}

// Flags for the lists of strings in DNSConfig.
template <const char* const& kList>
Status add_dns(Json& spec, const std::string& text) {
  replace_in(container(spec)["DNSConfig"][kList], is_equal(text), text);
  return {};
}
template <const char* const& kList>
Status remove_dns(Json& spec, const std::string& text) {
  remove_from(container(spec)["DNSConfig"][kList], is_equal(text));
  return {};
}
constexpr const char* kServers = "Nameservers";
constexpr const char* kSearch = "Search";
constexpr const char* kOptions = "Options";

constexpr std::array kListFlags{
    SpecListFlag{
        "label", 'l', "KEY=VALUE", "a service label", "KEY",
        [](Json& spec, const std::string& text) { return put_label(spec["Labels"], text); },
        [](Json& spec, const std::string& key) { return drop_member(spec["Labels"], key); }},
    SpecListFlag{"container-label", 0, "KEY=VALUE", "a container label", "KEY",
                 [](Json& spec, const std::string& text) {
                   return put_label(container(spec)["Labels"], text);
                 },
                 [](Json& spec, const std::string& key) {
                   return drop_member(container(spec)["Labels"], key);
                 }},
    SpecListFlag{"depends-on", 0, "SERVICE", "a service to wait for", "SERVICE", add_dependency,
                 remove_dependency, ", for example db or db:service_healthy"},
    SpecListFlag{"env-file", 0, "FILE", "environment variables from a file", "", add_env_file,
                 nullptr},
    SpecListFlag{"env", 'e', "KEY=VALUE", "an environment variable", "KEY", add_env,
                 [](Json& spec, const std::string& key) -> Status {
                   remove_from(container(spec)["Env"], has_key(key));
                   return {};
                 }},
    SpecListFlag{"constraint", 0, "KEY==VALUE", "a placement constraint", "CONSTRAINT",
                 add_constraint,
                 [](Json& spec, const std::string& text) -> Status {
                   remove_from(placement(spec)["Constraints"], is_equal(text));
                   return {};
                 },
                 ", for example node.role==worker"},
    SpecListFlag{"placement-pref", 0, "spread=LABEL", "a placement preference", "spread=LABEL",
                 add_preference, remove_preference, ", for example spread=node.labels.rack"},
    SpecListFlag{"mount", 0, "MOUNT", "a mount", "TARGET", add_mount,
                 [](Json& spec, const std::string& target) -> Status {
                   remove_from(container(spec)["Mounts"], has_member("Target", target));
                   return {};
                 },
                 ", for example type=bind,source=/srv,target=/data,readonly"},
    SpecListFlag{"secret", 0, "SECRET", "a secret", "NAME",
                 [](Json& spec, const std::string& text) {
                   return add_file(container(spec)["Secrets"], "SecretName", text);
                 },
                 [](Json& spec, const std::string& name) -> Status {
                   remove_from(container(spec)["Secrets"], has_member("SecretName", name));
                   return {};
                 },
                 ": its name, or for example source=key2,target=key,uid=33,mode=0400"},
    SpecListFlag{"config", 0, "CONFIG", "a config", "NAME",
                 [](Json& spec, const std::string& text) {
                   return add_file(container(spec)["Configs"], "ConfigName", text);
                 },
                 [](Json& spec, const std::string& name) -> Status {
                   remove_from(container(spec)["Configs"], has_member("ConfigName", name));
                   return {};
                 },
                 ": its name, or for example source=site,target=/etc/site.conf"},
    SpecListFlag{"network", 0, "NAME", "a network", "NAME", add_network,
                 [](Json& spec, const std::string& name) -> Status {
                   remove_from(spec["TaskTemplate"]["Networks"], has_member("Target", name));
                   return {};
                 },
                 ""},
    SpecListFlag{"publish", 'p', "PORT", "a published port", "TARGET[/PROTOCOL]", add_port,
                 remove_port,
                 ", for example 8080:80, 53:53/udp, 127.0.0.1:8080:80, or published=80,target=80 "
                 "with mode=host or source=keep"},
    SpecListFlag{"host", 0, "NAME:IP", "an /etc/hosts entry", "NAME[:IP]", add_host, remove_host},
    SpecListFlag{"dns", 0, "IP", "a name server for names outside the cluster", "IP",
                 add_dns<kServers>, remove_dns<kServers>},
    SpecListFlag{"dns-search", 0, "DOMAIN", "a DNS search domain", "DOMAIN", add_dns<kSearch>,
                 remove_dns<kSearch>},
    SpecListFlag{"dns-option", 0, "OPTION", "a DNS option", "OPTION", add_dns<kOptions>,
                 remove_dns<kOptions>, ", for example timeout:1"},
    SpecListFlag{"group", 0, "GROUP", "a supplementary group", "GROUP",
                 [](Json& spec, const std::string& group) -> Status {
                   replace_in(container(spec)["Groups"], is_equal(group), group);
                   return {};
                 },
                 [](Json& spec, const std::string& group) -> Status {
                   remove_from(container(spec)["Groups"], is_equal(group));
                   return {};
                 }},
    SpecListFlag{"generic-resource", 0, "KIND=COUNT",
                 "a reservation of a generic resource (see `edgeswarm daemon --help`)", "KIND",
                 add_generic_resource,
                 [](Json& spec, const std::string& kind) -> Status {
                   remove_from(generic_resources(spec), is_of_kind(kind));
                   return {};
                 }},
    SpecListFlag{"sysctl", 0, "KEY=VALUE", "a kernel parameter of the container", "KEY", add_sysctl,
                 [](Json& spec, const std::string& key) {
                   return drop_member(container(spec)["Sysctls"], key);
                 }},
    SpecListFlag{"ulimit", 0, "NAME=SOFT[:HARD]", "a ulimit", "NAME", add_ulimit,
                 [](Json& spec, const std::string& name) -> Status {
                   remove_from(container(spec)["Ulimits"], has_member("Name", name));
                   return {};
                 },
                 ", for example nofile=1024:4096"},
};

}  // namespace

std::span<const SpecListFlag> list_flags() { return kListFlags; }

}  // namespace es::cli
