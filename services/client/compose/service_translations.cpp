// ServiceBuilder: keys that Swarm does not have, and that become labels or other settings.

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/ascii.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/placeholders.h"
#include "core/model/task_settings.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/text_file.h"
#include "services/client/compose/dotenv.h"
#include "services/client/compose/keys.h"
#include "services/client/compose/service_builder.h"
#include "services/client/console/document.h"
#include "services/client/spec/values.h"

namespace es::client::compose {

namespace {

// The labels io.balena.features.* that stand for a bind mount.
constexpr std::pair<std::string_view, const char*> kBalenaMounts[] = {
    {"balena-socket", "source=/var/run/docker.sock,target=/var/run/balena-engine.sock"},
    {"dbus", "source=/run/dbus,target=/host/run/dbus"},
    {"firmware", "source=/lib/firmware,target=/lib/firmware"},
    {"kernel-modules", "source=/lib/modules,target=/lib/modules"},
    {"sysfs", "source=/sys,target=/sys"}};

// Escapes the templates of other programs, such as "{{ value_json.temperature }}". An action that
// names one of our objects stays, so that a misspelt placeholder is still an error.
void escape_foreign_templates(Json& holder, const char* member) {
  if (member != nullptr && !holder.contains(member)) return;
  auto& text = (member == nullptr ? holder : holder[member]).get_ref<std::string&>();
  ContainerSpec trial;
  trial.hostname = text;
  PlaceholderValues values;
  values.allows_any_label = true;
  if (replace_placeholders(trial, values).ok()) return;
  const std::string_view whole = trial.hostname;
  text.clear();
  for (size_t at = 0; at < whole.size();) {
    const size_t open = std::min(whole.find("{{", at), whole.size());
    text += whole.substr(at, open - at);
    if (open == whole.size()) break;
    std::string_view action = whole.substr(open, whole.find("{{", open + 2) - open);
    action = action.substr(0, action.find("}}"));
    const auto names = [&](const char* object) { return action.find(object) != action.npos; };
    text += names(".Service.") || names(".Node.") || names(".Task.") ? "{{" : R"({{"{{"}})";
    at = open + 2;
  }
}

}  // namespace

// A list extends the label, which the key `labels` may have set.
Status ServiceBuilder::add_setting(const char* label, const std::string& text, const Value& from) {
  Json& stored = container()["Labels"][label];
  const bool extends = from.key.empty() && stored.is_string();
  const std::string whole = extends ? text_of(stored) + "," + text : text;
  stored = whole;
  const Status checked = check_task_setting(label, whole);
  return checked.ok() ? checked : from.make_error(checked.error().message);
}

Status ServiceBuilder::read_setting(const Value& value, const char* label) {
  if (value.kind > Value::Kind::kScalar) return value.make_error("must be a single value");
  // An empty value, or a size of 0, stands for the default.
  return value.text.empty() || value.text == "0" ? Status() : add_setting(label, value.text, value);
}

Status ServiceBuilder::read_privileged(const Value& value, const char* label) {
  ES_TRY(const bool is_on, bool_of(value));
  return is_on ? add_setting(label, "true", value) : Status();
}

Status ServiceBuilder::read_shm_size(const Value& value, const char* label) {
  const std::string& ipc = service_["ipc"].text;
  if (ipc != "host" && ipc != "none") return read_setting(value, label);
  project_.warnings.push_back(value.diagnostic("as in Docker, it has no effect with ipc " + ipc));
  return {};
}

Status ServiceBuilder::read_swap_limit(const Value& value, const char* label) {
  const Json& limit = value_at(spec_, "/TaskTemplate/Resources/Limits/MemoryBytes");
  const int64_t limit_bytes = limit.is_number() ? limit.get<int64_t>() : 0;
  const int64_t bytes = parse_size(value.text).value_or(-1);
  if (value.text.empty() || bytes == 0 || bytes == limit_bytes) return {};
  if (limit_bytes > 0 && (bytes < 0 || bytes > limit_bytes)) return read_setting(value, label);
  project_.warnings.push_back(
      value.diagnostic("it counts memory and swap together, so it needs a lower mem_limit"));
  return {};
}

Status ServiceBuilder::read_device(const Value& value, const char* label) {
  if (value.kind != Value::Kind::kMapping) return read_setting(value, label);
  ES_CHECK(check_section(value, "services.devices", project_.warnings));
  std::string text = value["source"].text;
  // `docker compose config` also writes a target and permissions for a CDI name.
  for (const char* key : {"target", "permissions"}) {
    if (text.starts_with('/') && !value[key].text.empty()) text += ":" + value[key].text;
  }
  return add_setting(label, text, value);
}

// A number means the same on the node and in the container, and needs no label.
Status ServiceBuilder::read_group(const Value& value, const char* label) {
  return parse_count(value.text).ok() ? read_text(value, "group") : read_setting(value, label);
}

// In Compose, 0 and -1 mean no limit.
Status ServiceBuilder::read_limit(const Value& value, const char* flag) {
  return value.text == "0" || value.text == "-1" ? Status() : read_text(value, flag);
}

Status ServiceBuilder::read_cpu_quota(const Value& value, const char*) {
  if (value.text == "0" || value.text == "-1") return {};
  const Value& period = service_["cpu_period"];
  const uint64_t quota_us = parse_count(value.text).value_or(0);
  const uint64_t period_us = period ? parse_count(period.text).value_or(0) : 100'000;
  if (quota_us == 0 || quota_us > 1'000'000'000 || period_us == 0)
    return value.make_error("cpu_quota and cpu_period must be microseconds, such as 50000");
  spec_["TaskTemplate"]["Resources"]["Limits"]["NanoCPUs"] = quota_us * 1'000'000'000 / period_us;
  return {};
}

Status ServiceBuilder::read_uts(const Value& value, const char* flag) {
  if (value.text.empty()) return {};
  if (value.text != "host") return value.make_error("must be host");
  return set(flag, "{{.Node.Hostname}}", value);
}

Status ServiceBuilder::read_pull_policy(const Value& value, const char*) {
  if (value.text == "always")
    out_.pulls_always = true;
  else if (value.text != "missing" && value.text != "if_not_present")
    project_.warnings.push_back(value.diagnostic("ignored; use always, --pull or --build"));
  return {};
}

// The first name is that of `docker compose -p STACK build`. Compose 1 and balena join with '_'.
Status ServiceBuilder::read_build(const Value& value, const char*) {
  std::vector<std::string>& names = out_.built_images.emplace();
  if (service_["image"]) return {};
  for (const char* separator : {"-", "_"}) {
    for (const std::string& project : project_.compose_names()) {
      const auto name = parse_image(project + separator + lowered(service_.key));
      if (name.ok() && !std::ranges::contains(names, *name)) names.push_back(*name);
    }
  }
  if (names.empty()) return value.make_error("cannot name the image; add the key image");
  container()["Image"] = names[0];
  spec_["Labels"][kImageLabel] = names[0];
  return {};
}

Status ServiceBuilder::read_variable_file(const Value& value, const char* flag) {
  const bool is_short = value.kind != Value::Kind::kMapping;
  if (!is_short) ES_CHECK(check_section(value, "services.env_file", project_.warnings));
  const Value& path = is_short ? value : value["path"];
  const Value& format = value["format"];
  if (path.text.empty()) return value.make_error("needs the path of a file");
  if (format && format.text != "raw") return format.make_error("must be raw");
  ES_TRY(const bool is_required, bool_of(value["required"]));
  const std::string file = project_.absolute(path.text);
  if (value["required"] && !is_required && !os::exists(file)) return {};
  if (std::string_view(flag) == "env" && (format || (is_short && project_.follows_swarm())))
    return read_path(path, "env-file");
  const auto text = os::read_text_file(file, kMaxFileBytes);
  if (!text.ok()) return value.make_error(text.error().message);
  Variables parsed;
  for (const Json& earlier : value_at(container(), "/Env")) {
    if (std::string_view(flag) != "env") break;
    const KeyValue pair = split_key_value(text_of(earlier));
    if (pair.has_value) parsed[pair.key] = pair.value;
  }
  ES_CHECK(parse_dotenv(*text, file, project_.variables, parsed, project_.warnings));
  std::vector<std::string> pairs;
  pairs.reserve(parsed.size());
  for (const auto& [name, content] : parsed) pairs.push_back(name + "=" + content);
  if (std::string_view(flag) != "env") {
    for (const std::string& pair : pairs) ES_CHECK(set(flag, pair, value));
  } else if (!pairs.empty()) {
    set_variables(container()["Env"], pairs);
  }
  return {};
}

Status ServiceBuilder::read_balena_label(const Value& value, const char* flag) {
  const auto [vendor, feature] = cut_at(cut_at(value.key, '.').second, '.');
  if ((vendor != "balena" && vendor != "resin") || !feature.starts_with("features.") ||
      (value.text != "1" && !bool_of(value).value_or(false)))
    return {};
  for (const auto& [name, mount] : kBalenaMounts) {
    if (name != cut_at(feature, '.').second) continue;
    project_.warnings.push_back(value.diagnostic(std::string("is the bind mount ") + mount));
    if (name == "balena-socket" && !service_["environment.DOCKER_HOST"])
      ES_CHECK(set("env", "DOCKER_HOST=unix:///var/run/balena-engine.sock", value));
    return set(flag, std::string("type=bind,") + mount, value);
  }
  project_.warnings.push_back(value.diagnostic("stacks ignore this feature of balena"));
  return {};
}

Result<std::string> ServiceBuilder::network_mode() const {
  const Value& mode = service_["network_mode"];
  if (mode.text.empty()) return std::string();
  if (!service_["networks"].children.empty())
    return mode.make_error("a service cannot also have the key networks");
  if (mode.text == "bridge" || mode.text == "default") return std::string();
  if (mode.text == "host" || mode.text == "none") return mode.text;
  const auto [kind, name] = cut_at(mode.text, ':');
  if ((kind != "service" && kind != "container") || name.empty())
    return mode.make_error("must be host, none, bridge or service:NAME");
  for (const Value& owner : project_.document["services"].children) {
    if (name != (kind == "service" ? owner.key : owner["container_name"].text)) continue;
    const std::string& network = owner["network_mode"].text;
    if (network == "host" || network == "none") return network;
    if (network.find(':') != network.npos)
      return mode.make_error("service " + owner.key +
                             " has no network of its own; name a service that has one");
    return std::string(kServiceNetworkPrefix) + project_.name + "_" + owner.key;
  }
  return mode.make_error(std::string(kind) + " \"" + shortened(name) + "\" is not in the stack; " +
                         (kind == "service" ? "define it, or activate its profile"
                                            : "define it in this file, and use service:NAME"));
}

std::vector<std::string> ServiceBuilder::other_names() const {
  std::vector<std::string> names;
  const auto add = [&](std::string_view name) {
    if (!name.empty() && name != service_.key && std::ranges::count(names, name) == 0)
      names.emplace_back(name);
  };
  add(service_["container_name"].text);
  for (const Value& other : project_.document["services"].children) {
    for (const Value& link : other["links"].children) {
      if (const auto [target, alias] = cut_at(link.text, ':'); target == service_.key) add(alias);
    }
  }
  return names;
}

void ServiceBuilder::escape_templates() {
  escape_foreign_templates(container(), "Hostname");
  if (container().contains("Env")) {
    for (Json& variable : container()["Env"]) escape_foreign_templates(variable, nullptr);
  }
  if (!container().contains("Mounts")) return;
  for (Json& mount : container()["Mounts"]) {
    for (const char* member : {"Source", "Target"}) escape_foreign_templates(mount, member);
  }
}

}  // namespace es::client::compose
