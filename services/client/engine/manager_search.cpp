#include "services/client/engine/manager_search.h"

#include <poll.h>

#include <algorithm>
#include <list>
#include <map>
#include <utility>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/cancellation.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"

namespace es::client {

namespace {

// The next board is tried beside one that is silent for this long, as in RFC 8305 §5. Above the
// time that a board needs if the login is open, so that usually only one is asked.
constexpr int64_t kNextBoardDelayMs = 400;
// For the other boards, when a manager has answered at the first contact.
constexpr int64_t kOtherBoardTimeoutMs = 1'800;
// For a board that may be a manager, when only workers have answered. It covers a new login to a
// busy board.
constexpr int64_t kManagerTimeoutMs = 5'000;
// While no board has answered. Above ssh's ConnectTimeout, whose message says more.
constexpr int64_t kAnyBoardTimeoutMs = 12'000;
constexpr int64_t kPasswordTimeoutMs = 120'000;  // for the only board
constexpr size_t kMaxReasonsShown = 5;

int64_t monotonic_ms() { return (os::steady_now() - Instant{}).ms(); }

// Attempts that are given up are not killed: a slow login completes, and serves the next command.
class ManagerSearch {
 public:
  ManagerSearch(const std::vector<std::string>& endpoints, ClusterPin& pin, NewHostKeys keys)
      : endpoints_(endpoints), pin_(pin), keys_(keys), asks_all_(pin.cluster.empty()) {}

  // Empty if no board has answered.
  std::optional<SelectedBoard> run();
  std::vector<std::string>& reasons() { return reasons_; }

 private:
  struct Attempt {
    const std::string& endpoint;
    int64_t start_ms;
    PendingConnection connection;
  };

  int64_t timeout_ms() const;
  int64_t deadline_ms(const Attempt& attempt) const { return attempt.start_ms + timeout_ms(); }
  // When the next board is due; INT64_MAX if there is none.
  int64_t next_start_ms() const;
  void start_next();
  void wait() const;
  bool has_ended(Attempt& attempt);

  const std::vector<std::string>& endpoints_;
  ClusterPin& pin_;
  const NewHostKeys keys_;
  // At the first contact, all boards get their pins, and the order of the list decides, not their speed.
  const bool asks_all_;
  size_t started_count_ = 0;
  std::list<Attempt> attempts_;                   // the oldest first
  std::map<std::string, BoardIdentity> answers_;  // by endpoint
  bool has_manager_ = false;
  std::vector<std::string> reasons_;
};

int64_t ManagerSearch::timeout_ms() const {
  if (answers_.empty()) return endpoints_.size() == 1 ? kPasswordTimeoutMs : kAnyBoardTimeoutMs;
  const auto is_manager = [](const auto& answer) { return answer.second.is_manager; };
  const bool has_choice = asks_all_ && std::ranges::any_of(answers_, is_manager);
  return has_choice ? kOtherBoardTimeoutMs : kManagerTimeoutMs;
}

int64_t ManagerSearch::next_start_ms() const {
  if (started_count_ == endpoints_.size()) return INT64_MAX;
  return attempts_.empty() || asks_all_ ? 0 : attempts_.back().start_ms + kNextBoardDelayMs;
}

void ManagerSearch::start_next() {
  const std::string& endpoint = endpoints_[started_count_++];
  const bool accepts_key =
      keys_ == NewHostKeys::kAccepted && pin_.has_new_boards && !pin_.nodes.contains(endpoint);
  if (accepts_key && std::ranges::count(pin_.unasked, endpoint) == 0)
    pin_.unasked.push_back(endpoint);
  auto connection = PendingConnection::start(endpoint, endpoints_.size() == 1, accepts_key);
  if (connection.ok())
    attempts_.push_back({endpoint, monotonic_ms(), std::move(*connection)});
  else if (std::ranges::count(reasons_, connection.error().message) == 0)
    reasons_.push_back(connection.error().message);
}

void ManagerSearch::wait() const {
  std::vector<pollfd> all;
  for (const Attempt& attempt : attempts_)
    all.push_back({attempt.connection.descriptor(), POLLIN, 0});
  const int64_t until_ms = std::min(next_start_ms(), deadline_ms(attempts_.front()));
  poll(all.data(), all.size(), static_cast<int>(std::max<int64_t>(until_ms - monotonic_ms(), 0)));
}

bool ManagerSearch::has_ended(Attempt& attempt) {
  const Result<bool> has_answer = attempt.connection.read_answer();
  if (!has_answer.ok()) {
    reasons_.push_back(has_answer.error().message);
  } else if (*has_answer) {
    const BoardIdentity& board = answers_[attempt.endpoint] = attempt.connection.identity();
    if (!asks_all_ && pin_.admit(attempt.endpoint, board)) has_manager_ = true;
  } else if (monotonic_ms() >= deadline_ms(attempt)) {
    reasons_.push_back(endpoint_url(attempt.endpoint) + " did not respond in time");
  } else {
    return false;
  }
  return true;
}

std::optional<SelectedBoard> ManagerSearch::run() {
  while (!has_manager_) {
    if (monotonic_ms() >= next_start_ms()) {
      start_next();
    } else if (attempts_.empty()) {
      break;
    } else {
      wait();
      attempts_.remove_if([this](Attempt& attempt) { return has_ended(attempt); });
    }
  }
  std::optional<SelectedBoard> manager;
  std::optional<SelectedBoard> other;
  for (const std::string& endpoint : endpoints_) {
    const auto answer = answers_.find(endpoint);
    if (answer == answers_.end()) continue;
    if (pin_.admit(endpoint, answer->second)) {
      if (!manager) manager = {endpoint, ""};
      continue;
    }
    if (!other) other = {endpoint, "", {}, true};
    if (!pin_.is_foreign(answer->second)) {
      if (std::exchange(other->is_foreign, false)) other->endpoint = endpoint;
      other->answered.push_back(endpoint);
    }
    if (std::ranges::count(other->refusal, ';') < static_cast<ptrdiff_t>(kMaxReasonsShown))
      other->refusal +=
          endpoint_url(endpoint) + " " + pin_.refusal(endpoint, answer->second) + "; ";
  }
  return manager ? manager : other;
}

}  // namespace

Result<SelectedBoard> find_manager(const std::string& context, NewHostKeys keys) {
  ES_TRY(Contexts contexts, Contexts::load());
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(context));
  ClusterPin pin = contexts.pins[context];
  ManagerSearch search(endpoints, pin, keys);
  std::optional<SelectedBoard> board = search.run();
  if (pin != contexts.pins[context]) {
    ES_TRY(contexts, Contexts::load());  // another command may have changed them meanwhile
    contexts.pins[context] = pin;
    ES_CHECK(contexts.save());
  }
  std::vector<std::string>& reasons = search.reasons();
  if (reasons.size() > kMaxReasonsShown) {
    reasons.resize(kMaxReasonsShown);
    reasons.emplace_back("...");
  }
  if (board && !board->refusal.empty()) {
    reasons.push_back(board->refusal);
    board->refusal =
        "no manager of the context " + context + " answers: " + joined_with(reasons, "; ") +
        (board->is_foreign ? "check that you are in the network of that site; " : "") +
        "after a restore, or if all managers have changed, run `edgeswarm context update --reset " +
        context + "`";
  }
  if (board) return std::move(*board);
  if (endpoints.size() == 1 && reasons.size() == 1) return unavailable(reasons.front());
  return unavailable("no board of the context " + context +
                     " answers: " + joined_with(reasons, "; "));
}

}  // namespace es::client
