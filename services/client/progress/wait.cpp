#include "services/client/progress/wait.h"

#include <csignal>
#include <ctime>
#include <set>

#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/console/document.h"
#include "services/client/console/schedule_text.h"
#include "services/client/progress/convergence.h"
#include "services/client/progress/display.h"
#include "services/client/progress/interrupt_scope.h"

namespace es::client {

namespace {

// Short enough for smooth progress bars. Each poll costs the daemon two requests per service.
constexpr Duration kPollInterval = milliseconds(150);
// How long kUnavailable is retried. Must exceed a leader election.
constexpr Duration kUnavailableTimeout = seconds(15);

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

Status keep_tasks_of_run(const Json& service, int64_t iteration, Json& tasks) {
  for (size_t i = tasks.size(); i-- > 0;) {
    if (number_at(tasks[i], "/JobIteration/Index") != iteration) tasks.erase(i);
  }
  if (!tasks.empty() || number_at(service, "/JobStatus/JobIteration/Index") == iteration) return {};
  return precondition("a later run has replaced this one");
}

// `iteration`: of the run of a job that the user has started.
Result<Convergence::Step> poll_service(EngineClient& engine, const std::string& name,
                                       std::optional<int64_t> iteration, Convergence& convergence) {
  ES_TRY(const Json nodes, list_without("Description", engine, "/nodes"));
  ES_TRY(const Json service, engine.get("/services/" + path_escape(name)));
  // Jobs have an UpdateStatus if a change does not run them.
  if (!iteration && service.contains("JobStatus") && service.contains("UpdateStatus")) {
    const std::string text = has_schedule(service)
                                 ? "scheduled; next run: " + next_run_text(service, os::wall_now())
                                 : "not scheduled";
    return Convergence::Step{Convergence::Outcome::kConverged, {{"job", text, 0, false}}, ""};
  }
  ES_TRY(Json tasks, tasks_of_service(engine, name, iteration ? "" : "_up-to-date=true"));
  if (iteration) ES_CHECK(keep_tasks_of_run(service, *iteration, tasks));
  Convergence::Step step = convergence.step(service, tasks, nodes, os::steady_now());
  if (step.has_update_failed) {
    ES_TRY(const Json all, tasks_of_service(engine, name, ""));
    const std::string cause = convergence.update_cause(all, nodes);
    if (!cause.empty()) step.error += ": " + cause;
  }
  return step;
}

Status wait_for_service(const Console& console, EngineClient& engine, const std::string& name,
                        std::optional<int64_t> iteration, bool quiet) {
  const InterruptScope scope(engine);
  Convergence convergence;
  ProgressDisplay display(console);
  for (Instant last_response = os::steady_now(); !scope.was_interrupted();
       sleep_for(kPollInterval)) {
    const Result<Convergence::Step> step = poll_service(engine, name, iteration, convergence);
    if (step.ok()) {
      last_response = os::steady_now();
      if (!quiet) display.show(step->lines);
      if (step->outcome == Convergence::Outcome::kConverged) return {};
      if (step->outcome == Convergence::Outcome::kFailure) return precondition(step->error);
    } else if (!scope.was_interrupted() &&
               (step.error().code != Errc::kUnavailable ||
                os::steady_now() - last_response > kUnavailableTimeout)) {
      return step.error();
    }
  }
  console.out("Operation continuing in background.\nUse `edgeswarm service ps " + name +
              "` to check progress.\n");
  return {};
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

void sleep_for(Duration duration) {
  const timespec time{static_cast<time_t>(duration.ns / 1'000'000'000),
                      static_cast<long>(duration.ns % 1'000'000'000)};
  ::nanosleep(&time, nullptr);  // Ctrl-C ends it early
}

}  // namespace es::client
