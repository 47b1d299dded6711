#pragma once
// Batch: divides a draft of the leader into parts. Each part is a change that is applied completely
// or not at all. Everything that a command writes itself is in one part (see Draft::take_actions).
// The tasks that result from it may be in later parts; if those fail, the control loop creates the
// tasks again. So the result of each request depends only on the parts that contain its objects
// (docs/internals/design/consensus.md#batches).

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "core/state/change.h"

namespace es::node {

class Batch {
 public:
  explicit Batch(std::vector<state::Action> actions);

  // Returns true if there is nothing to write to the log. Results that depend only on the tables
  // are valid after confirm(), which says that these tables are the newest.
  bool is_empty() const { return parts_.empty(); }
  void confirm() { confirmed_ = progressed_ = true; }

  // Returns the next part to propose, or null if all are proposed. The proposer sets its id and
  // time. It keeps its actions until proposed().
  state::Change* next();
  void proposed();
  // Drops the next part because it can never fit into the log. That is a bug elsewhere, which must
  // not block other requests. Returns false while an earlier part is open.
  bool drop_next(const Error& error);

  // A change was applied, or the tables refused it. Returns false if it does not belong to this
  // batch.
  bool applied(uint64_t sequence, const std::optional<Error>& refused);

  // Returns true if every part was applied, refused or dropped. An empty batch must be confirmed.
  bool is_finished() const { return ended_ == parts_.size() && (!is_empty() || confirmed_); }

  // Returns the result of work that wrote these objects: nothing while one of their parts is open,
  // otherwise the first error of these parts. Work that wrote nothing depends on all parts, because
  // it saw the whole draft.
  std::optional<Status> outcome(const std::vector<state::ObjectId>& objects) const;
  // Returns true if the batch has made progress since the last call; otherwise no outcome has
  // changed.
  bool take_progress() { return std::exchange(progressed_, false); }

 private:
  struct Part {
    state::Change change;  // without its actions once it is proposed
    std::optional<Error> refused;
  };

  std::vector<Part> parts_;
  // Number of parts that were proposed or dropped, and of parts that have ended. Both happen in
  // order.
  size_t proposed_ = 0;
  size_t ended_ = 0;
  std::map<state::ObjectId, size_t> part_of_;  // all objects except tasks
  bool confirmed_ = false;
  bool progressed_ = false;
};

}  // namespace es::node
