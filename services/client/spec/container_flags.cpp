
#include "services/client/spec/flag.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client {

Json& container(Json& spec) { return spec["TaskTemplate"]["ContainerSpec"]; }

namespace {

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
Status move_capability(const char* to, const char* from, Json& spec, const std::string& text) {
  const std::string name = capability_name(text);
  Json& holder = container(spec);
  erase_from(holder, from, name);
  erase_from(holder, to, name);
  holder[to].push_back(name);
  return {};
}

// Any setting re-enables a check that --no-healthcheck has disabled.
Json& health_check(Json& spec) {
  Json& check = container(spec)["Healthcheck"];
  if (check.contains("Test") && check["Test"] == Json::array({"NONE"})) check.erase("Test");
  return check;
}

}  // namespace

std::vector<SpecFlag> container_flags() {
  return {
      {"hostname", "NAME", "Container host name, for example '{{.Service.Name}}-{{.Task.Slot}}'",
       set_member(container, "Hostname")},
      {"u,user", "USER", "User to run as: a name or UID, or USER:GROUP",
       set_member(container, "User")},
      {"w,workdir", "DIR", "Working directory in the container", set_member(container, "Dir")},
      {"entrypoint", "COMMAND", "Replace the image's entrypoint",
       set_member(container, "Command", split_words)},
      {"t,tty", "", "Allocate a terminal for the container",
       set_member(container, "TTY", parse_bool)},
      {"init", "", "Run an init process that forwards signals and reaps processes",
       set_member(container, "Init", parse_bool)},
      {"read-only", "", "Mount the container's root file system read-only",
       set_member(container, "ReadOnly", parse_bool)},
      {"stop-grace-period", "DURATION",
       "Time to wait after the stop signal before SIGKILL (default 10s)",
       set_member(container, "StopGracePeriod", parse_nanoseconds)},
      {"stop-signal", "SIGNAL", "Signal that stops the container",
       set_member(container, "StopSignal")},
      {"oom-score-adj", "N",
       "Out-of-memory priority, from -1000 (never killed) to 1000 (killed first)",
       [](Json& spec, const std::string& text) -> Status {
         ES_TRY(const int64_t score, parse_integer(text));
         if (score < -1000 || score > 1000) return invalid("must be between -1000 and 1000");
         container(spec)["OomScoreAdj"] = score;
         return {};
       }},
      {"cap-add", "CAPABILITY", "Add a Linux capability",
       std::bind_front(move_capability, "CapabilityAdd", "CapabilityDrop")},
      {"cap-drop", "CAPABILITY", "Drop a Linux capability",
       std::bind_front(move_capability, "CapabilityDrop", "CapabilityAdd")},
      // Options belong to a driver, so a new driver starts without options.
      {"log-driver", "DRIVER",
       "Log driver: memory, local or json-file (both on disk), journald, or none "
       "(default memory)",
       [](Json& spec, const std::string& text) -> Status {
         spec["TaskTemplate"]["LogDriver"] = Json{{"Name", text}};
         return {};
       }},
      {"log-opt", "KEY=VALUE", "Log driver option, for example max-size=512k",
       [](Json& spec, const std::string& text) -> Status {
         const KeyValue option = split_key_value(text);
         if (option.key.empty() || !option.has_value) return invalid("must be KEY=VALUE");
         spec["TaskTemplate"]["LogDriver"]["Options"][option.key] = option.value;
         return {};
       }},
  };
}

std::vector<SpecFlag> health_flags() {
  return {
      {"health-cmd", "COMMAND", "Shell command that succeeds while the container is healthy",
       [](Json& spec, const std::string& text) -> Status {
         health_check(spec)["Test"] = text.empty() ? Json() : Json::array({"CMD-SHELL", text});
         return {};
       }},
      {"health-interval", "DURATION", "Time between health checks (default 30s)",
       set_member(health_check, "Interval", parse_nanoseconds)},
      {"health-timeout", "DURATION",
       "Time after which a health check is killed and fails (default 30s)",
       set_member(health_check, "Timeout", parse_nanoseconds)},
      {"health-start-period", "DURATION",
       "Startup period in which failed health checks do not count (default 0s)",
       set_member(health_check, "StartPeriod", parse_nanoseconds)},
      {"health-start-interval", "DURATION",
       "Time between health checks in the start period (default 5s)",
       set_member(health_check, "StartInterval", parse_nanoseconds)},
      {"health-retries", "N",
       "Consecutive failed health checks before the task is replaced (default 3)",
       set_member(health_check, "Retries", parse_count)},
      {"no-healthcheck", "", "Disable health checks, including the image's",
       [](Json& spec, const std::string& text) -> Status {
         ES_TRY(const bool is_off, parse_bool(text));
         if (is_off)
           container(spec)["Healthcheck"] = Json{{"Test", Json::array({"NONE"})}};
         else if (health_check(spec).empty())
           container(spec).erase("Healthcheck");
         return {};
       }},
  };
}

}  // namespace es::client
