#include "services/cli/progress/wait.h"

#include <csignal>
#include <ctime>

#include "platform/linux/os/cancellation.h"
#include "services/cli/progress/convergence.h"
#include "services/cli/progress/display.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

// Short enough for smooth progress bars. Each poll costs the daemon three requests.
constexpr Duration kPollInterval = milliseconds(150);
// How long kUnavailable is retried. Must exceed a leader election.
constexpr Duration kUnavailableTimeout = seconds(15);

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

// Gets a list, but removes `member` from each object: it is large and not needed to show progress.
Result<Json> list_without(const char* member, EngineClient& engine, const std::string& target) {
  Json list = Json::array();
  ES_CHECK(engine.for_each(target, [&](Json& object) -> Status {
    if (object.is_object()) object.erase(member);
    list.push_back(std::move(object));
    return {};
  }));
  return list;
}

Result<Convergence::Step> poll_progress(EngineClient& engine, const std::string& service_id,
                                        Convergence& convergence) {
  ES_TRY(const Json service, engine.get("/services/" + path_escape(service_id)));
  const std::string filters = filters_document({"service=" + service_id, "_up-to-date=true"});
  ES_TRY(const Json tasks, list_without("Spec", engine, "/tasks" + query({{"filters", filters}})));
  ES_TRY(const Json nodes, list_without("Description", engine, "/nodes"));
  return convergence.step(service, tasks, nodes, os::steady_now());
}

}  // namespace

Status wait_until_converged(const Console& console, EngineClient& engine,
                            const std::string& service_id, bool quiet) {
  const InterruptScope scope;
  engine.set_cancelled([] { return was_interrupted != 0; });
  Convergence convergence;
  ProgressDisplay display(console);
  Instant last_response = os::steady_now();
  while (was_interrupted == 0) {
    auto step = poll_progress(engine, service_id, convergence);
    if (step.ok()) {
      last_response = os::steady_now();
      if (!quiet) display.show(step->lines);
      if (step->outcome == Convergence::Outcome::kConverged) return {};
      if (step->outcome == Convergence::Outcome::kFailure)
        return Error{Errc::kPrecondition, step->error};
    } else if (was_interrupted == 0 && (step.error().code != Errc::kUnavailable ||
                                        os::steady_now() - last_response > kUnavailableTimeout)) {
      return std::move(step).error();
    }
    sleep_for(kPollInterval);
  }
  console.out("Operation continuing in background.\nUse `edgeswarm service ps " + service_id +
              "` to check progress.\n");
  return {};
}

void sleep_for(Duration duration) {
  const timespec time{static_cast<time_t>(duration.ns / 1'000'000'000),
                      static_cast<long>(duration.ns % 1'000'000'000)};
  ::nanosleep(&time, nullptr);  // Ctrl-C ends it early
}

bool was_wait_interrupted() { return was_interrupted != 0; }

}  // namespace es::cli
