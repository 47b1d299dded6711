#include "core/node/leader/command_queue.h"

#include <utility>

#include "core/orchestrator/commands/size.h"

namespace es::node {

namespace {

const Error kDependsOnRefused{
    Errc::kUnavailable, "An earlier change was rejected, so this one was not made. Try again."};

// The objects that the command itself writes. Removing a node also writes the cluster's list of
// removed nodes.
std::vector<state::ObjectId> objects_of(const orchestrator::Command& command,
                                        const std::string& result_id, const state::Draft& draft) {
  std::vector<state::ObjectId> objects;
  if (const auto id = state::ObjectId::parse(result_id)) objects.push_back(*id);
  if (std::holds_alternative<orchestrator::RemoveNode>(command))
    objects.push_back(object_id(draft.cluster()->id));
  return objects;
}

}  // namespace

void CommandQueue::push(Step& step, NodeId from, CommandRequest request) {
  const auto bytes = orchestrator::checked_size(request.command);
  if (!bytes.ok()) return step.send(from, {}, refusal_of(request.request, bytes.error()));
  if (commands_.size() == kMaxQueuedCommands || command_bytes_ + *bytes > kMaxQueuedCommandBytes) {
    return step.send(from, {}, refusal_of(request.request, leader_is_busy()));
  }
  command_bytes_ += *bytes;
  commands_.push_back({from, std::move(request), *bytes});
}

void CommandQueue::process(Step& step, state::Draft& draft, Completions& completions) {
  size_t bytes = 0;
  size_t state_bytes = replica_.state_bytes();
  // Always take the first command, then all others that fit, so that a small one does not wait for
  // all the large ones before it.
  size_t count = 0;
  for (auto next = commands_.begin(); next != commands_.end() && count < kMaxCommandsPerBatch;) {
    if (count > 0 && bytes + next->bytes > kMaxCommandBytesPerBatch) {
      ++next;
      continue;
    }
    ++count;
    bytes += next->bytes;
    command_bytes_ -= next->bytes;
    QueuedCommand command = std::move(*next);
    next = commands_.erase(next);
    completions.push_back(execute(step, draft, state_bytes, command));
  }
}

Completion CommandQueue::execute(Step& step, state::Draft& draft, size_t& state_bytes,
                                 const QueuedCommand& command) const {
  CommandReply reply;
  reply.request = command.request.request;
  std::optional<Error> error = roles_.quorum_error(step.now, draft, command.request.command);
  if (!error) {
    const orchestrator::CommandContext context{liveness_, step.wall, step.prng, state_bytes};
    auto outcome = orchestrator::execute(command.request.command, draft, context);
    if (outcome.ok())
      reply.result = std::move(outcome).value();
    else
      error = std::move(outcome).error();
  }
  std::vector<state::ObjectId> objects;
  if (error) {
    reply.error_code = static_cast<uint8_t>(error->code) + 1;
    reply.error_message = std::move(error->message);
    reply.error_reason = error->reason;
  } else {
    objects = objects_of(command.request.command, reply.result.id, draft);
  }
  return {std::move(objects),
          [this, to = command.from, reply](Step& later, const Status& written) mutable {
            if (written.ok())
              reply.applied_index = replica_.applied_index();
            else
              reply = refusal_of(reply.request,
                                 reply.error_code != 0 ? kDependsOnRefused : written.error());
            later.send(to, {}, std::move(reply));
          }};
}

}  // namespace es::node
