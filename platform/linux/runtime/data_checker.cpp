#include "platform/linux/runtime/data_checker.h"

#include <algorithm>
#include <cstdlib>

#include "core/ports/runtime.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/wall_clock.h"
#include "platform/linux/volumes/changed_files.h"

namespace es::runtime {

namespace {

// Nobody asks about a container that has outlasted the trial of its release.
constexpr Duration kMaxCheckedRunTime = minutes(20);
// The two clocks are slewed alike, so a larger difference is a jump. After a jump back, a changed file
// would look older than the container.
constexpr Duration kMaxClockDifference = milliseconds(20);

}  // namespace

void DataChecker::begin(TaskId task, std::vector<std::string> paths) {
  forget(task);
  checks_[task] = {std::move(paths), os::wall_now(), os::steady_now()};
}

void DataChecker::check(TaskId task, std::function<void(bool)> done) {
  const auto found = checks_.find(task);
  if (found == checks_.end()) return done(false);
  Check& check = found->second;
  check.done = std::move(done);
  const Duration run_time = os::steady_now() - check.started_at;
  const Duration jump = (os::wall_now() - check.started_wall) - run_time;
  if (run_time > kMaxCheckedRunTime || std::abs(jump.ns) > kMaxClockDifference.ns)
    return finish(task, false);
  if (check.paths.empty()) return finish(task, true);
  check.deadline = loop_.now() + ports::kDataCheckTimeout;
  if (!timer_.armed()) timer_.at(check.deadline);
  check.job = jobs_.start<bool>(
      [paths = check.paths, since = check.started_wall](const loop::Job& job) -> Result<bool> {
        return std::ranges::all_of(paths, [&](const std::string& path) {
          return volumes::is_unchanged_since(path, since, job.cancellation());
        });
      },
      [this, task](const Result<bool>& unchanged) { finish(task, unchanged.ok() && *unchanged); });
}

void DataChecker::forget(TaskId task) {
  const auto check = checks_.extract(task);
  if (check && check.mapped().deadline != kNever) jobs_.cancel(check.mapped().job);
}

void DataChecker::finish(TaskId task, bool is_unchanged) {
  const std::function<void(bool)> done = std::move(checks_.at(task).done);
  forget(task);
  done(is_unchanged);
}

void DataChecker::expire() {
  while (!checks_.empty()) {
    const auto first =
        std::ranges::min_element(checks_, {}, [](const auto& one) { return one.second.deadline; });
    if (first->second.deadline > loop_.now()) return timer_.at(first->second.deadline);
    finish(first->first, false);
  }
}

}  // namespace es::runtime
