#pragma once
// ServiceBuilder: makes the specification of a service from its keys. Most keys stand for a flag of
// `service create`, so both follow the same rules.

#include <span>
#include <string>

#include "services/cli/compose/project.h"
#include "services/json/json.h"

namespace es::cli::compose {

using json::Json;

constexpr const char* kStackLabel = "com.docker.stack.namespace";
constexpr const char* kImageLabel = "com.docker.stack.image";  // as the file names it

// The texts of a map as an object. Errors: kInvalid.
Result<Json> object_of(const Value& map);
// The labels of a network, volume, secret or config, with that of the stack. Errors: kInvalid.
Result<Json> labels_of(const Project& project, const Value& definition);

class ServiceBuilder {
 public:
  // Adds to the project's warnings.
  ServiceBuilder(Project& project, const Value& service) : project_(project), service_(service) {}

  // Errors: kInvalid.
  Result<Json> build();

 private:
  using B = ServiceBuilder;
  enum Reach : uint8_t { kWhole, kEachItem, kEachMember, kEachOfBoth };
  struct Rule {
    std::string_view key;
    Status (ServiceBuilder::*read)(const Value& value, const char* flag);
    const char* flag = "";
    Reach reach = kWhole;
  };
  static const Rule kRules[];

  Status check(const Value& map, const std::string& prefix);
  void sort_lists();
  Json& container();
  Status set(std::string_view flag, const std::string& text, const Value& from);

  // Each of these reads one value, or one entry, for the flag of its rule.
  Status text(const Value& value, const char* flag);
  Status truth(const Value& value, const char* flag);
  Status pair(const Value& value, const char* flag);
  Status variable(const Value& value, const char* flag);
  Status path(const Value& value, const char* flag);
  Status words(const Value& value, const char* member);
  Status image(const Value& value, const char* flag);
  Status open_input(const Value& value, const char* flag);
  Status health_test(const Value& value, const char* flag);
  Status restart(const Value& value, const char* flag);
  Status host(const Value& value, const char* flag);
  Status ulimit(const Value& value, const char* flag);
  Status preference(const Value& value, const char* flag);
  Status resource(const Value& value, const char* flag);
  // service_attachments.cpp
  Status port(const Value& value, const char* flag);
  Status network(const Value& value, const char* flag);
  Status file(const Value& value, const char* flag);
  Status tmpfs(const Value& value, const char* flag);
  Status volume(const Value& value, const char* flag);
  Result<std::string> source_fields(const std::string& type, const std::string& source,
                                    const Value& from) const;

  Project& project_;
  const Value& service_;
  Json spec_;
};

}  // namespace es::cli::compose
