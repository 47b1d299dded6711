#include "core/agent/health_checks.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/redaction.h"
#include "core/base/utf8.h"
#include "core/model/limits.h"

namespace es::agent {

namespace {

constexpr size_t kMaxProbeLogEntries = 5;  // as in Docker

// The defaults are those of Docker.
constexpr int64_t kDefaultRetries = 3;
constexpr Duration kDefaultProbeInterval = seconds(30);
constexpr Duration kDefaultProbeTimeout = seconds(30);
constexpr Duration kDefaultProbeStartInterval = seconds(5);

}  // namespace

std::optional<HealthCheck> effective_check(const std::optional<HealthCheck>& of_service,
                                           const ports::ImageConfig& image) {
  HealthCheck check = of_service.value_or(HealthCheck{});
  if (check.test.empty()) check.test = image.health_check.test;
  if (!check.has_command()) return std::nullopt;
  if (std::exchange(check.test[0], "CMD") == "CMD-SHELL") {
    const auto shell =
        image.shell.empty() ? std::vector<std::string>{"/bin/sh", "-c"} : image.shell;
    check.test.insert(check.test.begin() + 1, shell.begin(), shell.end());
  }
  // The image's values are not validated, so clamp them.
  const auto fill = [&](Duration HealthCheck::* member, Duration fallback) {
    Duration& value = check.*member;
    if (value.ns == 0) value = std::min(image.health_check.*member, kMaxDuration);
    if (value < milliseconds(1)) value = fallback;
  };
  fill(&HealthCheck::interval, kDefaultProbeInterval);
  fill(&HealthCheck::timeout, kDefaultProbeTimeout);
  fill(&HealthCheck::start_period, {});
  fill(&HealthCheck::start_interval, kDefaultProbeStartInterval);
  if (check.retries == 0) check.retries = image.health_check.retries;
  if (check.retries <= 0) check.retries = kDefaultRetries;
  return check;
}

std::string last_output(const Health& health) {
  constexpr size_t kMaxOutputBytes = 200;
  std::string output = health.log.empty() ? "" : health.log.back().output;
  std::ranges::replace_if(output, [](char c) { return c == '\n' || c == '\r' || c == '\t'; }, ' ');
  output.erase(output.find_last_not_of(' ') + 1);
  output = one_line(output);
  // The message of an error is above its stack trace in some languages, and below it in others.
  if (output.size() > kMaxOutputBytes) {
    const size_t tail =
        std::min(output.find(' ', output.size() - kMaxOutputBytes / 2), output.size());
    output = shortened(output, kMaxOutputBytes - (output.size() - tail)) + output.substr(tail);
  }
  return output.empty() ? "" : ": " + redactable(output);
}

void HealthChecks::watch(TaskId task, HealthCheck check, bool is_advisory) {
  forget(task);
  watched_.emplace(task, Watched{std::move(check), is_advisory});
  added_.insert(task);
}

void HealthChecks::stop(TaskId task) {
  const auto watched = watched_.find(task);
  if (watched != watched_.end() &&
      (watched->second.is_advisory || watched->second.health.state != HealthState::kUnhealthy))
    forget(task);
}

void HealthChecks::forget(TaskId task) {
  const auto watched = watched_.extract(task);
  if (!watched) return;
  added_.erase(task);
  waiting_.erase({watched.mapped().due, task});
  in_flight_.erase(task);
}

// Early probes take at most a tenth of the time, so that they do not slow the start that they wait
// for. They find a success at most a quarter later than it was possible.
Duration HealthChecks::Watched::early_delay(Instant now) {
  const Duration age = now - (start_period_end - check.start_period);
  return std::max({early.next(), age / 4, (now - due) * 9});
}

void HealthChecks::schedule(Instant now, TaskId task, Watched& watched, Duration early_delay) {
  const bool has_result = watched.health.state != HealthState::kStarting;
  if (watched.due == watched.regular_due || has_result) {
    watched.regular_due = watched.is_starting(now) ? std::min(now + watched.check.start_interval,
                                                              watched.start_period_end)
                                                   : now + watched.check.interval;
  }
  watched.due = has_result ? watched.regular_due : earlier(watched.regular_due, now + early_delay);
  waiting_.emplace(watched.due, task);
}

Instant HealthChecks::tick(Instant now, std::vector<Effect>& effects) {
  for (const TaskId task : added_) {
    Watched& watched = watched_.at(task);
    watched.start_period_end = now + watched.check.start_period;
    schedule(now, task, watched, {});
  }
  added_.clear();
  while (!waiting_.empty()) {
    const auto [due, task] = *waiting_.begin();
    if (due > now) return due;
    waiting_.erase(waiting_.begin());
    in_flight_.insert(task);
    effects.emplace_back(ProbeContainer{task});
  }
  return kNever;
}

std::optional<HealthState> HealthChecks::record_probe(Instant now, TaskId task, Probe probe) {
  if (in_flight_.erase(task) == 0) return std::nullopt;
  Watched& watched = watched_.at(task);
  Health& health = watched.health;
  const HealthState before = health.state;
  if (probe.exit_code == 0) {
    health.state = HealthState::kHealthy;
    health.failing_streak = 0;
  } else if (watched.due == watched.regular_due && !watched.is_starting(watched.due)) {
    if (++health.failing_streak >= watched.check.retries) health.state = HealthState::kUnhealthy;
  }
  if (health.log.size() == kMaxProbeLogEntries) health.log.erase(health.log.begin());
  health.log.push_back(std::move(probe));
  if (health.state != HealthState::kUnhealthy || watched.is_advisory)
    schedule(now, task, watched, watched.early_delay(now));
  return health.state == before ? std::nullopt : std::optional(health.state);
}

const Health* HealthChecks::find(TaskId task) const {
  const auto watched = watched_.find(task);
  return watched == watched_.end() ? nullptr : &watched->second.health;
}

}  // namespace es::agent
