#include "core/model/reschedule_policy.h"

#include <optional>
#include <string>

#include "core/base/amount.h"

namespace es {
namespace {

std::optional<Duration> reschedule_duration(std::string_view text) {
  const Result<Duration> value = parse_duration(text);
  if (!value.ok() || *value < Duration{} || *value > hours(24)) return std::nullopt;
  return *value;
}

}  // namespace

Status check_reschedule_label(std::string_view, std::string_view value) {
  if (reschedule_duration(value)) return {};
  return invalid("must be a duration from 0s to 24h, with its unit, such as 90s");
}

ReschedulePolicy reschedule_policy_of(const Labels& labels) {
  ReschedulePolicy policy;
  if (labels.empty()) return policy;
  for (const RescheduleSetting& setting : kRescheduleSettings) {
    const auto label = labels.find(std::string(setting.label));
    if (label == labels.end()) continue;
    policy.*setting.member = reschedule_duration(label->second).value_or(policy.*setting.member);
  }
  return policy;
}

}  // namespace es
