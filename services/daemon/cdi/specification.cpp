#include "services/daemon/cdi/specification.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/amount.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"
#include "services/shared/yaml/yaml.h"

namespace es::daemon::cdi {

namespace {

using json::Json;
using runtime::ContainerEdits;

// The files are read on the event loop. A GPU's specification has some tens of KiB.
constexpr size_t kMaxCdiFileBytes = 256 << 10;
constexpr size_t kMaxCdiFiles = 64;  // in each directory

Json cdi_document_of(const yaml::Value& value) {
  using enum yaml::Value::Kind;
  if (value.kind == kNull) return {};
  if (value.kind == kScalar) return value.text;
  Json document = value.kind == kMapping ? Json::object() : Json::array();
  for (const yaml::Value& child : value.children)
    (value.kind == kMapping ? document[child.key] : document.emplace_back()) =
        cdi_document_of(child);
  return document;
}

// Leaves `number` as it is if the member is missing. YAML writes octal numbers with "0" or "0o".
Status read_cdi_number(const Json& object, const char* name, uint32_t& number) {
  ES_TRY(const std::string text, json::text_member(object, name));
  if (text.empty()) return {};
  const uint64_t base = text.starts_with('0') ? 8 : 10;
  uint64_t value = 0;
  for (const char c : std::string_view(text).substr(text.starts_with("0o") ? 2 : 0)) {
    const auto digit = static_cast<uint64_t>(c - '0');
    value = value * base + digit;
    if (digit >= base || value > UINT32_MAX)
      return invalid(std::string(name) + " must be a number");
  }
  number = static_cast<uint32_t>(value);
  return {};
}

// What the specification leaves out is that of the host's node.
Result<runtime::DeviceNode> read_cdi_node(const Json& given) {
  const std::string path = json::text_at(given, "/path");
  const std::string host_path = json::text_at(given, "/hostPath");
  const std::string type = json::text_at(given, "/type");
  if (!path.starts_with('/')) return invalid("a device node needs an absolute path");
  uint32_t numbers[2] = {};
  ES_CHECK(read_cdi_number(given, "major", numbers[0]));
  ES_CHECK(read_cdi_number(given, "minor", numbers[1]));
  auto found = runtime::inspect_device(host_path.empty() ? path : host_path);
  const bool is_complete = numbers[0] != 0 && (type == "b" || type == "c" || type == "u");
  if (!found.ok() && !is_complete) return found;
  runtime::DeviceNode node = std::move(found).value_or({});
  if (is_complete) node.rule = {type == "b" ? 'b' : 'c', numbers[0], numbers[1]};
  node.path = path;
  if (const std::string access = json::text_at(given, "/permissions"); !access.empty()) {
    if (access.find_first_not_of("rwm") != access.npos)
      return invalid("the permissions of " + shortened(path) + " must consist of r, w and m");
    node.rule.permissions = access;
  }
  ES_CHECK(read_cdi_number(given, "fileMode", node.mode));
  node.mode &= 0777;
  ES_CHECK(read_cdi_number(given, "uid", node.uid));
  ES_CHECK(read_cdi_number(given, "gid", node.gid));
  return node;
}

Result<ContainerEdits::Mount> read_cdi_mount(const Json& given) {
  ContainerEdits::Mount mount{json::text_at(given, "/type"),
                              json::text_at(given, "/hostPath"),
                              json::text_at(given, "/containerPath"),
                              {}};
  ES_TRY(mount.options, json::texts_member(given, "options"));
  if (mount.source.empty() || !mount.target.starts_with('/'))
    return invalid("a mount needs a hostPath and an absolute containerPath");
  if (mount.type.empty()) mount.type = "bind";
  // runc looks only at the options.
  if (mount.type == "bind" && std::ranges::count(mount.options, "rbind") == 0)
    mount.options.emplace_back("bind");
  return mount;
}

Result<ContainerEdits::Hook> read_cdi_hook(const Json& given) {
  constexpr std::string_view kStages[] = {"prestart", "createRuntime", "createContainer",
                                          "startContainer", "poststart"};
  ContainerEdits::Hook hook;
  hook.stage = json::text_at(given, "/hookName");
  hook.path = json::text_at(given, "/path");
  // The OCI runtime runs "poststop" only in its command `delete`, which is never called.
  if (std::ranges::count(kStages, hook.stage) == 0)
    return invalid("the hook \"" + shortened(hook.stage) + "\" is not supported");
  if (!hook.path.starts_with('/')) return invalid("a hook needs an absolute path");
  ES_TRY(hook.args, json::texts_member(given, "args"));
  ES_TRY(hook.env, json::texts_member(given, "env"));
  uint32_t timeout_s = 0;
  ES_CHECK(read_cdi_number(given, "timeout", timeout_s));
  hook.timeout_s = timeout_s;
  return hook;
}

std::set<std::string> cdi_files_in(const std::string& path) {
  std::set<std::string> files;
  os::DirectoryReader directory(path);
  while (const dirent* entry = directory.next()) {
    const std::string_view name = entry->d_name;
    if (name.ends_with(".json") || name.ends_with(".yaml"))
      files.insert(path + "/" + entry->d_name);
    if (files.size() == kMaxCdiFiles) break;
  }
  return files;
}

// Resolves names one directory at a time.
struct CdiSearch {
  std::set<std::string> missing;
  ContainerEdits& edits;
  std::string damage;  // of a file that cannot be read, and that may have a missing device

  Status search(const std::string& directory) {
    std::set<std::string> found;
    for (const std::string& path : cdi_files_in(directory)) {
      const auto text = os::read_file(path, kMaxCdiFileBytes);
      const auto file = text.ok() ? parse_specification(*text, path)
                                  : Result<Json>(prefixed(path + ": ", text.error()));
      if (!file.ok()) {
        damage = "; cannot read " + file.error().message;
      } else if (const Status added = add_devices(*file, found); !added.ok()) {
        return prefixed(path + ": ", added.error());
      }
    }
    for (const std::string& name : found) missing.erase(name);
    return {};
  }

  Status add_devices(const Json& file, std::set<std::string>& found) {
    bool is_first = true;
    for (const Json& device : json::member(file, "devices")) {
      const std::string name = json::text_at(file, "/kind") + "=" + json::text_at(device, "/name");
      if (!missing.contains(name)) continue;
      if (!found.insert(name).second)
        return conflict("CDI device " + name + " is defined twice; remove one");
      if (std::exchange(is_first, false)) ES_CHECK(add_edits(file, edits));
      ES_CHECK(add_edits(device, edits));
    }
    return {};
  }
};

}  // namespace

Result<Json> parse_specification(std::string_view text, const std::string& name) {
  ES_TRY(const yaml::Value document, yaml::read_yaml(text, name));
  return cdi_document_of(document);
}

Status add_edits(const Json& owner, ContainerEdits& edits) {
  const Json& given = json::member(owner, "containerEdits");
  for (const char* name : {"intelRdt", "netDevices"}) {
    if (!json::member(given, name).empty()) return invalid(std::string(name) + " is not supported");
  }
  ES_TRY(const auto env, json::texts_member(given, "env"));
  for (const std::string& variable : env) {
    if (!split_key_value(variable).has_value) return invalid("a variable must be KEY=VALUE");
    edits.env.push_back(variable);
  }
  ES_TRY(const auto groups, json::texts_member(given, "additionalGids"));
  for (const std::string& group : groups) {
    if (!read_owner_id(group)) return invalid("additionalGids must be numbers");
    if (group != "0") edits.groups.push_back(group);  // the CDI ignores it
  }
  ES_TRY(const auto nodes, json::objects_member(given, "deviceNodes"));
  for (const Json* one : nodes) {
    ES_TRY(runtime::DeviceNode node, read_cdi_node(*one));
    edits.add(std::move(node));
  }
  ES_TRY(const auto mounts, json::objects_member(given, "mounts"));
  for (const Json* one : mounts) {
    ES_TRY(ContainerEdits::Mount mount, read_cdi_mount(*one));
    edits.mounts.push_back(std::move(mount));
  }
  ES_TRY(const auto hooks, json::objects_member(given, "hooks"));
  for (const Json* one : hooks) {
    ES_TRY(ContainerEdits::Hook hook, read_cdi_hook(*one));
    edits.hooks.push_back(std::move(hook));
  }
  return {};
}

Status resolve_in(const std::vector<std::string>& directories,
                  const std::vector<std::string>& names, ContainerEdits& edits) {
  CdiSearch search{{names.begin(), names.end()}, edits, {}};
  for (size_t i = directories.size(); i > 0 && !search.missing.empty(); --i)
    ES_CHECK(search.search(directories[i - 1]));
  if (search.missing.empty()) return {};
  return not_found("no file in " + joined_with(directories, " or ") + " defines CDI device " +
                   *search.missing.begin() + search.damage);
}

Status resolve(const std::vector<std::string>& names, ContainerEdits& edits) {
  return resolve_in({"/etc/cdi", "/var/run/cdi"}, names, edits);
}

}  // namespace es::daemon::cdi
