#include "services/client/compose/profiles.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"

namespace es::client::compose {

Status apply_profiles(Project& project) {
  const auto variable = project.variables.find(kProfilesVariable);
  const std::string enabled = variable == project.variables.end() ? "" : variable->second;
  for (Value& section : project.document.children) {
    if (section.key != "services" && section.key != "jobs") continue;
    for (Value& service : std::exchange(section.children, {})) {
      const Value& profiles = service["profiles"];
      if (profiles && profiles.kind != Value::Kind::kSequence)
        return profiles.make_error("must be a list");
      bool is_enabled = profiles.children.empty();
      for (const std::string_view name : split_nonempty(enabled, ',')) {
        if (name == "*" || std::ranges::count(profiles.children, trimmed(name), &Value::text) > 0)
          is_enabled = true;
      }
      if (!is_enabled) {
        project.warnings.push_back(
            service.diagnostic("not deployed without --profile " + profiles.children[0].text));
        project.inactive_services.push_back(project.name + "_" + service.key);
        continue;
      }
      service.erase("profiles");
      section.children.push_back(std::move(service));
    }
  }
  return {};
}

}  // namespace es::client::compose
