#pragma once
// Mirrors: copies volumes to other nodes, and keeps the copies of theirs
// (docs/internals/design/volumes.md#mirrors). It decides nothing. All functions return at once;
// results reach the listener later, on the loop's thread.
//
// A pass brings the mirrors of a group up to date. It sends rounds of changes while tasks write, then a last
// round while none can, and commits. Until the commit, the mirror is what it was before.

#include <map>
#include <string>
#include <vector>

#include <utility>
#include "core/base/result.h"
#include "core/model/set_aside.h"
#include "core/model/volume_mirror.h"

namespace es::ports {

// That a node sends at once: one for a move, and the others for mirrors.
constexpr size_t kMaxPasses = 3;

struct MirrorPass {
  VolumeMirrorId mirror;
  NodeId to;
  std::string volume;
  // The pass fails unless the volume has this time of creation, at its start and at its commit.
  WallTime created_at;
  // The longest time for which the volume's tasks are frozen. Not used by a move.
  Duration freeze_timeout = {};
  // Set for a move: nothing is frozen, and the last round waits for Mirrors::finish_pass(). After
  // the commit, the volume gets this as VolumeSummary::handed_over, durably; then the pass ends.
  VolumeMoveId move = {};
  // How long a pass may spend on a comparison of all data, which goes on in the next one; 0: none.
  Duration comparison_time = {};
  uint64_t comparison = 0;  // a new number starts one; otherwise, one starts each week
  uint64_t request = 0;     // a new number means that an export needs the owner's hashes
  // The other volumes of its group or its move, to the same node. All mirrors get the data of one instant, or
  // none does. The listener hears of the end only for `mirror`.
  std::vector<MirrorPass> companions = {};

  bool operator==(const MirrorPass&) const = default;
};

// Returns the pass, followed by its companions.
inline std::vector<MirrorPass> members_of(MirrorPass pass) {
  std::vector<MirrorPass> members = std::exchange(pass.companions, {});
  members.insert(members.begin(), std::move(pass));
  return members;
}

// A change on this node's disk. Each is atomic and durable, ends a pass to its mirror first, and
// does nothing if it was made before. Failures are logged; the caller asks again.
struct MirrorChange {
  enum class Kind : uint8_t {
    kPromote,   // the complete mirror becomes the volume `name`, which must not exist
    kDemote,    // the volume `name` becomes the complete mirror; mirrors_changed() comes first
    kSetAside,  // the complete mirror becomes the volume `name`, as a former mirror
    kRemove,    // the mirror is deleted
    kTakeBack,  // the volume `name` loses VolumeSummary::handed_over
    kReplace,   // volumes get the data of their `replacements`; see replaced_volume_name()
    kDiscard,   // the volume `name` is deleted
    // The volume `name` is read. If it has `digest`, it gets the verification_mark() of `mirror`.
    // Otherwise, pass_found() reports a difference for `mirror`.
    kVerify,
    kRecord,  // the record of the volume `name` is completed_by() `record`
  };
  Kind kind;
  VolumeMirrorId mirror = {};
  std::string name = {};
  WallTime created_at =
      {};  // for kPromote: of the new volume; for kVerify and kRecord: of the volume
  Labels replacements = {};                 // for kReplace, by the name of the volume
  std::optional<VolumeDamage> damage = {};  // for kSetAside
  std::string digest = {};                  // for kVerify; see MirrorSummary
  CopyRecord record = {};                   // for kRecord

  bool operator==(const MirrorChange&) const = default;
};

class Mirrors {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // All mirrors on this node, by ID: soon after watch(), after each change, and after each pass.
    virtual void mirrors_changed(std::vector<MirrorSummary> mirrors) = 0;
    // The pass of a move has little left to send, and waits for finish_pass().
    virtual void pass_caught_up(VolumeMirrorId mirror) = 0;
    // Before pass_ended(), if the pass has succeeded.
    virtual void pass_found(VolumeMirrorId /*mirror*/, PassFindings /*findings*/) {}
    // Once for each start_pass(). An error says what a user can do about it.
    virtual void pass_ended(VolumeMirrorId mirror, Status status) = 0;
  };

  virtual ~Mirrors() = default;

  virtual void watch(Listener* listener) = 0;  // null: ends the calls

  // Pre: no other pass to this mirror runs, and fewer than kMaxPasses.
  virtual void start_pass(const MirrorPass& pass) = 0;
  // Pre: no container has the volume open, and none opens it before the pass has ended.
  virtual void finish_pass(VolumeMirrorId mirror) = 0;
  // Ends the pass soon. It may still succeed.
  virtual void cancel_pass(VolumeMirrorId mirror) = 0;

  // From now on, only these nodes can make passes to these mirrors; the first pass creates one.
  // Other passes that run are ended.
  virtual void accept_passes(const std::map<VolumeMirrorId, NodeId>& sources) = 0;
  virtual void change(const MirrorChange& change) = 0;
};

}  // namespace es::ports
