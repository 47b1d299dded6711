// ServiceBuilder: ports, networks, secrets, configs and volumes.

#include <sys/stat.h>
#include <cstdio>
#include <cstdlib>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/host_path.h"
#include "core/model/static_address.h"
#include "core/model/task_settings.h"
#include "platform/linux/os/file.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/service_builder.h"
#include "services/client/console/document.h"
#include "services/client/spec/port_text.h"
#include "services/shared/json/lenient.h"

namespace es::client::compose {

namespace {

// Returns a comma and the quoted field name=text, to append to a flag's value; "" if `text` is
// empty.
std::string csv_field(std::string_view name, std::string_view text) {
  if (text.empty()) return {};
  std::string field = ",\"" + std::string(name) + "=";
  for (const char c : text) field.append(c == '"' ? 2 : 1, c);
  return field + '"';
}

// In YAML, 0400, 0o400 and 256 are the same number. Compose reads a string in octal.
std::string octal(const Value& mode) {
  const std::string& text = mode.text;
  if (text.starts_with("0o")) return text.substr(2);
  if (mode.is_quoted || text.empty() || text[0] == '0' ||
      text.find_first_not_of("0123456789") != text.npos)
    return text;
  char digits[24];
  std::snprintf(digits, sizeof digits, "%lo", std::strtoul(text.c_str(), nullptr, 10));
  return digits;
}

// Converts the options of the short syntax, such as "ro,nocopy" in "data:/data:ro,nocopy".
Result<std::string> short_options(const Value& volume, std::string_view options) {
  std::string fields;
  for (const std::string_view option : split_nonempty(options, ',')) {
    // The last five are for SELinux and Docker Desktop, and Swarm ignores them.
    if (std::ranges::count(split_nonempty("rw z Z cached delegated consistent", ' '), option) > 0)
      continue;
    if (option == "ro" || option == "nocopy")
      fields += option == "ro" ? ",readonly" : ",volume-nocopy";
    else if (option.ends_with("private") || option.ends_with("shared") || option.ends_with("slave"))
      fields += csv_field("bind-propagation", option);
    else
      return volume.make_error("unknown option " + shortened(option) + "; use ro, rw or nocopy");
  }
  return fields;
}

Result<std::string> long_options(const Value& volume, std::vector<std::string>& warnings) {
  ES_CHECK(check_section(volume, "services.volumes", warnings));
  for (const std::string type : {"bind", "volume", "tmpfs"})
    ES_CHECK(check_section(volume[type], "services.volumes." + type, warnings));
  ES_TRY(const bool is_read_only, bool_of(volume["read_only"]));
  ES_TRY(const bool has_no_copy, bool_of(volume["volume.nocopy"]));
  return csv_field("bind-propagation", volume["bind.propagation"].text) +
         csv_field("tmpfs-size", volume["tmpfs.size"].text) +
         csv_field("tmpfs-mode", octal(volume["tmpfs.mode"])) + (is_read_only ? ",readonly" : "") +
         (has_no_copy ? ",volume-nocopy" : "");
}

// Sets source=keep for the ports of `spec` that `text` has published in ingress mode.
Status keep_source_at(const std::string& text, Json& spec) {
  ES_TRY(std::vector<Json> published, parse_ports(text));
  for (Json& port : spec["EndpointSpec"]["Ports"]) {
    const auto is_this = [&](Json& one) {
      return one["TargetPort"] == port["TargetPort"] &&
             one["PublishedPort"] == port["PublishedPort"] && one["Protocol"] == port["Protocol"];
    };
    if (port["PublishMode"] == "ingress" && std::ranges::any_of(published, is_this))
      port["KeepSource"] = true;
  }
  return {};
}

}  // namespace

// A port keeps the client's address unless the file says otherwise. In host mode, it always does.
Status ServiceBuilder::read_port(const Value& value, const char* flag) {
  if (value.kind == Value::Kind::kSequence) return read_text(value, flag);
  if (value.kind != Value::Kind::kMapping) {
    // A port without an address is published at all addresses of both families.
    const std::string text = value.text.substr(value.text.starts_with("[::]:") ? 5 : 0);
    ES_CHECK(set(flag, text, value));
    return text.find("source=") == text.npos ? keep_source_at(text, spec_) : Status();
  }
  ES_CHECK(check_section(value, "services.ports", project_.warnings));
  std::string fields = lowered(value["mode"].text) == "host" ? "source=node" : "source=keep";
  fields += csv_field("address", value["host_ip"].text) +
            csv_field("source", value["x-edgeswarm.source"].text);
  for (const char* key : {"target", "published", "protocol", "mode"})
    fields += csv_field(key, lowered(value[key].text));
  return set(flag, fields, value);
}

Status ServiceBuilder::read_network(const Value& value, const char* flag) {
  ES_CHECK(check_section(value, "services.networks", project_.warnings));
  const auto definition = project_.find("networks", value.key, value);
  if (!definition.ok() && value.key != "default") return definition.error();
  const std::string name =
      definition.ok() ? project_.name_of(**definition) : project_.name + "_default";
  if (value["aliases"] && value["aliases"].kind != Value::Kind::kSequence)
    return value["aliases"].make_error("must be a list");
  if (const Value& address = value["ipv4_address"]; !address.text.empty()) {
    if (!parse_ipv4(address.text)) return address.make_error("must be an IPv4 address");
    Json& addresses = spec_["Labels"][kAddressesLabel];
    addresses = addresses.is_null() ? address.text : json::text_of(addresses) + "," + address.text;
  }
  std::string fields = "name=" + csv_field("name", name);
  for (const Value& alias : value["aliases"].children) fields += csv_field("alias", alias.text);
  if (name != "host" && name != "none" && name != "bridge") {
    fields += csv_field("alias", service_.key);
    for (const std::string& alias : other_names()) fields += csv_field("alias", alias);
  }
  return set(flag, fields, value);
}

Status ServiceBuilder::read_file_reference(const Value& value, const char* flag) {
  const bool is_short = value.kind == Value::Kind::kScalar;
  if (!is_short)
    ES_CHECK(check_section(value, "services." + (flag + std::string("s")), project_.warnings));
  const std::string& source = is_short ? value.text : value["source"].text;
  ES_TRY(const Value* const definition,
         project_.find((flag + std::string("s")).c_str(), source, value));
  std::string fields = "mode=0444" + csv_field("source", project_.name_of(*definition)) +
                       csv_field("target", source) + csv_field("mode", octal(value["mode"]));
  for (const char* key : {"target", "uid", "gid"}) fields += csv_field(key, value[key].text);
  return set(flag, fields, value);
}

// "/run:size=1m,mode=755"
Status ServiceBuilder::read_tmpfs(const Value& value, const char* flag) {
  if (value.kind == Value::Kind::kScalar && value.text.empty()) return {};
  const auto [target, options] = cut_at(value.text, ':');
  std::string fields = "type=tmpfs" + csv_field("target", target);
  std::string flags = "o=nosuid,nodev";
  bool has_exec = false;
  bool needs_volume = false;
  for (const std::string_view option : split_nonempty(options, ',')) {
    const std::string_view name = cut_at(option, '=').first;
    if (name == "exec" || name == "noexec") {
      has_exec = name == "exec";
    } else if (name == "size" || name == "mode") {
      needs_volume = needs_volume || option.ends_with('%');
      fields.append(",tmpfs-").append(option);
      flags.append(",").append(option);
    } else if (name == "uid" || name == "gid") {
      needs_volume = true;
      flags.append(",").append(option);
    } else if (name != "rw" && name != "nosuid" && name != "nodev" && name != "relatime") {
      project_.warnings.push_back(
          value.diagnostic("stacks ignore the option " + shortened(option)));
    }
  }
  // A tmpfs mount lacks these settings, but an anonymous volume of that type has them. Images with
  // s6-overlay run programs in /run.
  if (has_exec || needs_volume) {
    fields = "type=volume,volume-nocopy,volume-opt=type=tmpfs,volume-opt=device=tmpfs" +
             csv_field("volume-opt", has_exec ? flags : flags + ",noexec") +
             csv_field("target", target);
  }
  return set(flag, fields, value);
}

Status ServiceBuilder::read_volume(const Value& value, const char* flag) {
  const bool is_short = value.kind == Value::Kind::kScalar;
  const auto [first, rest] = cut_at(value.text, ':');
  const std::string source(!is_short ? value["source"].text : rest.empty() ? "" : first);
  const std::string target(!is_short      ? value["target"].text
                           : rest.empty() ? first
                                          : cut_at(rest, ':').first);
  const std::string type = value["type"]                      ? value["type"].text
                           : source.find_first_of("./~") == 0 ? "bind"
                                                              : "volume";
  // An unset variable must not replace the data with a new, anonymous volume.
  const bool names_source =
      is_short ? !rest.empty() : value["source"].kind == Value::Kind::kScalar && type != "tmpfs";
  if (names_source && source.empty())
    return value.make_error(
        "the source is empty; set its variable, or give only the target for an anonymous volume");
  ES_TRY(const std::string options, is_short ? short_options(value, cut_at(rest, ':').second)
                                             : long_options(value, project_.warnings));
  ES_TRY(const std::string from, source_fields(type, source, value));
  ES_CHECK(set(
      flag, "type=volume" + csv_field("type", type) + csv_field("target", target) + from + options,
      value));
  if (type != "bind") return {};
  const bool is_relative = source.find_first_of("/~") != 0;
  ES_TRY(const bool is_created, bool_of(value["bind.create_host_path"]));
  const bool must_exist = value["bind.create_host_path"] && !is_created;
  if (is_relative && must_exist && !os::exists(project_.absolute(source)))
    return value.make_error(source + " does not exist; create it, or remove create_host_path");
  if ((is_relative || stays_in_place()) && !project_.in_place_node.empty())
    ES_CHECK(set("constraint", "node.id==" + project_.in_place_node, value));
  Json& mounts = container()["Mounts"];
  for (size_t index = 0; index < mounts.size(); ++index) {
    Json& mount = mounts[index];
    if (mount["Target"] != target) continue;
    relative_mounts_.erase(index);  // It may replace an earlier mount.
    const std::string propagation = json::text_at(mount, "/BindOptions/Propagation");
    const bool propagates = !propagation.empty() && !propagation.ends_with("private");
    const bool travels = is_relative || (!propagates && is_in_project(text_at(mount, "/Source")));
    if (!travels || !project_.in_place_node.empty())
      return !must_exist && (is_created || is_relative || !project_.follows_swarm())
                 ? allow_creation(value, mount)
                 : Status();
    if (propagates) return value.make_error("mount propagation needs an absolute path of the node");
    mount["Source"] = project_.absolute(source);
    relative_mounts_.insert(index);
  }
  return {};
}

// `${PWD}/data` means `./data`, and the boards do not have the directory of a laptop. Sockets and devices
// cannot travel, so they stay paths of the node.
bool ServiceBuilder::is_in_project(const std::string& source) const {
  struct stat info{};
  const bool is_special =
      stat(source.c_str(), &info) == 0 && !S_ISDIR(info.st_mode) && !S_ISREG(info.st_mode);
  return !project_.is_from_standard_input && project_.directory.size() > 1 && !is_special &&
         source.find("{{") == source.npos && service_["labels"].find(kBindsLabel) == nullptr &&
         is_within(normalized_path(source), project_.directory);
}

// An empty directory in the place of a file, or of a part of the system, would only hide the fault.
Status ServiceBuilder::allow_creation(const Value& volume, const Json& mount) {
  constexpr std::string_view kSystem =
      "/bin/* /boot /boot/* /dev /dev/* /etc /lib/* /proc /proc/* /sbin/* /sys /sys/* /usr/bin* "
      "/usr/lib* /var/lib/docker/volumes* /run /run/*.lock /run/*.pid /run/*socket "
      "/run/avahi-daemon* /run/containerd* /run/cups* /run/dbus* /run/docker* /run/edgeswarm* "
      "/run/lock /run/log /run/log/* /run/media /run/media/* /run/mount* /run/netns* "
      "/run/NetworkManager* /run/pcscd* /run/pulse* /run/secrets* /run/systemd* /run/udev* "
      "/run/user* /run/utmp";
  constexpr std::string_view kFiles =
      "*/timezone */localtime */TZ */machine-id */hostname */hosts */passwd */os-release "
      "*/Caddyfile *.cfg *.conf *.crt *.db *.env *.ini *.json *.key *.log *.pem *.php *.py "
      "*.sock *.sql *.sqlite *.toml *.txt *.xml *.yaml *.yml";
  const std::string path = normalized_path(text_at(mount, "/Source"));
  const std::string resolved = (path + "/").starts_with("/var/run/") ? path.substr(4) : path;
  if (path.empty() || path.find(',') != path.npos ||
      (os::matches_any(kSystem, resolved) && !path.starts_with("/dev/shm/")) ||
      (os::matches_any("/etc/* *.sh", path) && flag_at(mount, "/ReadOnly")) ||
      os::matches_any(kFiles, path) || os::matches_any(kFiles, text_at(mount, "/Target")))
    return {};
  // Nodes ignore a longer list, so a further source must exist, as with Swarm.
  const std::string listed = text_of(json::member(container()["Labels"], kCreateHostPathsLabel));
  if (split_nonempty(listed, ',').size() >= kMaxSettingElements) {
    project_.warnings.push_back(
        volume.diagnostic(path + " must exist on the board, which creates at most " +
                          std::to_string(kMaxSettingElements) + " sources for a service"));
    return {};
  }
  return add_setting(kCreateHostPathsLabel, path, volume);
}

Result<std::string> ServiceBuilder::source_fields(const std::string& type,
                                                  const std::string& source,
                                                  const Value& from) const {
  if (source.empty()) return source;
  if (type != "volume")
    return csv_field("source", source.starts_with('/') ? source : project_.absolute(source));
  ES_TRY(const Value* const definition, project_.find("volumes", source, from));
  std::string fields = csv_field("source", project_.name_of(*definition));
  if (is_external(*definition)) return fields;
  ES_TRY(const Json labels, labels_of(project_, *definition));
  ES_TRY(const Json options, object_of((*definition)["driver_opts"]));
  for (const auto& [name, pairs] :
       {std::pair("volume-label", &labels), std::pair("volume-opt", &options)}) {
    for (const auto& [key, text] : pairs->get_ref<const Json::object_t&>())
      fields += csv_field(name, key + "=" + text.get<std::string>());
  }
  return fields + csv_field("volume-driver", (*definition)["driver"].text);
}

}  // namespace es::client::compose
