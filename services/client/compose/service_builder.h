#pragma once
// ServiceBuilder: converts a compose service to a service specification. Most keys map to a flag of
// `service create`, so both follow the same rules.

#include <set>
#include <span>
#include <string>

#include "core/model/stack_definition.h"
#include "services/client/compose/project.h"
#include "services/shared/json/json.h"

namespace es::client::compose {

using json::Json;

// Converts a mapping of scalars to a JSON object of strings. Errors: kInvalid.
Result<Json> object_of(const Value& map);
// Returns the labels of a network, volume, secret or config, plus kStackLabel. Errors: kInvalid.
Result<Json> labels_of(const Project& project, const Value& definition);

class ServiceBuilder {
 public:
  // Both arguments must outlive the builder.
  ServiceBuilder(Project& project, const Value& service) : project_(project), service_(service) {}

  // Adds to the project's warnings. Errors: kInvalid, kUnsupported.
  Result<StackService> build();

 private:
  using B = ServiceBuilder;
  // What a rule's reader is called with: the whole value, each item of a list, each member of a
  // mapping, or each child of either.
  enum Scope : uint8_t { kWhole, kEachItem, kEachMember, kEachChild };
  struct Rule {
    std::string_view key;
    Status (ServiceBuilder::*read)(const Value& value, const char* flag);
    const char* flag = "";
    Scope scope = kWhole;
  };
  static const Rule kRules[];

  Status check(const Value& map, const std::string& section);
  void sort_lists();
  Result<StackService> finish();
  // With --in-place, returns true if the host's paths, devices and network mean those of that node.
  bool stays_in_place() const;
  bool is_in_project(const std::string& source) const;
  Json& container();
  Status set(std::string_view flag, const std::string& text, const Value& from);

  // Each of these reads one value, or one entry, for the flag of its rule.
  Status read_text(const Value& value, const char* flag);
  Status read_optional_text(const Value& value, const char* flag);
  Status read_bool(const Value& value, const char* flag);
  Status read_pair(const Value& value, const char* flag);
  Status read_variable(const Value& value, const char* flag);
  Status read_path(const Value& value, const char* flag);
  Status read_words(const Value& value, const char* member);
  Status read_image(const Value& value, const char* flag);
  Status read_stdin_open(const Value& value, const char* flag);
  Status read_health_test(const Value& value, const char* flag);
  Status read_restart(const Value& value, const char* flag);
  Status read_restart_condition(const Value& value, const char* flag);
  Status read_host(const Value& value, const char* flag);
  Status read_ulimit(const Value& value, const char* flag);
  Status read_preference(const Value& value, const char* flag);
  Status read_resource(const Value& value, const char* flag);
  // service_translations.cpp
  Status read_setting(const Value& value, const char* label);
  Status read_privileged(const Value& value, const char* label);
  Status read_swap_limit(const Value& value, const char* label);
  Status read_shm_size(const Value& value, const char* label);
  Status read_device(const Value& value, const char* label);
  Status read_group(const Value& value, const char* label);
  Status read_limit(const Value& value, const char* flag);
  Status read_cpu_quota(const Value& value, const char* flag);
  Status read_uts(const Value& value, const char* flag);
  Status read_pull_policy(const Value& value, const char* flag);
  Status read_build(const Value& value, const char* flag);
  Status read_variable_file(const Value& value, const char* flag);
  Status read_balena_label(const Value& value, const char* flag);
  Status add_setting(const char* label, const std::string& text, const Value& from);
  // Returns the key network_mode as a value of kNetworkModeLabel; empty if the service is in the
  // networks of the stack.
  Result<std::string> network_mode() const;
  std::vector<std::string> other_names() const;  // by container_name, and by the links of others
  void escape_templates();
  // start_order.cpp
  Status read_dependency(const Value& value, const char* flag);
  // service_attachments.cpp
  Status read_port(const Value& value, const char* flag);
  Status read_network(const Value& value, const char* flag);
  Status read_file_reference(const Value& value, const char* flag);
  Status read_tmpfs(const Value& value, const char* flag);
  Status read_volume(const Value& value, const char* flag);
  Status allow_creation(const Value& volume, const Json& mount);
  Result<std::string> source_fields(const std::string& type, const std::string& source,
                                    const Value& from) const;

  Project& project_;
  const Value& service_;
  Json spec_;  // The flags work on Docker's JSON, and finish() converts it.
  StackService out_;
  std::set<size_t> relative_mounts_;  // These are indexes.
};

}  // namespace es::client::compose
