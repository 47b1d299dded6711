#include "services/cli/remote/board_selection.h"

#include <poll.h>

#include <algorithm>
#include <chrono>
#include <list>
#include <map>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/endpoint.h"
#include "services/cli/remote/contexts.h"

namespace es::cli {

namespace {

// The next board is tried beside one that is silent for this long, as in RFC 8305 §5. Above the
// time that a board needs if the login is open, so that usually only one is asked.
constexpr int64_t kNextBoardDelayMs = 400;
// For a board that may be a manager, when a worker has answered.
constexpr int64_t kManagerTimeoutMs = 1'800;
// While no board has answered. Above ssh's ConnectTimeout, whose message says more.
constexpr int64_t kAnyBoardTimeoutMs = 12'000;
constexpr int64_t kPasswordTimeoutMs = 120'000;  // for the only board
constexpr size_t kMaxReasonsShown = 5;

enum class CommandScope {
  kCluster,       // any manager gives the same result
  kStatus,        // the same, but it sends nothing, and another board is better than none
  kReadsBoard,    // the result depends on the board, so the user is told which it is
  kChangesBoard,  // the user must say which board
  kLocal,         // contexts do not apply
  kEachBoard,     // the command visits the boards of the context itself
  kOwn,           // needs no daemon, or selects one itself
};

CommandScope scope_of(const Command& command) {
  constexpr std::pair<CommandScope, std::string_view> kScopes[] = {
      {CommandScope::kChangesBoard,
       "init,join,leave,restore,shutdown,swarm unlock,bundle apply,volume create,volume "
       "prune,"
       "volume rm,volume failover,image pull,image tag,image prune,image rm"},
      {CommandScope::kReadsBoard,
       "info,version,system df,container ls,image ls,image inspect,image history,image save,"
       "volume ls,volume inspect"},
      {CommandScope::kStatus, "status"},
      {CommandScope::kEachBoard, "doctor"},
      // Whoever runs it over ssh has chosen this board.
      {CommandScope::kLocal, "system dial-stdio"},
      {CommandScope::kOwn, "node add,completion,logout,stack config"}};
  for (const auto& [scope, names] : kScopes) {
    if (std::ranges::count(split_nonempty(names, ','), command.name) > 0) return scope;
  }
  return CommandScope::kCluster;
}

int64_t monotonic_ms() {
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

// Attempts that are given up are not killed: a slow login completes, and serves the next command.
class ManagerSearch {
 public:
  ManagerSearch(const std::vector<std::string>& endpoints, ClusterPin& pin)
      : endpoints_(endpoints), pin_(pin), asks_all_(pin.cluster.empty()) {}

  // Empty if no board has answered.
  std::optional<SelectedBoard> run();
  std::vector<std::string>& reasons() { return reasons_; }

 private:
  struct Attempt {
    const std::string& endpoint;
    int64_t start_ms;
    PendingConnection connection;
  };

  int64_t deadline_ms(const Attempt& attempt) const {
    return attempt.start_ms + (!answers_.empty()        ? kManagerTimeoutMs
                               : endpoints_.size() == 1 ? kPasswordTimeoutMs
                                                        : kAnyBoardTimeoutMs);
  }
  // When the next board is due; INT64_MAX if there is none.
  int64_t next_start_ms() const;
  void start_next();
  void wait() const;
  bool has_ended(Attempt& attempt);

  const std::vector<std::string>& endpoints_;
  ClusterPin& pin_;
  // At the first contact, all boards get their pins, and the order of the list decides, not their speed.
  const bool asks_all_;
  size_t started_count_ = 0;
  std::list<Attempt> attempts_;                   // the oldest first
  std::map<std::string, BoardIdentity> answers_;  // by endpoint
  bool has_manager_ = false;
  std::vector<std::string> reasons_;
};

int64_t ManagerSearch::next_start_ms() const {
  if (started_count_ == endpoints_.size()) return INT64_MAX;
  return attempts_.empty() || asks_all_ ? 0 : attempts_.back().start_ms + kNextBoardDelayMs;
}

void ManagerSearch::start_next() {
  const std::string& endpoint = endpoints_[started_count_++];
  auto connection = PendingConnection::start(endpoint, endpoints_.size() == 1,
                                             pin_.has_new_boards && !pin_.nodes.contains(endpoint));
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
    if (!other) other = {endpoint, ""};
    if (std::ranges::count(other->refusal, ';') < static_cast<ptrdiff_t>(kMaxReasonsShown))
      other->refusal +=
          endpoint_url(endpoint) + " " + pin_.refusal(endpoint, answer->second) + "; ";
  }
  return manager ? manager : other;
}

Status select_for_scope(Call& call, CommandScope scope) {
  if (!call.context) return {};
  std::string name = *std::exchange(call.context, std::nullopt);
  if (name.empty() && scope == CommandScope::kLocal) return {};
  ES_TRY(const Contexts contexts, Contexts::load());
  if (name.empty()) name = contexts.selected();
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(name));
  call.endpoint = endpoints.front();
  // Without a known cluster, a context of one board means that board, also if it is a worker.
  const bool is_one = endpoints.size() == 1;
  if (name == kDefaultContext ||
      (is_one && scope != CommandScope::kCluster && scope != CommandScope::kStatus))
    return {};
  if (scope == CommandScope::kEachBoard) {
    call.context = name;
    return {};
  }
  if (scope == CommandScope::kChangesBoard) {
    return invalid("`" + std::string(call.command.name) + "` acts on one board, but the context " +
                   name + " has " + std::to_string(endpoints.size()) +
                   "; select one, for example with -H " + endpoint_url(call.endpoint));
  }
  ES_TRY(const SelectedBoard board, find_manager(name));
  if (is_one && (!contexts.pins.contains(name) || contexts.pins.at(name).cluster.empty()))
    return {};
  call.endpoint = board.endpoint;
  if (!is_one && board.refusal.empty()) call.failover_context = name;
  const std::string url = one_line(endpoint_url(board.endpoint));
  if (scope == CommandScope::kReadsBoard)
    call.console.err("Showing " + url + "; -H selects another board.\n");
  else if (!board.refusal.empty() && scope != CommandScope::kStatus)
    return unavailable(board.refusal);
  else if (!board.refusal.empty())
    call.console.err("WARNING: no manager of the context " + name + " answers; using " + url +
                     "\n");
  return {};
}

}  // namespace

Result<SelectedBoard> find_manager(const std::string& context) {
  ES_TRY(Contexts contexts, Contexts::load());
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(context));
  ClusterPin pin = contexts.pins[context];
  ManagerSearch search(endpoints, pin);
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
        "after a restore, or if all managers have changed, run `edgeswarm context update --reset " +
        context + "`";
  }
  if (board) return std::move(*board);
  if (endpoints.size() == 1 && reasons.size() == 1) return unavailable(reasons.front());
  return unavailable("no board of the context " + context +
                     " answers: " + joined_with(reasons, "; "));
}

Status apply_context(Call& call) {
  const CommandScope scope = scope_of(call.command);
  return scope == CommandScope::kOwn ? Status() : select_for_scope(call, scope);
}

Status select_manager(Call& call) { return select_for_scope(call, CommandScope::kCluster); }

}  // namespace es::cli
