#pragma once
// AssignmentReceiver: checks the order of the assignments in a session, and collects the complete
// set with which each session begins. A set replaces the present tasks only when all of it has
// arrived. Before that, it is unknown which tasks it lacks, and those still have their reservations.

#include <cstdint>
#include <set>
#include <vector>

#include "core/agent/spec_pool.h"
#include "core/wire/session.h"

namespace es::agent {

// Limit for the memory of a complete set that is still arriving. Above it, the tasks that have
// arrived are accepted before the others. It is far above the dispatcher's window, so that ordinary
// sets apply at once.
constexpr size_t kMaxPartialSetBytes = 16u << 20;
// A complete set with more tasks is malformed. Must exceed state::kMaxRows (core/state/bounds.h).
constexpr size_t kMaxTasksInSet = 100'000;

class AssignmentReceiver {
 public:
  // Begins a session, or ends it if `session` is 0. Drops a set that has not arrived completely.
  void reset(uint64_t session);
  uint64_t session() const { return session_; }    // 0: none is open
  uint64_t sequence() const { return sequence_; }  // of the last message; 0: none has arrived
  // Returns true if a session is open, but its leader has not sent all tasks of this node yet.
  bool awaits_complete_set() const { return session_ != 0 && !has_complete_set_; }

  // Counts the message, and takes its removed tasks out of the set. Returns false if an earlier
  // message is missing. Pre: the message is of this session.
  [[nodiscard]] bool receive(const wire::Assignments& assignments);
  // Adds the tasks of one message to the complete set. If a task arrives twice, the later version
  // counts. Returns false if the set exceeds kMaxTasksInSet.
  [[nodiscard]] bool collect(const wire::Assignments& part, SpecPool& specs);
  // Returns true if the collected tasks must be taken now, to keep to kMaxPartialSetBytes.
  bool is_full() const { return bytes_ > kMaxPartialSetBytes; }
  // Returns the collected tasks that were not taken before, in the order of their arrival.
  std::vector<Task> take_tasks();
  // Ends the complete set, and returns the IDs of all its tasks.
  std::set<TaskId> complete_set();

 private:
  uint64_t session_ = 0;
  uint64_t sequence_ = 0;
  bool has_complete_set_ = false;
  std::set<TaskId> ids_;
  std::vector<Task> tasks_;
  size_t bytes_ = 0;  // an upper bound for the size of `tasks_`
};

}  // namespace es::agent
