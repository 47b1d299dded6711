#include "core/model/failover.h"

#include <algorithm>
#include <optional>
#include <string>

#include "core/base/amount.h"

#include "core/base/utf8.h"

namespace es {
namespace {

std::optional<Duration> failover_duration(const std::string& text) {
  const Result<Duration> value = parse_duration(text);
  if (!value.ok() || *value < Duration{} || *value > hours(24)) return std::nullopt;
  return *value;
}

}  // namespace

Status check_failover_labels(const Labels& labels) {
  for (const auto& [key, text] : labels) {
    if (!key.starts_with("edgeswarm.failover.")) continue;
    if (std::ranges::count(kFailoverSettings, key, &FailoverSetting::label) == 0) {
      return invalid("unknown label " + shortened(key) +
                     ": use stateful-delay, keep-original, startup-grace or rebalance-delay after "
                     "\"edgeswarm.failover.\"");
    }
    if (!failover_duration(text))
      return invalid("invalid value \"" + shortened(text) + "\" of " + key +
                     ": use a duration from 0s to 24h");
  }
  return {};
}

FailoverPolicy failover_policy_of(const Labels& labels) {
  FailoverPolicy policy;
  if (labels.empty()) return policy;
  for (const FailoverSetting& setting : kFailoverSettings) {
    const auto label = labels.find(std::string(setting.label));
    if (label == labels.end()) continue;
    policy.*setting.member = failover_duration(label->second).value_or(policy.*setting.member);
  }
  return policy;
}

}  // namespace es
