#include "services/client/dashboard/poller.h"

#include <utility>

#include "core/base/text.h"
#include "core/model/job_schedule.h"
#include "platform/linux/os/wall_clock.h"
#include "services/client/console/document.h"
#include "services/client/console/schedule_text.h"
#include "services/client/dashboard/service_use.h"
#include "services/client/engine/overview.h"
#include "services/shared/json/write.h"
#include "services/shared/status/resource_use.h"

namespace es::client {

namespace {

constexpr Duration kIdlePollInterval = seconds(10);  // while no page is open
// However many pages are open, the boards are asked at most once in this time.
constexpr Duration kStatusTtl = milliseconds(1'500);
// Above the 2 s by which a silent board may delay a poll, and below the timeout of the page.
constexpr Duration kPollTimeout = seconds(6);
constexpr Duration kHistoryInterval = seconds(5);
constexpr size_t kMaxFineSamples = hours(1).ns / kHistoryInterval.ns;
constexpr size_t kMaxShownEvents = 50;

// Rounds to one decimal.
Json rounded_number(double value) { return static_cast<double>(static_cast<int>(value * 10)) / 10; }

// Leaves out what cannot be read, because the status matters more.
Json fetch_details(EngineClient& engine, const schema::Overview& status) {
  Json details{{"Jobs", Json::object()}, {"GoodReleases", Json::object()}};
  for (const schema::ServiceOverview& one : status.services) {
    if (!one.job) continue;
    const Json service = engine.get("/services/" + one.id.to_string()).value_or({});
    if (!has_schedule(service)) continue;
    const Json& labels = value_at(service, "/Spec/Labels");
    details["Jobs"][one.id.to_string()] = {
        {"Schedule", json::member(labels, kScheduleLabel)},
        {"TimeZone", json::member(labels, kScheduleTimeZoneLabel)},
        {"LastRun", last_run_text(service, status.self.time)},
        {"NextRun", next_run_text(service, status.self.time)}};
  }
  for (const schema::StackOverview& stack : status.stacks) {
    if (stack.phase != ReleasePhase::kFailed) continue;
    const std::string path = "/edgeswarm/v1/stacks/" + path_escape(stack.name) + "/releases";
    for (const Json& release : engine.get(path).value_or({})) {
      if (text_at(release, "/Outcome") == to_string(ReleasePhase::kSucceeded))
        details["GoodReleases"][stack.name] = number_at(release, "/Number");
    }
  }
  return details;
}

}  // namespace

// Puts the samples of all nodes on one grid of minutes. A node that does not answer has none.
std::deque<StatusPoller::Sample> StatusPoller::fetch_day(EngineClient& engine,
                                                         const schema::Overview& status) {
  std::vector<std::string> minutes_ago(wire::kMaxSamples);  // the members of Nodes
  std::vector<wire::ReadingsHistory> histories;
  for (const schema::NodeOverview& node : status.nodes) {
    if (!node.readings) continue;
    const auto history = read_as<wire::ReadingsHistory>(
        engine.get("/edgeswarm/v1/readings/" + node.id.to_string() + "/history"));
    if (!history.ok()) continue;
    histories.push_back(*history);
    const auto skipped = static_cast<size_t>(history->age_ns / wire::kSampleInterval.ns);
    for (size_t i = 0; i < history->memory_permille.size() && i + skipped < wire::kMaxSamples;
         ++i) {
      const auto value = [i](const std::vector<int32_t>& list) -> std::string {
        if (i >= list.size() || list[list.size() - 1 - i] == wire::ReadingsHistory::kUnknown)
          return "null";
        return std::to_string(list[list.size() - 1 - i]) + "e-1";
      };
      std::string& text = minutes_ago[i + skipped];
      text += (text.empty() ? "\"" : ",\"") + node.id.to_string() + "\":[" +
              value(history->cpu_permille) + "," + value(history->memory_permille) + "," +
              value(history->temperature_decicelsius) + "]";
    }
  }
  std::deque<Sample> day;
  int64_t time_ms = (os::wall_now().ns - wire::kSampleInterval.ns / 2) / milliseconds(1).ns;
  for (size_t i = 0; i < minutes_ago.size(); ++i) {
    ServiceUses uses;
    for (const wire::ReadingsHistory& history : histories) {
      const auto skipped = static_cast<size_t>(history.age_ns / wire::kSampleInterval.ns);
      if (i >= skipped) add_past_use(history, i - skipped, uses);
    }
    if (!minutes_ago[i].empty())
      day.push_front({time_ms, "{\"Time\":" + std::to_string(time_ms) + ",\"Nodes\":{" +
                                   minutes_ago[i] + "},\"Services\":" + use_text(uses) + "}"});
    time_ms -= wire::kSampleInterval.ms();
  }
  return day;
}

// Returns the status, and the events from `since` to its time.
Result<StatusPoller::Poll> StatusPoller::fetch(EngineClient& engine, WallTime since,
                                               bool with_day) {
  Poll polled;
  ES_TRY(polled.status, fetch_overview(engine, true));
  polled.details = json::print(fetch_details(engine, polled.status));
  if (with_day) polled.day = fetch_day(engine, polled.status);
  if (const auto past = engine.get("/edgeswarm/v1/history?seconds=86400"); past.ok())
    polled.past = json::print(*past);
  const std::string target = "/events" + query({{"since", json::rfc3339(since)},
                                                {"until", json::rfc3339(polled.status.self.time)}});
  http::ClientRequest request;
  request.target = target;
  request.timeout_ms = static_cast<int>(kPollTimeout.ms());
  ES_TRY(const http::Response response, engine.request(std::move(request)));
  for (const std::string_view line : split_nonempty(response.body, '\n')) {
    ES_TRY(Json event, json::parse(line));
    // Only the node that is asked reports its containers, which would mislead.
    if (text_at(event, "/scope") == "swarm") polled.events.push_back(json::print(event));
  }
  return polled;
}

StatusPoller::StatusPoller(loop::Loop& loop, loop::Post post, EngineClient& engine)
    : loop_(loop),
      engine_(engine),
      timeout_timer_(loop,
                     [this] {
                       error_ = "the daemon does not answer";
                       answer_waiters();
                     }),
      jobs_(std::move(post), 1) {
  poll();
}

void StatusPoller::respond(http::Responder responder, int64_t after_ms) {
  std::erase_if(waiters_, [](const Waiter& waiter) { return waiter.responder.gone(); });
  waiters_.push_back({std::move(responder), after_ms});
  if (loop_.now() < fresh_until_) return answer_waiters();
  if (!timeout_timer_.armed()) timeout_timer_.after(kPollTimeout);
  poll();
}

void StatusPoller::poll() {
  if (jobs_.count() > 0) return;
  const WallTime since = status_.self.time + Duration{1};
  jobs_.start<Poll>([&engine = engine_, since, with_day = !has_day_](
                        const loop::Job&) { return fetch(engine, since, with_day); },
                    [this](Result<Poll> polled) { on_polled(std::move(polled)); });
}

void StatusPoller::on_polled(Result<Poll> polled) {
  error_ = polled.ok() ? "" : polled.error().message;
  if (polled.ok()) {
    if (!std::exchange(has_day_, true)) history_ = std::move(polled->day);
    past_ = std::move(polled->past);
    details_ = std::move(polled->details);
    events_.insert(events_.end(), polled->events.begin(), polled->events.end());
    while (events_.size() > kMaxShownEvents) events_.pop_front();
    // Both lists are sorted, so a node changes its place only when the cluster's members change.
    const std::vector<schema::NodeOverview>& before = status_.nodes;
    std::vector<schema::NodeOverview>& nodes = polled->status.nodes;
    for (size_t i = 0; i < std::min(nodes.size(), before.size()); ++i) {
      if (before[i].id == nodes[i].id) nodes[i].cpu_used = status::cpu_use(before[i], nodes[i]);
    }
    use_ = use_text(present_use(status_, polled->status));
    status_ = std::move(polled->status);
  }
  add_sample(std::span(status_.nodes).first(polled.ok() ? status_.nodes.size() : 0));
  fresh_until_ = loop_.now() + kStatusTtl;
  poll_timer_.after(kIdlePollInterval);
  answer_waiters();
}

void StatusPoller::add_sample(std::span<const schema::NodeOverview> nodes) {
  if (loop_.now() < next_sample_at_) return;
  next_sample_at_ = loop_.now() + kHistoryInterval;
  const int64_t now_ms = os::wall_now().ns / milliseconds(1).ns;
  Json sample;
  sample["Time"] = now_ms;
  sample["Nodes"] = Json::object();
  for (const schema::NodeOverview& node : nodes) {
    const std::optional<status::Use> memory = status::memory_use(node);
    const std::optional<int64_t> temperature = status::temperature_millicelsius(node);
    Json& values = sample["Nodes"][node.id.to_string()];
    values.push_back(node.cpu_used ? rounded_number(100 * *node.cpu_used) : Json());
    values.push_back(memory ? rounded_number(100 * memory->ratio()) : Json());
    values.push_back(temperature ? rounded_number(static_cast<double>(*temperature) / 1e3)
                                 : Json());
  }
  sample["Services"] = nodes.empty() ? Json::object() : json::parse(use_).value_or(Json::object());
  // The clock may have been set back.
  while (!history_.empty() && history_.back().time_ms >= now_ms) history_.pop_back();
  history_.push_back({now_ms, json::print(sample)});
  while (history_.front().time_ms < now_ms - hours(24).ms()) history_.pop_front();
  // Of the samples before the last hour, one a minute is kept.
  if (history_.size() < kMaxFineSamples + 2) return;
  const auto aged = history_.end() - kMaxFineSamples - 1;
  if (aged->time_ms - (aged - 1)->time_ms < wire::kSampleInterval.ms()) history_.erase(aged);
}

void StatusPoller::answer_waiters() {
  // A response stays far below http::kMaxQueuedBytes; the page gets the rest with its next request.
  constexpr size_t kMaxHistoryBytes = 1 << 20;
  timeout_timer_.cancel();
  for (const Waiter& waiter : std::exchange(waiters_, {})) {
    if (!error_.empty()) {
      waiter.responder.send(http::error_response(502, error_));
      continue;
    }
    std::string history;
    for (const Sample& sample : history_) {
      if (sample.time_ms > waiter.after_ms && history.size() < kMaxHistoryBytes)
        history += (history.empty() ? "" : ",") + sample.text;
    }
    std::string events;
    for (const std::string& event : events_) events += (events.empty() ? "" : ",") + event;
    waiter.responder.send({200,
                           {{"Content-Type", "application/json"}},
                           "{\"Status\":" + json::print(json::write(status_)) + ",\"Use\":" + use_ +
                               ",\"Details\":" + details_ + ",\"Events\":[" + events +
                               "],\"Past\":" + past_ + ",\"History\":[" + history + "]}"});
  }
}

}  // namespace es::client
