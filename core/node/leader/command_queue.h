#pragma once
// CommandQueue: the commands of clients that wait for the next batch.

#include <deque>

#include "core/node/leader/completion.h"
#include "core/node/leader/role_manager.h"
#include "core/state/liveness.h"

namespace es::node {

// Limits for the memory of queued commands, equal to those of one RequestForwarder. Further
// commands fail with leader_is_busy().
constexpr size_t kMaxQueuedCommands = 1'024;
constexpr size_t kMaxQueuedCommandBytes = 32u << 20;
inline Error leader_is_busy() {
  return {Errc::kLimit, "The leader is handling too many requests. Try again in a moment."};
}
// Limits for the commands of one batch, which bound the time of one step. The others go into the
// next one.
constexpr size_t kMaxCommandsPerBatch = 64;
constexpr size_t kMaxCommandBytesPerBatch = state::kMaxChangeBytes;

class CommandQueue {
 public:
  // All three outlive the queue.
  CommandQueue(const Replica& replica, const state::Liveness& liveness, const RoleManager& roles)
      : replica_(replica), liveness_(liveness), roles_(roles) {}

  // Queues the command. Refuses it at once if it is too large (kInvalid) or the queue is full.
  void push(Step& step, NodeId from, CommandRequest request);
  bool has_work() const { return !commands_.empty(); }
  // Executes as many commands as one batch allows. Their completions send the replies.
  void process(Step& step, state::Draft& draft, Completions& completions);

 private:
  struct QueuedCommand {
    NodeId from;
    CommandRequest request;
    size_t bytes;
  };

  Completion execute(Step& step, state::Draft& draft, size_t& state_bytes,
                     const QueuedCommand& command) const;

  const Replica& replica_;
  const state::Liveness& liveness_;
  const RoleManager& roles_;
  std::deque<QueuedCommand> commands_;
  size_t command_bytes_ = 0;
};

}  // namespace es::node
