#include "core/node/leader/command_queue.h"

#include "tests/unit/node/leader/lone_replica.h"

namespace es::node::lone {

TEST_CASE("command queue: a batch takes a limited number of commands, and replies when it ends") {
  LoneReplica alone;
  const RoleManager roles(*alone.replica);
  CommandQueue queue(*alone.replica, alone.liveness.states(), roles);
  const orchestrator::RemoveService unknown{ServiceId{{8, 8}}};
  for (uint64_t i = 0; i <= kMaxCommandsPerBatch; ++i)
    alone.in_step([&](Step& step) { queue.push(step, kSelf, {i, unknown}); });
  alone.process(queue);
  CHECK(alone.take<CommandReply>().empty());
  alone.complete();
  auto replies = alone.take<CommandReply>();
  REQUIRE(replies.size() == kMaxCommandsPerBatch);
  CHECK(static_cast<Errc>(replies[0].error_code - 1) == Errc::kNotFound);

  // An error that comes from a refused draft may be wrong.
  alone.process(queue);
  CHECK_FALSE(queue.has_work());
  alone.complete(invalid("refused"));
  replies = alone.take<CommandReply>();
  REQUIRE(replies.size() == 1);
  CHECK(replies[0].request == kMaxCommandsPerBatch);
  CHECK(static_cast<Errc>(replies[0].error_code - 1) == Errc::kUnavailable);
}

}  // namespace es::node::lone
