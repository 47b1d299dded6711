#include "core/model/volume_mirror.h"

#include "core/base/amount.h"

namespace es {

Status check_mirror_label(std::string_view name, std::string_view value) {
  const Duration duration = parse_duration(value).value_or({});
  if (name == kMirrorLabel) {
    if (value == "off" || (duration >= seconds(1) && duration <= hours(24 * 30))) return {};
    return invalid("must be off, or a duration from 1s to 720h, with its unit, such as 5m");
  }
  if (name == kFailoverLabel) {
    if (value == "off" || (duration >= seconds(20) && duration <= hours(24))) return {};
    return invalid("must be off, or a duration from 20s to 24h, with its unit, such as 30s");
  }
  if (duration >= milliseconds(100) && duration <= minutes(1)) return {};
  return invalid("must be a duration from 100ms to 1m, with its unit, such as 5s");
}

std::optional<MirrorSettings> mirror_settings_of(const Labels& labels, MirrorSettings base) {
  const auto take = [&](const char* name, Duration& setting) {
    const auto label = labels.find(name);
    if (label == labels.end() || !check_mirror_label(name, label->second).ok()) return false;
    setting = parse_duration(label->second).value_or({});
    return true;
  };
  const bool has_age = take(kMirrorLabel, base.max_age);
  const bool has_failover = take(kFailoverLabel, base.failover_delay);
  if (!take(kFreezeTimeoutLabel, base.freeze_timeout) && !has_age && !has_failover)
    return std::nullopt;
  return base;
}

std::string age_text(Duration age) {
  const auto in = [&](Duration unit, const char* name) {
    return std::to_string(age.ns / unit.ns + (age.ns % unit.ns > 0 ? 1 : 0)) + name;
  };
  if (age < minutes(2)) return in(seconds(1), "s");
  if (age < hours(2)) return in(minutes(1), "m");
  return age < hours(48) ? in(hours(1), "h") : in(hours(24), "d");
}

}  // namespace es
