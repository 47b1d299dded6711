#include <algorithm>
#include <functional>
#include <string>

#include "core/base/text.h"
#include "core/model/address.h"
#include "core/model/dependency.h"
#include "core/model/network.h"
#include "services/client/console/document.h"
#include "services/client/spec/flag.h"
#include "services/client/spec/mount_text.h"
#include "services/client/spec/port_text.h"
#include "services/client/spec/values.h"
#include "services/shared/json/lenient.h"

namespace es::client {
namespace {

// --depends-on, which edits the container label kDependsOnLabel (core/model/dependency.h).

// The entries are sorted, so that their order in a command or a file replaces no task.
void replace_dependency(Json& spec, std::string_view service, std::string_view entry) {
  Json& labels = container(spec)["Labels"];
  const std::string before = text_of(json::member(labels, kDependsOnLabel));
  std::vector<std::string> entries;
  for (const std::string_view one : split_nonempty(before, ',')) {
    if (cut_at(trimmed(one), ':').first != service) entries.emplace_back(trimmed(one));
  }
  if (!entry.empty()) entries.emplace_back(entry);
  std::ranges::sort(entries);
  if (!entries.empty())
    labels[kDependsOnLabel] = joined_with(entries, ",");
  else if (labels.is_object())
    labels.erase(kDependsOnLabel);
}

// `text`: SERVICE[:CONDITION][:optional]; replaces an entry for the same service. Errors: kInvalid.
Status add_dependency(Json& spec, const std::string& text) {
  ES_CHECK(parse_dependencies(text));
  for (const std::string_view entry : split_nonempty(text, ','))
    replace_dependency(spec, cut_at(trimmed(entry), ':').first, trimmed(entry));
  return {};
}

// No effect if the service is not a dependency.
Status remove_dependency(Json& spec, const std::string& service) {
  replace_dependency(spec, cut_at(service, ':').first, "");
  return {};
}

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
    return element.is_string() && cut_at(element.get_ref<const std::string&>(), '=').first == key;
  };
}

// Matches the elements that have the text `value` at `pointer`.
ElementMatcher has_member(const char* pointer, const std::string& value) {
  return
      [pointer, value](const Json& element) { return json::value_at(element, pointer) == value; };
}

SpecPart in_container(const std::string& name) {
  return spec_part("/TaskTemplate/ContainerSpec/" + name);
}

ApplyToSpec edit_part(const SpecPart& part, const ApplyToSpec& edit) {
  return [part, edit](Json& spec, const std::string& text) { return edit(part(spec), text); };
}

ApplyToSpec add_text(const SpecPart& list) {
  return [list](Json& spec, const std::string& text) -> Status {
    replace_in(list(spec), is_equal(text), text);
    return {};
  };
}

ApplyToSpec remove_matching(const SpecPart& list,
                            const std::function<ElementMatcher(const std::string&)>& matcher_for) {
  return [list, matcher_for](Json& spec, const std::string& text) -> Status {
    remove_from(list(spec), matcher_for(text));
    return {};
  };
}

ApplyToSpec remove_by_member(const SpecPart& list, const char* pointer) {
  return remove_matching(list, std::bind_front(has_member, pointer));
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
  if (!variables.empty()) set_variables(container(spec)["Env"], variables);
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

Status add_preference(Json& spec, const std::string& text) {
  ES_TRY(const std::string descriptor, spread_descriptor(text));
  replace_in(placement(spec)["Preferences"], has_member("/Spread/SpreadDescriptor", descriptor),
             Json{{"Spread", {{"SpreadDescriptor", descriptor}}}});
  return {};
}

Status remove_preference(Json& spec, const std::string& text) {
  ES_TRY(const std::string descriptor, spread_descriptor(text));
  remove_from(placement(spec)["Preferences"], has_member("/Spread/SpreadDescriptor", descriptor));
  return {};
}

Status add_mount(Json& spec, const std::string& text) {
  ES_TRY(Json mount, parse_mount(text));
  const std::string target = mount["Target"];
  replace_in(container(spec)["Mounts"], has_member("/Target", target), std::move(mount));
  return {};
}

// Replaces a secret or config with the same target.
Status add_file(const char* name_member, Json& list, const std::string& text) {
  ES_TRY(const Json file, parse_file_reference(text, name_member));
  const std::string target = file["File"]["Name"];
  replace_in(list, has_member("/File/Name", target), file);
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
  replace_in(spec["TaskTemplate"]["Networks"], has_member("/Target", target), std::move(network));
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
      const std::string others = known.value("Address", "");
      if (address.empty() || others.empty()) continue;
      const bool is_listed = std::ranges::count(split_nonempty(others, ','), address) > 0;
      const bool has_same_mode = port["PublishMode"] == known.value("PublishMode", "ingress");
      if (is_there(known) && (has_same_mode || others == address)) {
        port["Address"] = is_listed ? others : joined_with(std::vector{others, address}, ",");
        if (others != address && known.value("KeepSource", false)) port["KeepSource"] = true;
      } else if (port["PublishedPort"] != 0 &&
                 known.value("PublishedPort", 0) == port["PublishedPort"] &&
                 known.value("Protocol", "tcp") == port.value("Protocol", "tcp")) {
        return invalid("the port has another target or mode at " + others +
                       "; use the same at all addresses, or publish another port");
      }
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
  replace_in(container(spec)["Ulimits"], has_member("/Name", limit.key),
             Json{{"Name", limit.key}, {"Soft", *soft}, {"Hard", *hard}});
  return {};
}

Json& generic_resources(Json& spec) {
  return spec["TaskTemplate"]["Resources"]["Reservations"]["GenericResources"];
}

// "gpu=1".
Status add_generic_resource(Json& spec, const std::string& text) {
  const KeyValue resource = split_key_value(text);
  const auto count = parse_count(resource.value);
  if (resource.key.empty() || !count.ok() || *count == 0)
    return invalid("must be KIND=COUNT, for example gpu=1");
  replace_in(generic_resources(spec), has_member("/DiscreteResourceSpec/Kind", resource.key),
             Json{{"DiscreteResourceSpec", {{"Kind", resource.key}, {"Value", *count}}}});
  return {};
}

Status add_sysctl(Json& spec, const std::string& text) {
  const KeyValue setting = split_key_value(text);
  if (setting.key.empty() || !setting.has_value) return invalid("must be KEY=VALUE");
  container(spec)["Sysctls"][setting.key] = setting.value;
  return {};
}

}  // namespace

std::vector<SpecListFlag> list_flags() {
  return {
      {"label", 'l', "KEY=VALUE", "a service label", "KEY",
       edit_part(spec_part("/Labels"), put_label), edit_part(spec_part("/Labels"), drop_member)},
      {"container-label", 0, "KEY=VALUE", "a container label", "KEY",
       edit_part(in_container("Labels"), put_label),
       edit_part(in_container("Labels"), drop_member)},
      {"depends-on", 0, "SERVICE", "a service to wait for", "SERVICE", add_dependency,
       remove_dependency, ", for example db or db:service_healthy"},
      {"env-file", 0, "FILE", "environment variables from a file", "", add_env_file, nullptr},
      {"env", 'e', "KEY=VALUE", "an environment variable", "KEY", add_env,
       remove_matching(in_container("Env"), has_key)},
      {"constraint", 0, "KEY==VALUE", "a placement constraint", "CONSTRAINT", add_constraint,
       remove_matching(spec_part("/TaskTemplate/Placement/Constraints"), is_equal),
       ", for example node.role==worker"},
      {"placement-pref", 0, "spread=LABEL", "a placement preference", "spread=LABEL",
       add_preference, remove_preference, ", for example spread=node.labels.rack"},
      {"mount", 0, "MOUNT", "a mount", "TARGET", add_mount,
       remove_by_member(in_container("Mounts"), "/Target"),
       ", for example type=bind,source=/srv,target=/data,readonly"},
      {"secret", 0, "SECRET", "a secret", "NAME",
       edit_part(in_container("Secrets"), std::bind_front(add_file, "SecretName")),
       remove_by_member(in_container("Secrets"), "/SecretName"),
       ": its name, or for example source=key2,target=key,uid=33,mode=0400"},
      {"config", 0, "CONFIG", "a config", "NAME",
       edit_part(in_container("Configs"), std::bind_front(add_file, "ConfigName")),
       remove_by_member(in_container("Configs"), "/ConfigName"),
       ": its name, or for example source=site,target=/etc/site.conf"},
      {"network", 0, "NAME", "a network", "NAME", add_network,
       remove_by_member(spec_part("/TaskTemplate/Networks"), "/Target"), ""},
      {"publish", 'p', "PORT", "a published port", "TARGET[/PROTOCOL]", add_port, remove_port,
       ", for example 8080:80, 53:53/udp, 127.0.0.1:8080:80, or published=80,target=80 "
       "with mode=host or source=keep"},
      {"host", 0, "NAME:IP", "an /etc/hosts entry", "NAME[:IP]", add_host, remove_host},
      {"dns", 0, "IP", "a name server for names outside the cluster", "IP",
       add_text(in_container("DNSConfig/Nameservers")),
       remove_matching(in_container("DNSConfig/Nameservers"), is_equal)},
      {"dns-search", 0, "DOMAIN", "a DNS search domain", "DOMAIN",
       add_text(in_container("DNSConfig/Search")),
       remove_matching(in_container("DNSConfig/Search"), is_equal)},
      {"dns-option", 0, "OPTION", "a DNS option", "OPTION",
       add_text(in_container("DNSConfig/Options")),
       remove_matching(in_container("DNSConfig/Options"), is_equal), ", for example timeout:1"},
      {"group", 0, "GROUP", "a supplementary group", "GROUP", add_text(in_container("Groups")),
       remove_matching(in_container("Groups"), is_equal)},
      {"generic-resource", 0, "KIND=COUNT",
       "a reservation of a generic resource (see `edgeswarm daemon --help`)", "KIND",
       add_generic_resource, remove_by_member(generic_resources, "/DiscreteResourceSpec/Kind")},
      {"sysctl", 0, "KEY=VALUE", "a kernel parameter of the container", "KEY", add_sysctl,
       edit_part(in_container("Sysctls"), drop_member)},
      {"ulimit", 0, "NAME=SOFT[:HARD]", "a ulimit", "NAME", add_ulimit,
       remove_by_member(in_container("Ulimits"), "/Name"), ", for example nofile=1024:4096"},
  };
}

}  // namespace es::client
