#include "core/model/manager_policy.h"

#include <string>

#include "core/base/amount.h"

namespace es {

Status check_manager_label(std::string_view name, std::string_view value) {
  if (name == kManagersLabel) {
    if (value == "0" || value == "3" || value == "5" || value == "7") return {};
    return invalid("must be 3, 5 or 7, or 0 to choose managers by hand");
  }
  if (name == kManagerCandidateLabel)
    return value == "true" || value == "false" ? Status() : invalid("must be true or false");
  const Duration delay = parse_duration(std::string(value)).value_or({});
  if (delay >= seconds(10) && delay <= hours(24 * 30)) return {};
  return invalid("must be a duration from 10s to 720h, with its unit, such as 10m");
}

ManagerPolicy manager_policy_of(const Labels& cluster_labels) {
  ManagerPolicy policy;
  const std::string count = label_value(cluster_labels, kManagersLabel);
  if (count.empty() || !check_manager_label(kManagersLabel, count).ok()) return policy;
  policy.count = static_cast<size_t>(count.front() - '0');
  const std::string delay = label_value(cluster_labels, kManagerReplaceDelayLabel);
  if (check_manager_label(kManagerReplaceDelayLabel, delay).ok())
    policy.replace_delay = *parse_duration(delay);
  return policy;
}

}  // namespace es
