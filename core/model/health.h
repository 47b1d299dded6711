#pragma once
// Health: a command that tells whether a container works, and its results. One run of the command
// is a probe.

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es {

// A container label. With "report", a check that fails ends no task, as in Compose; the default is
// "restart", as in Swarm.
constexpr const char* kUnhealthyLabel = "edgeswarm.unhealthy";
// How long the task of such a service may be unhealthy before a deploy or an update has failed.
constexpr Duration kUnhealthyDeployTimeout = minutes(1);

// In a service, empty and zero members mean "as in the image"; there, they mean Docker's default.
struct HealthCheck {
  // {"CMD", program, argument…}, {"CMD-SHELL", line}, or {"NONE"} for no check
  std::vector<std::string> test;
  Duration interval = {};  // from the end of a probe to the next one
  Duration timeout = {};
  Duration start_period = {};    // failures do not count this long, or until the first success
  Duration start_interval = {};  // the interval during that time
  int64_t retries = 0;           // this many failures in a row make the container unhealthy

  static constexpr auto kFields =
      field_list(field(1, "Test", &HealthCheck::test), field(2, "Interval", &HealthCheck::interval),
                 field(3, "Timeout", &HealthCheck::timeout),
                 field(4, "StartPeriod", &HealthCheck::start_period),
                 field(5, "StartInterval", &HealthCheck::start_interval),
                 field(6, "Retries", &HealthCheck::retries));
  bool operator==(const HealthCheck&) const = default;

  bool has_command() const {
    return test.size() > 1 && (test[0] == "CMD" || test[0] == "CMD-SHELL");
  }
};

struct Probe {
  WallTime start;
  WallTime end;
  int64_t exit_code = 0;  // 0: success; -1: it timed out, or could not run
  std::string output;     // the first KiB; of a failure, 4 KiB

  static constexpr auto kFields =
      field_list(field(1, "Start", &Probe::start), field(2, "End", &Probe::end),
                 field(3, "ExitCode", &Probe::exit_code), field(4, "Output", &Probe::output));
  bool operator==(const Probe&) const = default;
};

enum class HealthState : uint8_t { kStarting = 0, kHealthy = 1, kUnhealthy = 2 };
constexpr auto enum_names(HealthState) {
  using enum HealthState;
  return std::array{EnumName{kStarting, "starting"}, EnumName{kHealthy, "healthy"},
                    EnumName{kUnhealthy, "unhealthy"}};
}

// Only in the memory of the container's node.
struct Health {
  HealthState state = HealthState::kStarting;
  int64_t failing_streak = 0;
  std::vector<Probe> log;  // the last five, oldest first

  static constexpr auto kFields =
      field_list(field(1, "Status", &Health::state),
                 field(2, "FailingStreak", &Health::failing_streak), field(3, "Log", &Health::log));
};

}  // namespace es
