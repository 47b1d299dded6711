#pragma once
// Tables with the flags of `service create` and `service update`. Each flag changes a service's
// specification, in Docker's JSON. Everything else stays the same, including members that this
// client does not know.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "services/shared/json/json.h"

namespace es::client {

using json::Json;

// Applies the value of a flag to `spec`. Errors: kInvalid and kUnsupported for usage errors; kIo.
using ApplyToSpec = std::function<Status(Json& spec, const std::string& text)>;
// Returns a part of `spec`, and adds it if it is missing.
using SpecPart = std::function<Json&(Json& spec)>;

// The part at a JSON pointer (RFC 6901).
SpecPart spec_part(const std::string& pointer);

// Sets the member `name` of `part` to what `parse` makes of the value, or to the value itself.
template <class Parse>
ApplyToSpec set_member(SpecPart part, const char* name, Parse parse) {
  return [part = std::move(part), name, parse = std::move(parse)](
             Json& spec, const std::string& text) -> Status {
    ES_TRY(part(spec)[name], parse(text));
    return {};
  };
}
ApplyToSpec set_member(SpecPart part, const char* name);

// A flag of both commands.
struct SpecFlag {
  std::string_view names;    // "u,user"
  std::string_view metavar;  // placeholder for the value; empty: `apply` gets "true" or "false"
  std::string_view help;
  ApplyToSpec apply;
};

// A flag for a list: --env for create; --env-add and --env-rm for update.
struct SpecListFlag {
  std::string_view name;
  char letter;  // for create; 0: none
  std::string_view metavar;
  std::string_view noun;            // "an environment variable"
  std::string_view remove_metavar;  // value of the -rm flag: "KEY"
  ApplyToSpec add;
  ApplyToSpec remove;
  std::string_view add_note = {};  // for the -add flag's help: ", for example nofile=1024:4096"
};

std::vector<SpecFlag> container_flags();
std::vector<SpecFlag> health_flags();
std::vector<SpecFlag> service_label_flags();  // schedules of jobs, and mirrors
std::vector<SpecFlag> scheduling_flags();     // resources, replicas, placement, restarts
std::vector<SpecFlag> update_config_flags();
std::vector<SpecFlag> task_setting_flags();  // privileges and namespaces
std::vector<SpecListFlag> list_flags();
std::vector<SpecListFlag> task_setting_list_flags();  // devices, groups, security options

// These two join the tables above.
std::vector<SpecFlag> all_flags();
std::vector<SpecListFlag> all_list_flags();

Status set_mode(Json& spec, const std::string& text);  // --mode
// Returns the function of the `service create` flag with this long name. Pre: the flag exists.
ApplyToSpec create_flag(std::string_view name);

// Returns TaskTemplate.ContainerSpec of `spec`, and adds it if it is missing.
Json& container(Json& spec);

}  // namespace es::client
