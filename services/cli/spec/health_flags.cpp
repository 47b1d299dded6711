#include <array>

#include "services/cli/args/values.h"
#include "services/cli/spec/flag.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// Any setting re-enables a check that --no-healthcheck has disabled.
Json& health_check(Json& spec) {
  Json& check = container(spec)["Healthcheck"];
  if (check.contains("Test") && check["Test"] == Json::array({"NONE"})) check.erase("Test");
  return check;
}

Status set_health_duration(Json& spec, const char* name, const std::string& text) {
  ES_TRY(const Duration value, parse_duration(text));
  health_check(spec)[name] = value.ns;
  return {};
}

constexpr std::array kHealthFlags{
    SpecFlag{"health-cmd", "COMMAND", "Shell command that succeeds while the container is healthy",
             [](Json& spec, const std::string& text) -> Status {
               health_check(spec)["Test"] =
                   text.empty() ? Json() : Json::array({"CMD-SHELL", text});
               return {};
             }},
    SpecFlag{"health-interval", "DURATION", "Time between health checks (default 30s)",
             [](Json& spec, const std::string& text) {
               return set_health_duration(spec, "Interval", text);
             }},
    SpecFlag{"health-timeout", "DURATION",
             "Time after which a health check is killed and fails (default 30s)",
             [](Json& spec, const std::string& text) {
               return set_health_duration(spec, "Timeout", text);
             }},
    SpecFlag{"health-start-period", "DURATION",
             "Startup period in which failed health checks do not count (default 0s)",
             [](Json& spec, const std::string& text) {
               return set_health_duration(spec, "StartPeriod", text);
             }},
    SpecFlag{"health-start-interval", "DURATION",
             "Time between health checks in the start period (default 5s)",
             [](Json& spec, const std::string& text) {
               return set_health_duration(spec, "StartInterval", text);
             }},
    SpecFlag{"health-retries", "N",
             "Consecutive failed health checks before the task is replaced (default 3)",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(health_check(spec)["Retries"], parse_count(text));
               return {};
             }},
    SpecFlag{"no-healthcheck", "", "Disable health checks, including the image's",
             [](Json& spec, const std::string& text) -> Status {
               ES_TRY(const bool is_off, parse_bool(text));
               if (is_off)
                 container(spec)["Healthcheck"] = Json{{"Test", Json::array({"NONE"})}};
               else if (health_check(spec).empty())
                 container(spec).erase("Healthcheck");
               return {};
             }},
};

}  // namespace

std::span<const SpecFlag> health_flags() { return kHealthFlags; }

}  // namespace es::cli
