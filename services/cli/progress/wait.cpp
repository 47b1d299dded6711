#include "services/cli/progress/wait.h"

#include <algorithm>
#include <csignal>
#include <ctime>
#include <set>

#include "core/base/printable.h"
#include "core/model/dependency.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/wall_clock.h"
#include "services/cli/client/document.h"
#include "services/cli/format/schedule_text.h"
#include "services/cli/progress/convergence.h"
#include "services/cli/progress/display.h"
#include "services/cli/progress/last_output.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// Short enough for smooth progress bars. Each poll costs the daemon two requests per service.
constexpr Duration kPollInterval = milliseconds(150);
// How long kUnavailable is retried. Must exceed a leader election.
constexpr Duration kUnavailableTimeout = seconds(15);
// How long the tasks of a stack may crash after another of its services has converged. Many stacks
// set no start order, and a database without a health check runs before it accepts connections.
constexpr Duration kDependencyTimeout = seconds(20);

volatile std::sig_atomic_t was_interrupted = 0;

void on_interrupt(int) { was_interrupted = 1; }

// As long as this object exists, Ctrl-C only sets a flag.
class InterruptScope {
 public:
  InterruptScope() {
    was_interrupted = 0;
    struct sigaction action{};
    action.sa_handler = on_interrupt;
    ::sigaction(SIGINT, &action, &before_);
  }
  ~InterruptScope() { ::sigaction(SIGINT, &before_, nullptr); }
  InterruptScope(const InterruptScope&) = delete;
  InterruptScope& operator=(const InterruptScope&) = delete;

 private:
  struct sigaction before_{};
};

// Gets a list, but keeps of `member` only the host name: it is large and not needed to show progress.
Result<Json> list_without(const char* member, EngineClient& engine, const std::string& target) {
  Json list = Json::array();
  ES_CHECK(engine.for_each(target, [&](Json& object) -> Status {
    if (object.contains(member))
      object[member] = Json{{"Hostname", text_at(object[member], "/Hostname")}};
    list.push_back(std::move(object));
    return {};
  }));
  return list;
}

// `filter`: "_up-to-date=true", or empty for all tasks.
Result<Json> tasks_of_service(EngineClient& engine, const std::string& service,
                              const char* filter) {
  std::vector<std::string> filters{"service=" + service};
  if (*filter != '\0') filters.emplace_back(filter);
  return list_without("Spec", engine, "/tasks" + query({{"filters", filters_document(filters)}}));
}

// Stacks often have a service that runs once, for example to migrate a database. `tasks` are
// up to date.
bool has_run_once(const Json& service, const Json& tasks, const Json& nodes) {
  const std::string condition = text_at(service, "/Spec/TaskTemplate/RestartPolicy/Condition");
  if (condition != "none" && condition != "on-failure") return false;
  return !text_at(service, "/UpdateStatus/State").starts_with("rollback_") &&
         measure_progress(service, tasks, nodes).is_complete;
}

struct WatchedService {
  std::string name;  // or ID
  Convergence convergence = {};
  Convergence::Step last = {};
  std::optional<int64_t> iteration = {};  // of the run of a job that the user has started

  bool is_unchanged = false;  // these two: see StackService
  bool must_complete = false;

  bool has(Convergence::Outcome outcome) const { return last.outcome == outcome; }
};

Status keep_tasks_of_run(const Json& service, int64_t iteration, Json& tasks) {
  for (size_t i = tasks.size(); i-- > 0;) {
    if (number_at(tasks[i], "/JobIteration/Index") != iteration) tasks.erase(i);
  }
  if (!tasks.empty() || number_at(service, "/JobStatus/JobIteration/Index") == iteration) return {};
  return Error{Errc::kPrecondition, "a later run has replaced this one"};
}

Status poll_service(EngineClient& engine, const Json& nodes, bool is_in_stack,
                    WatchedService& watched) {
  ES_TRY(const Json service, engine.get("/services/" + path_escape(watched.name)));
  // Jobs have an UpdateStatus if a change does not run them.
  if (!watched.iteration && service.contains("JobStatus") && service.contains("UpdateStatus")) {
    const std::string text = has_schedule(service)
                                 ? "scheduled; next run: " + next_run_text(service, os::wall_now())
                                 : "not scheduled";
    watched.last = {Convergence::Outcome::kConverged, {{"job", text, 0, false}}, text, ""};
    return {};
  }
  ES_TRY(Json tasks,
         tasks_of_service(engine, watched.name, watched.iteration ? "" : "_up-to-date=true"));
  if (watched.iteration) ES_CHECK(keep_tasks_of_run(service, *watched.iteration, tasks));
  Convergence::Step step = watched.convergence.step(service, tasks, nodes, os::steady_now());
  const bool expects_exit = watched.is_unchanged || watched.must_complete ||
                            step.outcome == Convergence::Outcome::kFailure;
  if (is_in_stack && expects_exit && has_run_once(service, tasks, nodes)) {
    step = {Convergence::Outcome::kConverged, {}, "complete", ""};
  } else if (watched.must_complete && step.outcome == Convergence::Outcome::kConverged &&
             !service.contains("JobStatus") && !tasks.empty()) {
    step = {Convergence::Outcome::kWait, {}, "running; waiting for its end", ""};
  } else if (step.has_update_failed) {
    ES_TRY(const Json all, tasks_of_service(engine, watched.name, ""));
    const std::string cause = watched.convergence.update_cause(all, nodes);
    if (!cause.empty()) step.error += ": " + cause;
  }
  watched.last = std::move(step);
  return {};
}

bool waits_for(const WatchedService& one, const WatchedService& other) {
  return one.has(Convergence::Outcome::kWait) &&
         one.last.dependency_wait.starts_with(std::string(kWaitPrefix) + other.name + " ");
}

// A task may wait for a long time, but not for a service that has failed. One pass reaches the end of
// a chain, because a stack's services come after their dependencies.
void fail_dependants(std::vector<WatchedService>& services) {
  for (WatchedService& one : services) {
    for (const WatchedService& other : services) {
      if (!waits_for(one, other) || !other.has(Convergence::Outcome::kFailure)) continue;
      one.last.outcome = Convergence::Outcome::kFailure;
      one.last.error = "it waits for its dependency " + other.name + ", which has failed";
    }
  }
}

// A service that has failed is still polled, because it may recover when the others have started.
Status poll_services(EngineClient& engine, bool is_stack, std::vector<WatchedService>& services) {
  ES_TRY(const Json nodes, list_without("Description", engine, "/nodes"));
  for (WatchedService& one : services) {
    // A dependency may fail after it has converged.
    const bool had_converged = one.has(Convergence::Outcome::kConverged);
    const auto waits_for_it = [&](const WatchedService& other) { return waits_for(other, one); };
    if (had_converged && std::ranges::none_of(services, waits_for_it)) continue;
    ES_CHECK(poll_service(engine, nodes, is_stack, one));
    if (had_converged || !one.has(Convergence::Outcome::kConverged)) continue;
    for (WatchedService& other : services) {
      other.convergence.tolerate_crashes_until(os::steady_now() + kDependencyTimeout);
      if (other.has(Convergence::Outcome::kFailure))
        other.last.outcome = Convergence::Outcome::kWait;
    }
  }
  fail_dependants(services);
  return {};
}

// One line for each service. A terminal that is too low omits those that have converged.
std::vector<ProgressLine> stack_lines(const Console& console,
                                      const std::vector<WatchedService>& services) {
  std::vector<ProgressLine> lines;
  for (const WatchedService& one : services) {
    lines.push_back({one.name,
                     one.last.error.empty() ? one.last.summary : "failed: " + one.last.error, 0,
                     console.is_terminal && one.has(Convergence::Outcome::kConverged)});
  }
  return lines;
}

// Fails the services that still wait when none has shown a new state for the timeout.
class ProgressTimeout {
 public:
  explicit ProgressTimeout(Duration timeout) : timeout_(timeout) {}

  void check(std::vector<WatchedService>& services) {
    const Instant now = os::steady_now();
    for (const WatchedService& one : services) {
      if (seen_.insert(one.name + " " + one.last.summary).second) last_progress_ = now;
    }
    for (WatchedService& one : services) {
      if (now - last_progress_ < timeout_ || !one.has(Convergence::Outcome::kWait)) continue;
      one.last.outcome = Convergence::Outcome::kFailure;
      one.last.error = "no progress for " + go_duration(timeout_) + ": " + one.last.summary;
    }
  }

 private:
  Duration timeout_;
  Instant last_progress_;
  std::set<std::string> seen_;
};

// Polls until each service has converged or failed. Returns false after Ctrl-C. `stack`: empty for
// a single service.
Result<bool> watch_services(const Console& console, EngineClient& engine, const std::string& stack,
                            std::vector<WatchedService>& services, StackWait options) {
  const InterruptScope scope;
  ProgressTimeout timeout(options.timeout);
  engine.set_cancelled([] { return was_interrupted != 0; });
  ProgressDisplay display(console);
  Instant last_response = os::steady_now();
  while (was_interrupted == 0) {
    const Status polled = poll_services(engine, !stack.empty(), services);
    if (polled.ok()) {
      last_response = os::steady_now();
      if (!stack.empty()) timeout.check(services);
      if (!options.quiet)
        display.show(stack.empty() ? services[0].last.lines : stack_lines(console, services));
      const auto waits = [](const WatchedService& one) {
        return one.has(Convergence::Outcome::kWait);
      };
      if (std::ranges::none_of(services, waits)) return true;
    } else if (was_interrupted == 0 && (polled.error().code != Errc::kUnavailable ||
                                        os::steady_now() - last_response > kUnavailableTimeout)) {
      return polled.error();
    }
    sleep_for(kPollInterval);
  }
  console.out("Operation continuing in background.\nUse `edgeswarm " +
              (stack.empty() ? "service ps " + services[0].name : "stack ps " + stack) +
              "` to check progress.\n");
  return false;
}

Status wait_for_service(const Console& console, EngineClient& engine, const std::string& name,
                        std::optional<int64_t> iteration, bool quiet) {
  std::vector<WatchedService> services(1);
  services[0].name = name;
  services[0].iteration = iteration;
  ES_TRY(const bool has_ended, watch_services(console, engine, "", services, {quiet}));
  if (!has_ended || services[0].has(Convergence::Outcome::kConverged)) return {};
  return Error{Errc::kPrecondition, services[0].last.error};
}

}  // namespace

Status wait_until_converged(const Console& console, EngineClient& engine,
                            const std::string& service_id, bool quiet) {
  return wait_for_service(console, engine, service_id, std::nullopt, quiet);
}

Status wait_for_run(const Console& console, EngineClient& engine, const std::string& job,
                    bool quiet) {
  ES_TRY(const Json service, engine.get("/services/" + path_escape(job)));
  return wait_for_service(console, engine, job, number_at(service, "/JobStatus/JobIteration/Index"),
                          quiet);
}

Result<StackOutcome> watch_stack(const Console& console, EngineClient& engine,
                                 const std::string& stack,
                                 const std::vector<StackService>& deployed, StackWait options) {
  std::vector<WatchedService> services;
  for (const StackService& one : deployed) {
    services.push_back({one.name, {}, {}, {}, one.is_unchanged, one.must_complete});
    if (one.is_unchanged) services.back().convergence.trust_running_tasks();
  }
  ES_TRY(const bool has_ended, watch_services(console, engine, stack, services, options));
  engine.set_cancelled({});
  StackOutcome outcome{has_ended, {}};
  for (const WatchedService& one : services) {
    if (!has_ended || !one.has(Convergence::Outcome::kFailure)) continue;
    outcome.failures.push_back(one_line(one.name + ": " + one.last.error));
    console.err("edgeswarm: " + outcome.failures.back() + "\n");
    const char* const filter = one.last.has_update_failed ? "" : "_up-to-date=true";
    print_last_output(console, engine, tasks_of_service(engine, one.name, filter).value_or({}));
  }
  return outcome;
}

Status wait_for_stack(const Console& console, EngineClient& engine, const std::string& stack,
                      const std::vector<StackService>& deployed, StackWait options) {
  ES_TRY(const StackOutcome outcome, watch_stack(console, engine, stack, deployed, options));
  if (outcome.failures.empty()) return {};
  return Error{Errc::kPrecondition, std::to_string(outcome.failures.size()) + " of " +
                                        std::to_string(deployed.size()) +
                                        " services failed; see `edgeswarm stack ps " + stack + "`"};
}

void sleep_for(Duration duration) {
  const timespec time{static_cast<time_t>(duration.ns / 1'000'000'000),
                      static_cast<long>(duration.ns % 1'000'000'000)};
  ::nanosleep(&time, nullptr);  // Ctrl-C ends it early
}

}  // namespace es::cli
