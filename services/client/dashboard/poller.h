#pragma once
// StatusPoller: asks the daemon for the status, for all open pages together, and keeps the samples of
// the last hour and the recent events. The samples of the day before its start come from the boards.

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/http/responder.h"
#include "services/shared/schema/overview.h"

namespace es::client {

class StatusPoller {
 public:
  // Begins at once. `engine` outlives this object, and nothing else uses it meanwhile.
  StatusPoller(loop::Loop& loop, loop::Post post, EngineClient& engine);

  // Responds with {Status, Use, Details, Events, Past, History} from a recent poll, or with an error within a
  // few seconds. Status is the document of `status`, with CPUUsed (0 to 1) for each node. Use is a use_text(). Details has
  // Jobs, the schedules by the ID of the service, and GoodReleases, the number to which each failed stack
  // has gone back. Past is the history of problems. History has the samples after `after_ms`, each {Time,
  // Nodes: {ID: [CPU %, memory %, °C]}, Services: a use_text()}; null is unknown. Times are in milliseconds since 1970, by this
  // machine's clock.
  void respond(http::Responder responder, int64_t after_ms);

 private:
  struct Waiter {
    http::Responder responder;
    int64_t after_ms;
  };
  struct Sample {
    int64_t time_ms;
    std::string text;  // JSON, which takes a tenth of the memory of a document
  };

  struct Poll {
    schema::Overview status;
    std::vector<std::string> events;  // JSON
    std::string past = "[]";          // JSON
    std::string details;              // JSON
    std::deque<Sample> day;           // only if it was asked for
  };

  static Result<Poll> fetch(EngineClient& engine, WallTime since, bool with_day);
  static std::deque<Sample> fetch_day(EngineClient& engine, const schema::Overview& status);
  void poll();
  void on_polled(Result<Poll> polled);
  void add_sample(std::span<const schema::NodeOverview> nodes);
  void answer_waiters();

  loop::Loop& loop_;
  EngineClient& engine_;
  schema::Overview status_;  // of the last poll that has succeeded
  std::string error_;        // of the last poll; empty: it has succeeded
  Instant fresh_until_;
  Instant next_sample_at_;
  std::deque<std::string> events_;  // JSON; the oldest first, as in `history_`
  std::deque<Sample> history_;
  std::string past_;
  std::string details_;
  std::string use_;
  bool has_day_ = false;
  std::vector<Waiter> waiters_;
  loop::Timer poll_timer_{loop_, [this] { poll(); }};
  loop::Timer timeout_timer_;
  loop::Jobs jobs_;
};

}  // namespace es::client
