#include "core/node/desk.h"

#include <algorithm>
#include <utility>

#include "core/base/planted_bug.h"
#include "core/orchestrator/commands/size.h"

namespace es::node {

namespace {

const Error kLeaderLost{Errc::kUnavailable,
                        "The cluster lost its leader before the request was answered"};
const Error kLeaderSilent{Errc::kUnavailable, "The leader did not answer in time"};
const Error kTooManyBytes{Errc::kLimit, "This manager is already handling requests of " +
                                            std::to_string(kMaxWaitingCommandBytes) +
                                            " bytes. Try again in a moment."};

}  // namespace

void Desk::command(Step& step, uint64_t client_request, orchestrator::Command command) {
  // Refuse a command that can never fit before it waits in a queue or for a leader.
  const auto bytes = orchestrator::checked_size(command);
  if (!bytes.ok()) return step.out.add(AnswerCommand{client_request, bytes.error()});
  if (command_bytes_ + *bytes > kMaxWaitingCommandBytes) {
    return step.out.add(AnswerCommand{client_request, kTooManyBytes});
  }
  command_bytes_ += *bytes;
  admit(step, CommandFor{client_request, std::move(command), *bytes});
}

std::map<uint64_t, Desk::Waiting>::iterator Desk::forget(
    std::map<uint64_t, Waiting>::iterator waiting) {
  if (const auto* command = std::get_if<CommandFor>(&waiting->second.what))
    command_bytes_ -= command->bytes;
  return waiting_.erase(waiting);
}

void Desk::read(Step& step, uint64_t client_request) { admit(step, ReadFor{client_request}); }

void Desk::join(Step& step, uint64_t connection, wire::JoinRequest request) {
  admit(step, JoinFor{connection, std::move(request)});
}

void Desk::admit(Step& step, std::variant<CommandFor, ReadFor, JoinFor> what) {
  Waiting waiting;
  waiting.what = std::move(what);
  waiting.leader_deadline = step.now + kLeaderPatience;
  waiting.deadline = step.now + kAnswerPatience;
  if (waiting_.size() == kMaxWaitingRequests) {
    if (const auto* command = std::get_if<CommandFor>(&waiting.what))
      command_bytes_ -= command->bytes;
    fail(step, waiting,
         {Errc::kLimit, "This manager is already handling " + std::to_string(kMaxWaitingRequests) +
                            " requests. Try again in a moment."});
    return;
  }
  waiting_.emplace(++last_request_, std::move(waiting));
}

void Desk::command_reply(Step& step, NodeId from, const CommandReply& reply) {
  const auto found = waiting_.find(reply.request);
  if (found == waiting_.end() || found->second.sent_to != from) return;
  has_work_ = true;
  if (reply.not_leader) {
    // Ask the next leader, while there is time
    found->second.turned_away_by = std::exchange(found->second.sent_to, NodeId{});
    return;
  }
  if (reply.error_code != 0) {
    fail(step, found->second, {static_cast<Errc>(reply.error_code - 1), reply.error_message});
    forget(found);
    return;
  }
  found->second.answer = reply.answer;
  found->second.ready_at_index = ES_PLANTED(write_answered_before_apply) ? 0 : reply.applied_index;
}

void Desk::command_unsent(Instant now, uint64_t request) {
  const auto found = waiting_.find(request);
  if (found != waiting_.end()) ask_later(found->second, now + kUnsentPause);
}

void Desk::join_reply(Step& step, NodeId from, const wire::JoinReply& reply) {
  const auto found = waiting_.find(reply.request);
  if (found == waiting_.end() || found->second.sent_to != from) return;
  has_work_ = true;
  if (const auto* join = std::get_if<JoinFor>(&found->second.what)) {
    wire::JoinReply answer = reply;
    answer.request = join->request.request;
    step.out.add(AnswerStranger{join->connection, {std::move(answer)}});
    forget(found);
  }
}

void Desk::ask_later(Waiting& waiting, Instant at) {
  waiting.sent_to = NodeId{};
  waiting.next_try = at;
  has_work_ = true;
}

void Desk::read_results(Instant now, const std::vector<raft::ReadResult>& results) {
  for (const raft::ReadResult& result : results) {
    const auto found = waiting_.find(result.context);
    if (found == waiting_.end()) continue;
    has_work_ = true;
    if (ES_PLANTED(read_before_apply)) {
      found->second.ready_at_index = 0;
    } else if (result.confirmed) {
      found->second.ready_at_index = result.index;
    } else {
      ask_later(found->second, now + kReadPause);
    }
  }
}

// Returns the first request that advance() must look at, and notes what it has seen.
std::map<uint64_t, Desk::Waiting>::iterator Desk::begin_walk(Instant now, const Replica& replica) {
  const uint64_t seen = std::exchange(seen_request_, last_request_);
  const bool is_same =
      seen_index_ == replica.applied_index() && seen_term_ == replica.raft().term();
  if (is_same && !has_work_ && now < next_deadline_ && seen <= last_request_)
    return waiting_.upper_bound(seen);
  seen_index_ = replica.applied_index();
  seen_term_ = replica.raft().term();
  has_work_ = false;
  next_deadline_ = kNever;
  return waiting_.begin();
}

void Desk::advance(Step& step, Replica& replica, const std::optional<Error>& trouble) {
  for (auto entry = begin_walk(step.now, replica); entry != waiting_.end();) {
    Waiting& waiting = entry->second;
    if (waiting.ready_at_index && replica.applied_index() >= *waiting.ready_at_index) {
      succeed(step, waiting);
      entry = forget(entry);
      continue;
    }
    if (!waiting.ready_at_index) hand_over(step, replica, entry->first, waiting);
    const bool leaderless =
        waiting.sent_to.empty() && step.now >= std::max(waiting.leader_deadline, waiting.next_try);
    const bool is_read = std::holds_alternative<ReadFor>(waiting.what);
    const bool deposed = !is_read && !waiting.sent_to.empty() &&
                         replica.raft().term() != waiting.sent_term && !waiting.ready_at_index;
    if (leaderless || deposed || step.now >= waiting.deadline) {
      const bool was_asked = !is_read && !waiting.sent_to.empty();
      give_up(step, waiting,
              deposed     ? kLeaderLost
              : trouble   ? *trouble
              : was_asked ? kLeaderSilent
                          : unavailable(kNoLeader));
      entry = forget(entry);
      continue;
    }
    const bool is_unsent = waiting.sent_to.empty();
    has_work_ = has_work_ || is_unsent;
    next_deadline_ =
        earlier(next_deadline_,
                is_unsent ? std::max(waiting.leader_deadline, waiting.next_try) : waiting.deadline);
    ++entry;
  }
}

void Desk::hand_over(Step& step, Replica& replica, uint64_t id, Waiting& waiting) {
  if (!waiting.sent_to.empty() || step.now < waiting.next_try) return;
  const auto leader = replica.leader();
  // A node that stopped leading in a term does not lead in it again. This node may take a second to
  // notice.
  if (!leader ||
      (leader->node == waiting.turned_away_by && replica.raft().term() == waiting.sent_term))
    return;
  if (std::holds_alternative<ReadFor>(waiting.what)) {
    if (!replica.raft().read(id).ok()) return;
  } else if (const auto* command = std::get_if<CommandFor>(&waiting.what)) {
    step.send(*leader, CommandRequest{id, command->command});
  } else {
    wire::JoinRequest request = std::get<JoinFor>(waiting.what).request;
    request.request = id;
    step.send(*leader, std::move(request));
  }
  waiting.sent_to = leader->node;
  waiting.sent_term = replica.raft().term();
}

// A command that was sent may have been carried out, or may still be.
void Desk::give_up(Step& step, const Waiting& waiting, Error why, const char* advice) {
  if (std::holds_alternative<CommandFor>(waiting.what) && !waiting.sent_to.empty())
    why.message += std::string(". ") + advice;
  fail(step, waiting, why);
}

void Desk::fail(Step& step, const Waiting& waiting, const Error& error) {
  if (const auto* command = std::get_if<CommandFor>(&waiting.what)) {
    step.out.add(AnswerCommand{command->client_request, error});
  } else if (const auto* read = std::get_if<ReadFor>(&waiting.what)) {
    step.out.add(AnswerRead{read->client_request, error});
  } else {
    const JoinFor& join = std::get<JoinFor>(waiting.what);
    wire::JoinReply refusal;
    refusal.request = join.request.request;
    refusal.error = error.message;
    refusal.ask_another = true;
    step.out.add(AnswerStranger{join.connection, {std::move(refusal)}});
  }
}

void Desk::close(Step& step) { refuse_all(step, unavailable("this node is no longer a manager")); }

void Desk::refuse_all(Step& step, const Error& why, const char* advice) {
  for (const auto& [id, waiting] : std::exchange(waiting_, {})) give_up(step, waiting, why, advice);
  command_bytes_ = 0;
  next_deadline_ = kNever;
}

void Desk::succeed(Step& step, const Waiting& waiting) {
  if (const auto* command = std::get_if<CommandFor>(&waiting.what)) {
    ES_ASSERT(waiting.answer.has_value());
    step.out.add(AnswerCommand{command->client_request, *waiting.answer});
  } else if (const auto* read = std::get_if<ReadFor>(&waiting.what)) {
    step.out.add(AnswerRead{read->client_request, {}});
  }
}

}  // namespace es::node
