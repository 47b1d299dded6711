#pragma once
// Runs one Raft node without others.

#include "core/raft/raft.h"

namespace es::raft {

inline Options options_of(PeerId id) {
  Options options;
  options.id = id;
  options.seed = id;
  return options;
}

inline Restored initial_state(std::vector<PeerId> voters) {
  Restored restored;
  restored.snapshot.meta.config.voters = std::move(voters);
  return restored;
}

// Takes all output, and completes each write at once.
inline Output drain_output(Raft& raft) {
  Output all;
  while (raft.has_output()) {
    Output one = raft.take_output();
    all.messages.insert(all.messages.end(), one.messages.begin(), one.messages.end());
    all.committed.insert(all.committed.end(), one.committed.begin(), one.committed.end());
    all.reads.insert(all.reads.end(), one.reads.begin(), one.reads.end());
    all.lost.insert(all.lost.end(), one.lost.begin(), one.lost.end());
    all.healed = all.healed || one.healed;
    if (one.soft_state) all.soft_state = one.soft_state;
    if (one.persist) raft.persisted(one.persist->id);
  }
  return all;
}

}  // namespace es::raft
