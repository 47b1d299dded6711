#include "services/client/progress/release_watch.h"

#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/console/document.h"
#include "services/client/engine/task_output.h"
#include "services/client/progress/display.h"
#include "services/client/progress/interrupt_scope.h"
#include "services/client/progress/wait.h"
#include "services/shared/schema/stack.h"

namespace es::client {

namespace {

// How long the client stays with a release that waits, or that no manager can show.
constexpr Duration kReleaseWaitTimeout = minutes(1);
constexpr int kSilenceTimeoutMs = 15'000;  // the stream has a line each second

class ReleaseWatcher {
 public:
  ReleaseWatcher(const Console& console, EngineClient& engine, const ReleaseWatch& options)
      : console_(console), engine_(engine), options_(options), display_(console) {}

  Status run() {
    const InterruptScope scope(engine_);
    const std::string target = "/edgeswarm/v1/release-progress" +
                               query({{"request", options_.request_id}, {"stack", options_.stack}});
    for (Instant last_response = os::steady_now(); !outcome_;) {
      const auto on_line = [&](const Json& line) -> Status {
        last_response = os::steady_now();
        if (!line.empty()) ES_CHECK(take(line));
        outcome_ = outcome();
        return outcome_ || needs_output() || scope.was_interrupted() ? unavailable("") : Status();
      };
      const Status followed = engine_.follow("GET", target, on_line, kSilenceTimeoutMs);
      const Error error = followed.ok() ? unavailable("the stream has ended") : followed.error();
      if (scope.was_interrupted()) outcome_ = going_on("interrupted", Reason::kInterrupted);
      if (needs_output() && !scope.was_interrupted()) read_output();
      if (outcome_) break;
      if (error.code == Errc::kNotFound) return error;
      if (os::steady_now() - last_response > kReleaseWaitTimeout) return going_on(error.message);
      sleep_for(milliseconds(200));
    }
    for (const std::string& note : notes_) console_.out(one_line(note) + "\n");
    for (const auto& [name, service] : progress_.services) {
      if (!service.warning.empty()) console_.warn(one_line(service.warning) + "\n");
    }
    if (progress_.trial == TrialState::kRunning)
      console_.out(std::string("The release is on trial for ten minutes; a crash loop ") +
                   (progress_.is_first ? "fails it.\n" : "takes it back.\n"));
    if (progress_.phase == ReleasePhase::kFailed || progress_.phase == ReleasePhase::kRollingBack) {
      console_.error("edgeswarm: " + one_line(progress_.cause) + "\n");
      console_.err(output_.value_or(""));
    }
    return *outcome_;
  }

 private:
  // The output is read at once, because a service that the release has added does not stay.
  bool needs_output() const { return !progress_.failed_task.empty() && !output_; }

  void read_output() {
    const std::vector<std::string> lines = last_output_of(engine_, progress_.failed_task);
    if (options_.on_failed_task) options_.on_failed_task(lines);
    output_.emplace();
    for (const std::string& line : lines) *output_ += "  | " + line + "\n";
  }

  Error going_on(const std::string& why, Reason reason = Reason::kNone) const {
    const std::string what =
        is_under_way(progress_.phase) || progress_.title.empty() ? "; the release goes on" : "";
    return {Errc::kPrecondition, why + what + "; see `edgeswarm status`", reason};
  }

  Status take(const Json& line) {
    ES_TRY(auto news, read_as<schema::ReleaseProgress>(line));
    news.services.merge(progress_.services);
    progress_ = std::move(news);
    std::vector<ProgressLine> lines;
    for (const auto& [name, service] : progress_.services) {
      lines.push_back(
          {name, service.text, 0, console_.is_terminal && service.state >= ServiceState::kRunning});
      if (seen_.insert(name + " " + service.text).second) last_news_ = os::steady_now();
      notes_.insert(service.notes.begin(), service.notes.end());
    }
    if (!options_.request_id.empty())
      lines.push_back({progress_.title, std::string(to_string(progress_.phase))});
    if (!options_.quiet) display_.show(std::move(lines));
    return {};
  }

  // Returns nothing while it is worth watching.
  std::optional<Status> outcome() {
    using enum ReleasePhase;
    const Instant now = os::steady_now();
    if (progress_.phase == kFailed)
      return precondition(progress_.title + " has failed; " + progress_.aftermath);
    if (progress_.phase == kReplaced)
      return precondition(progress_.title + " has not succeeded: " + progress_.cause);
    if (now - last_news_ >= options_.timeout)
      return going_on("no progress for " + go_duration(options_.timeout));
    const bool waits = progress_.phase != kRollingBack && !progress_.cause.empty();
    waiting_since_ = waits ? earlier(waiting_since_, now) : kNever;
    if (waits && now - waiting_since_ >= kReleaseWaitTimeout)
      return going_on(progress_.title + " waits: " + progress_.cause);
    if (progress_.phase != kSucceeded) return std::nullopt;
    std::vector<std::string> faults;
    for (const auto& [name, service] : progress_.services) {
      if (service.state == ServiceState::kStarting) {
        faulty_since_ = kNever;
        return std::nullopt;
      }
      if (service.state < ServiceState::kRunning) faults.push_back(name + ": " + service.text);
    }
    if (faults.empty() || !options_.fault_timeout) return Status();
    faulty_since_ = earlier(faulty_since_, now);
    if (now - faulty_since_ < *options_.fault_timeout) return std::nullopt;
    return precondition(
        (options_.request_id.empty() ? "" : progress_.title + " has succeeded, but ") +
        "not all services run: " + joined_with(faults, "; "));
  }

  const Console& console_;
  EngineClient& engine_;
  const ReleaseWatch& options_;
  ProgressDisplay display_;
  schema::ReleaseProgress progress_;
  std::optional<Status> outcome_;
  std::optional<std::string> output_;  // of the task that has failed
  std::set<std::string> seen_;         // the lines of services
  std::set<std::string> notes_;
  Instant last_news_ = os::steady_now();
  Instant waiting_since_ = kNever;
  Instant faulty_since_ = kNever;
};

}  // namespace

Status watch_release(const Console& console, EngineClient& engine, const ReleaseWatch& options) {
  return ReleaseWatcher(console, engine, options).run();
}

}  // namespace es::client
