#include "core/node/manager/request_forwarder.h"

#include <algorithm>
#include <utility>

#include "core/orchestrator/commands/size.h"

namespace es::node {

namespace {

const Error kLeaderLost{Errc::kUnavailable,
                        "The cluster lost its leader before the request was answered"};
const Error kLeaderTimedOut{Errc::kUnavailable, "The leader did not answer in time"};
const Error kTooManyBytes{Errc::kLimit, "This manager is already handling requests of " +
                                            std::to_string(kMaxWaitingCommandBytes) +
                                            " bytes. Try again in a moment."};

}  // namespace

void RequestForwarder::command(Step& step, uint64_t client_request, orchestrator::Command command) {
  // Refuse a command that can never fit before it waits in a queue or for a leader.
  const auto bytes = orchestrator::checked_size(command);
  if (!bytes.ok()) return step.out.add(CompleteCommand{client_request, bytes.error()});
  if (command_bytes_ + *bytes > kMaxWaitingCommandBytes) {
    return step.out.add(CompleteCommand{client_request, kTooManyBytes});
  }
  command_bytes_ += *bytes;
  enqueue(step, PendingCommand{client_request, std::move(command), *bytes});
}

std::map<uint64_t, RequestForwarder::Waiting>::iterator RequestForwarder::remove(
    std::map<uint64_t, Waiting>::iterator waiting) {
  if (const auto* command = std::get_if<PendingCommand>(&waiting->second.what))
    command_bytes_ -= command->bytes;
  return waiting_.erase(waiting);
}

void RequestForwarder::read(Step& step, uint64_t client_request) {
  enqueue(step, PendingRead{client_request});
}

void RequestForwarder::join(Step& step, uint64_t connection, wire::JoinRequest request) {
  enqueue(step, PendingJoin{connection, std::move(request)});
}

void RequestForwarder::enqueue(Step& step,
                               std::variant<PendingCommand, PendingRead, PendingJoin> what) {
  Waiting waiting;
  waiting.what = std::move(what);
  waiting.leader_deadline = step.now + kLeaderWaitTimeout;
  waiting.deadline = step.now + kRequestTimeout;
  waiting.busy_deadline = step.now + kBusyRequestTimeout;
  if (waiting_.size() == kMaxWaitingRequests) {
    if (const auto* command = std::get_if<PendingCommand>(&waiting.what))
      command_bytes_ -= command->bytes;
    fail(step, waiting,
         {Errc::kLimit, "This manager is already handling " + std::to_string(kMaxWaitingRequests) +
                            " requests. Try again in a moment."});
    return;
  }
  waiting_.emplace(++last_request_, std::move(waiting));
}

void RequestForwarder::command_reply(Step& step, NodeId from, const CommandReply& reply) {
  const auto found = waiting_.find(reply.request);
  if (found == waiting_.end() || found->second.sent_to != from) return;
  has_work_ = true;
  if (reply.not_leader) {
    // Ask the next leader, while there is time
    found->second.rejected_by = std::exchange(found->second.sent_to, NodeId{});
    return;
  }
  if (reply.error_code != 0) {
    fail(step, found->second,
         {static_cast<Errc>(reply.error_code - 1), reply.error_message, reply.error_reason});
    remove(found);
    return;
  }
  found->second.result = reply.result;
  found->second.ready_at_index = reply.applied_index;
}

void RequestForwarder::command_unsent(Instant now, uint64_t request) {
  const auto found = waiting_.find(request);
  if (found != waiting_.end()) retry_later(found->second, now + kResendDelay);
}

void RequestForwarder::join_reply(Step& step, NodeId from, const wire::JoinReply& reply) {
  const auto found = waiting_.find(reply.request);
  if (found == waiting_.end() || found->second.sent_to != from) return;
  has_work_ = true;
  if (const auto* join = std::get_if<PendingJoin>(&found->second.what)) {
    wire::JoinReply forwarded = reply;
    forwarded.request = join->request.request;
    step.out.add(ReplyToJoiner{join->connection, {std::move(forwarded)}});
    remove(found);
  }
}

void RequestForwarder::retry_later(Waiting& waiting, Instant at) {
  waiting.sent_to = NodeId{};
  waiting.retry_at = at;
  has_work_ = true;
}

void RequestForwarder::read_results(Instant now, const std::vector<raft::ReadResult>& results) {
  for (const raft::ReadResult& result : results) {
    const auto found = waiting_.find(result.context);
    if (found == waiting_.end()) continue;
    has_work_ = true;
    if (result.confirmed) {
      found->second.ready_at_index = result.index;
    } else {
      retry_later(found->second, now + kReadRetryDelay);
    }
  }
}

// Returns the first request that advance() must look at, and records what it has seen.
std::map<uint64_t, RequestForwarder::Waiting>::iterator RequestForwarder::begin_scan(
    Instant now, const Replica& replica) {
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

void RequestForwarder::extend_deadline(Instant now, Waiting& waiting) const {
  if (now >= waiting.deadline && std::holds_alternative<PendingCommand>(waiting.what))
    waiting.deadline = std::max(waiting.deadline, earlier(busy_until_, waiting.busy_deadline));
}

void RequestForwarder::advance(Step& step, Replica& replica,
                               const std::optional<Error>& service_error) {
  for (auto entry = begin_scan(step.now, replica); entry != waiting_.end();) {
    Waiting& waiting = entry->second;
    if (waiting.ready_at_index && replica.applied_index() >= *waiting.ready_at_index) {
      succeed(step, waiting);
      entry = remove(entry);
      continue;
    }
    if (!waiting.ready_at_index) forward(step, replica, entry->first, waiting);
    extend_deadline(step.now, waiting);
    const bool leaderless =
        waiting.sent_to.empty() && step.now >= std::max(waiting.leader_deadline, waiting.retry_at);
    const bool is_read = std::holds_alternative<PendingRead>(waiting.what);
    const bool deposed = !is_read && !waiting.sent_to.empty() &&
                         replica.raft().term() != waiting.sent_term && !waiting.ready_at_index;
    if (leaderless || deposed || step.now >= waiting.deadline) {
      const bool was_sent = !is_read && !waiting.sent_to.empty();
      std::string advice = kCheckOutcomeAdvice;
      if (!replica.leader()) advice += std::string(" ") + kNoLeader;
      abandon(step, waiting,
              deposed         ? kLeaderLost
              : service_error ? *service_error
              : was_sent      ? kLeaderTimedOut
                              : Error{Errc::kUnavailable, kNoLeader, Reason::kNoLeader},
              advice.c_str());
      entry = remove(entry);
      continue;
    }
    const bool is_unsent = waiting.sent_to.empty();
    has_work_ = has_work_ || is_unsent;
    next_deadline_ =
        earlier(next_deadline_,
                is_unsent ? std::max(waiting.leader_deadline, waiting.retry_at) : waiting.deadline);
    ++entry;
  }
}

void RequestForwarder::forward(Step& step, Replica& replica, uint64_t id, Waiting& waiting) {
  if (!waiting.sent_to.empty() || step.now < waiting.retry_at) return;
  const auto leader = replica.leader();
  // A node that stopped leading in a term does not lead in it again. This node may take a second to
  // notice.
  if (!leader ||
      (leader->node == waiting.rejected_by && replica.raft().term() == waiting.sent_term))
    return;
  if (std::holds_alternative<PendingRead>(waiting.what)) {
    if (!replica.raft().read(id).ok()) return;
  } else if (const auto* command = std::get_if<PendingCommand>(&waiting.what)) {
    step.send(*leader, CommandRequest{id, command->command});
  } else {
    wire::JoinRequest request = std::get<PendingJoin>(waiting.what).request;
    request.request = id;
    step.send(*leader, std::move(request));
  }
  waiting.sent_to = leader->node;
  waiting.sent_term = replica.raft().term();
}

// A command that was sent may have been executed, or may still be.
void RequestForwarder::abandon(Step& step, const Waiting& waiting, Error reason,
                               const char* advice) {
  if (std::holds_alternative<PendingCommand>(waiting.what) && !waiting.sent_to.empty())
    reason.message += std::string(". ") + advice;
  fail(step, waiting, reason);
}

void RequestForwarder::fail(Step& step, const Waiting& waiting, const Error& error) {
  if (const auto* command = std::get_if<PendingCommand>(&waiting.what)) {
    step.out.add(CompleteCommand{command->client_request, error});
  } else if (const auto* read = std::get_if<PendingRead>(&waiting.what)) {
    step.out.add(CompleteRead{read->client_request, error});
  } else {
    const PendingJoin& join = std::get<PendingJoin>(waiting.what);
    step.out.add(ReplyToJoiner{join.connection, {ask_another(join.request, error.message)}});
  }
}

void RequestForwarder::refuse_all(Step& step, const Error& reason, const char* advice) {
  for (const auto& [id, waiting] : std::exchange(waiting_, {}))
    abandon(step, waiting, reason, advice);
  command_bytes_ = 0;
  next_deadline_ = kNever;
}

void RequestForwarder::succeed(Step& step, const Waiting& waiting) {
  if (const auto* command = std::get_if<PendingCommand>(&waiting.what)) {
    ES_ASSERT(waiting.result.has_value());
    step.out.add(CompleteCommand{command->client_request, *waiting.result});
  } else if (const auto* read = std::get_if<PendingRead>(&waiting.what)) {
    step.out.add(CompleteRead{read->client_request, {}});
  }
}

}  // namespace es::node
