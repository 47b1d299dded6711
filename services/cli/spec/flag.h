#pragma once
// Tables with the flags of `service create` and `service update`. Each flag changes a service's
// specification, in Docker's JSON. Everything else stays the same, including members that this
// client does not know.

#include <span>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "services/json/json_fwd.h"

namespace es::cli {

using json::Json;

// Applies the value of a flag to `spec`. Errors: kInvalid and kUnsupported for usage errors; kIo.
using ApplyToSpec = Status (*)(Json& spec, const std::string& text);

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

std::span<const SpecFlag> container_flags();
std::span<const SpecFlag> health_flags();
std::span<const SpecFlag> mirror_flags();
std::span<const SpecFlag> resource_flags();
std::span<const SpecFlag> schedule_flags();    // of jobs
std::span<const SpecFlag> scheduling_flags();  // replicas, placement, restarts
std::span<const SpecFlag> update_config_flags();
std::span<const SpecFlag> task_setting_flags();  // privileges and namespaces
std::span<const SpecListFlag> list_flags();
std::span<const SpecListFlag> task_setting_list_flags();  // devices, groups, security options

Status set_mode(Json& spec, const std::string& text);  // --mode
// Returns the function of the `service create` flag with this long name. Pre: the flag exists.
ApplyToSpec create_flag(std::string_view name);

// Returns TaskTemplate.ContainerSpec of `spec`, and adds it if it is missing.
Json& container(Json& spec);

}  // namespace es::cli
