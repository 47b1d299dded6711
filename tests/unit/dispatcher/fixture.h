#pragma once
// Tables, and a dispatcher that sees every change to them.

#include <doctest.h>

#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "core/base/prng.h"
#include "core/dispatcher/dispatcher.h"
#include "core/state/change.h"
#include "core/wire/codec.h"

namespace es::dispatcher {

struct Fixture {
  state::Tables tables;
  Dispatcher dispatcher{3};
  Prng prng{1};
  uint64_t index = 0;
  Instant now{0};
  NodeId board = NodeId::draw(prng);

  void apply(std::vector<state::Action> actions) {
    const state::Applied applied = tables.apply(++index, {{}, WallTime{5}, std::move(actions)});
    REQUIRE_FALSE(applied.refused);
    for (const state::Event& event : applied.events) dispatcher.on_event(event);
  }
  Task assigned_task(NodeId node) {
    Task task;
    task.id = TaskId::draw(prng);
    task.slot = 1;
    task.node_id = node;
    task.desired_state = TaskState::kRunning;
    task.status.state = TaskState::kAssigned;
    return task;
  }
  // Opens a session for the board. The agent has acknowledged it.
  uint64_t open() {
    const uint64_t session = dispatcher.open(board);
    dispatcher.acknowledged(now, board, 0);
    return session;
  }
  // The messages that the node gets now.
  std::vector<wire::Assignments> sent() {
    std::vector<wire::Assignments> all;
    for (Outgoing& out : dispatcher.flush(now, tables)) {
      CHECK(out.to == board);
      all.push_back(std::move(out.assignments));
    }
    return all;
  }
  wire::SessionState state() const { return dispatcher.state(now, board, {}); }
};

}  // namespace es::dispatcher
