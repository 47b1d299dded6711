#include <array>

#include "services/cli/args/values.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"

namespace es::cli {

Json& container(Json& spec) { return spec["TaskTemplate"]["ContainerSpec"]; }

namespace {

Status set_bool(Json& member, const std::string& text) {
  ES_TRY(member, parse_bool(text));
  return {};
}

// "net_admin" and "CAP_NET_ADMIN" are the same.
std::string capability_name(std::string text) {
  for (char& c : text) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return text == "ALL" || text.starts_with("CAP_") ? text : "CAP_" + text;
}

void erase_from(Json& holder, const char* member, const std::string& value) {
  const auto list = holder.find(member);
  if (list == holder.end() || !list->is_array()) return;
  auto& elements = list->get_ref<Json::array_t&>();
  std::erase_if(elements, [&](const Json& one) { return one == value; });
}

// The last flag for a capability wins.
Status move_capability(Json& spec, const std::string& text, const char* to, const char* from) {
  const std::string name = capability_name(text);
  Json& holder = container(spec);
  erase_from(holder, from, name);
  erase_from(holder, to, name);
  holder[to].push_back(name);
  return {};
}

constexpr std::array kContainerFlags{
    SpecFlag{"hostname", "NAME",
             "Container host name, for example '{{.Service.Name}}-{{.Task.Slot}}'",
             [](Json& spec, const std::string& text) -> Status {
               container(spec)["Hostname"] = text;
               return {};
             }},
    SpecFlag{"u,user", "USER", "User to run as: a name or UID, or USER:GROUP",
             [](Json& spec, const std::string& text) -> Status {
               container(spec)["User"] = text;
               return {};
             }},
    SpecFlag{"w,workdir", "DIR", "Working directory in the container",
             [](Json& spec, const std::string& text) -> Status {
               container(spec)["Dir"] = text;
               return {};
             }},
    SpecFlag{"entrypoint", "COMMAND", "Replace the image's entrypoint",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(container(spec)["Command"], split_words(text));
               return {};
             }},
    SpecFlag{
        "t,tty", "", "Allocate a terminal for the container",
        [](Json& spec, const std::string& text) { return set_bool(container(spec)["TTY"], text); }},
    SpecFlag{"init", "", "Run an init process that forwards signals and reaps processes",
             [](Json& spec, const std::string& text) {
               return set_bool(container(spec)["Init"], text);
             }},
    SpecFlag{"read-only", "", "Mount the container's root file system read-only",
             [](Json& spec, const std::string& text) {
               return set_bool(container(spec)["ReadOnly"], text);
             }},
    SpecFlag{"stop-grace-period", "DURATION",
             "Time to wait after the stop signal before SIGKILL (default 10s)",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(const Duration period, parse_duration(text));
               container(spec)["StopGracePeriod"] = period.ns;
               return {};
             }},
    SpecFlag{"stop-signal", "SIGNAL", "Signal that stops the container",
             [](Json& spec, const std::string& text) -> Status {
               container(spec)["StopSignal"] = text;
               return {};
             }},
    SpecFlag{"oom-score-adj", "N",
             "Out-of-memory priority, from -1000 (never killed) to 1000 (killed first)",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(const int64_t score, parse_integer(text));
               if (score < -1000 || score > 1000) return invalid("must be between -1000 and 1000");
               container(spec)["OomScoreAdj"] = score;
               return {};
             }},
    SpecFlag{"cap-add", "CAPABILITY", "Add a Linux capability",
             [](Json& spec, const std::string& text) {
               return move_capability(spec, text, "CapabilityAdd", "CapabilityDrop");
             }},
    SpecFlag{"cap-drop", "CAPABILITY", "Drop a Linux capability",
             [](Json& spec, const std::string& text) {
               return move_capability(spec, text, "CapabilityDrop", "CapabilityAdd");
             }},
    // Options belong to a driver, so a new driver starts without options.
    SpecFlag{"log-driver", "DRIVER",
             "Log driver: memory, local or json-file (both on disk), journald, or none "
             "(default memory)",
             [](Json& spec, const std::string& text) -> Status {
               spec["TaskTemplate"]["LogDriver"] = Json{{"Name", text}};
               return {};
             }},
    SpecFlag{"log-opt", "KEY=VALUE", "Log driver option, for example max-size=512k",
             [](Json& spec, const std::string& text) -> Status {
               const KeyValue option = split_key_value(text);
               if (option.key.empty() || !option.has_value) return invalid("must be KEY=VALUE");
               spec["TaskTemplate"]["LogDriver"]["Options"][option.key] = option.value;
               return {};
             }},
};

}  // namespace

std::span<const SpecFlag> container_flags() { return kContainerFlags; }

}  // namespace es::cli
