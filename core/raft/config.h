#pragma once
// Membership changes, one server at a time (thesis §4.1). Two successive configurations always have
// overlapping majorities, so no joint phase is needed.

#include <deque>
#include <string_view>

#include "core/base/result.h"
#include "core/raft/types.h"

namespace es::raft {

// Voters and learners together. Far above any useful number of managers; it limits the size of a
// configuration that is read from a message or from disk.
constexpr size_t kMaxMembers = 64;

bool is_voter(const Configuration& config, PeerId peer);
bool is_learner(const Configuration& config, PeerId peer);
inline bool is_member(const Configuration& config, PeerId peer) {
  return is_voter(config, peer) || is_learner(config, peer);
}

// Returns false for unsorted or duplicate members, a member in both lists, peer 0, or too many
// members.
bool is_valid(const Configuration& config);

enum class ChangeKind : uint8_t {
  kAddLearner,  // a new member receives the log
  kAddVoter,    // a new member or a learner becomes a voter
  kPromote,     // a learner becomes a voter
  kDemote,      // a voter becomes a learner
  kRemove,      // a voter or a learner leaves
};

struct MemberChange {
  ChangeKind kind = ChangeKind::kAddLearner;
  PeerId peer = kNoPeer;
};

// Returns the configuration after the change. Errors: kInvalid for peer 0, kPrecondition if the
// peer's current role does not allow the change or if it is the last voter, kLimit for too many
// members.
Result<Configuration> apply_change(const Configuration& config, const MemberChange& change);

// Decodes the data of a kConfig entry. Errors: kCorrupt if it is not a valid configuration with at
// least one voter.
Result<Configuration> decode_configuration(std::string_view data);

// The configurations in a log, each with the index of its entry. The newest is active as soon as
// its entry is appended, committed or not (thesis §4.1), so truncation must undo it.
class ConfigHistory {
 public:
  explicit ConfigHistory(const SnapshotMeta& base) : history_{{base.index, base.config}} {}

  const Configuration& active() const { return history_.back().config; }
  Index active_since() const { return history_.back().index; }
  // The configuration before the active one. Null if it was compacted away.
  const Configuration* previous() const {
    return history_.size() > 1 ? &history_[history_.size() - 2].config : nullptr;
  }
  // The configuration that was active at `index`. Pre: index is not below the base.
  const Configuration& at(Index index) const;
  // Pre: index > active_since().
  void append(Index index, Configuration config);
  // Drops the configurations of entry `from` and later entries.
  void truncate(Index from);
  // Drops configurations that were replaced at or before `index`.
  void compact(Index index);

 private:
  struct Since {
    Index index;
    Configuration config;
  };
  std::deque<Since> history_;
};

}  // namespace es::raft
