#pragma once
// MirrorHold: after a power cut, keeps the mirrors of this node's volumes as they are, until the tasks of
// these volumes have run for a while (docs/internals/design/volumes.md#mirrors). The cut may have
// torn the files of a program that does not sync, and the mirror is then the only copy that the
// program can open.

#include <map>
#include <string>
#include <vector>

#include "core/agent/agent.h"
#include "core/node/step.h"
#include "core/node/storage/write_queue.h"
#include "core/wire/ownership.h"

namespace es::node {

constexpr Duration kMirrorHoldTime = seconds(30);
// After this time, the mirror is set aside, so that the volume can get a new one.
constexpr Duration kMirrorHoldTimeout = minutes(15);

class MirrorHold {
 public:
  // The referenced objects must outlive this one.
  MirrorHold(WriteQueue& writes, agent::Agent& agent) : writes_(writes), agent_(agent) {}

  // Call this once, after the agent was restored. `mirrors` are those of this node's volumes.
  void start(Instant now, const ports::Loaded& loaded,
             const std::vector<wire::KnownMirror>& mirrors);
  // Call this before the agent acts.
  void advance(Step& step);
  Instant next_deadline() const { return deadline_; }

 private:
  struct Hold {
    std::vector<VolumeMirrorId> mirrors;
    Instant running_since = kNever;
    bool has_failed = false;
  };

  // Returns false if the hold has ended.
  bool follow_tasks(Instant now, const std::string& volume, Hold& hold);
  void save();

  WriteQueue& writes_;
  agent::Agent& agent_;
  std::map<std::string, Hold> holds_;  // by volume
  std::string saved_;                  // the record on the disk
  Instant timeout_at_;
  Instant deadline_ = kNever;
};

}  // namespace es::node
