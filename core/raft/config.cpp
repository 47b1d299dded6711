#include "core/raft/config.h"

#include <algorithm>
#include <string>

#include "core/wire/codec.h"

namespace es::raft {
namespace {

using Members = std::vector<PeerId>;

bool contains(const Members& members, PeerId peer) {
  return std::binary_search(members.begin(), members.end(), peer);
}

void insert(Members& members, PeerId peer) {
  members.insert(std::lower_bound(members.begin(), members.end(), peer), peer);
}

bool strictly_ascending(const Members& members) {
  return std::ranges::adjacent_find(members, std::greater_equal<>()) == members.end();
}

Error invalid_change(PeerId peer, const char* why) {
  return precondition("raft: peer " + std::to_string(peer) + " " + why);
}

// Checks whether the change is possible in this configuration.
Status check(const Configuration& config, const MemberChange& change) {
  const PeerId peer = change.peer;
  const bool voter = is_voter(config, peer);
  const bool learner = is_learner(config, peer);
  switch (change.kind) {
    case ChangeKind::kAddLearner:
      if (voter || learner) return invalid_change(peer, "is already a member");
      break;
    case ChangeKind::kAddVoter:
      if (voter) return invalid_change(peer, "is already a voter");
      break;
    case ChangeKind::kPromote:
      if (!learner) return invalid_change(peer, "is not a learner");
      break;
    case ChangeKind::kDemote:
      if (!voter) return invalid_change(peer, "is not a voter");
      break;
    case ChangeKind::kRemove:
      if (!voter && !learner) return invalid_change(peer, "is not a member");
      break;
  }
  const bool removes_voter =
      change.kind == ChangeKind::kDemote || change.kind == ChangeKind::kRemove;
  if (voter && removes_voter && config.voters.size() == 1)
    return invalid_change(peer, "is the last voter");
  return {};
}

}  // namespace

bool is_voter(const Configuration& config, PeerId peer) { return contains(config.voters, peer); }
bool is_learner(const Configuration& config, PeerId peer) {
  return contains(config.learners, peer);
}

bool is_valid(const Configuration& config) {
  if (config.voters.size() + config.learners.size() > kMaxMembers) return false;
  if (!strictly_ascending(config.voters) || !strictly_ascending(config.learners)) return false;
  if (is_member(config, kNoPeer)) return false;
  return std::none_of(config.learners.begin(), config.learners.end(),
                      [&](PeerId peer) { return is_voter(config, peer); });
}

Result<Configuration> apply_change(const Configuration& config, const MemberChange& change) {
  if (change.peer == kNoPeer) return invalid("raft: peer ID 0 is reserved");
  ES_CHECK(check(config, change));
  Configuration next = config;
  std::erase(next.voters, change.peer);
  std::erase(next.learners, change.peer);
  switch (change.kind) {
    case ChangeKind::kAddLearner:
    case ChangeKind::kDemote:
      insert(next.learners, change.peer);
      break;
    case ChangeKind::kAddVoter:
    case ChangeKind::kPromote:
      insert(next.voters, change.peer);
      break;
    case ChangeKind::kRemove:
      break;
  }
  if (next.voters.size() + next.learners.size() > kMaxMembers)
    return over_limit("raft: no more than " + std::to_string(kMaxMembers) + " members");
  return next;
}

Result<Configuration> decode_configuration(std::string_view data) {
  ES_TRY(Configuration config, wire::decode<Configuration>(data));
  if (!is_valid(config) || config.voters.empty()) {
    return corrupt("raft: an entry holds an invalid configuration");
  }
  return config;
}

const Configuration& ConfigHistory::at(Index index) const {
  for (auto since = history_.rbegin(); since != history_.rend(); ++since) {
    if (since->index <= index) return since->config;
  }
  ES_ASSERT(!"a configuration was asked for below the base of the log");
  return history_.front().config;
}

void ConfigHistory::append(Index index, Configuration config) {
  ES_ASSERT(index > active_since());
  history_.push_back({index, std::move(config)});
}

void ConfigHistory::truncate(Index from) {
  while (history_.size() > 1 && history_.back().index >= from) history_.pop_back();
}

void ConfigHistory::compact(Index index) {
  while (history_.size() > 1 && history_[1].index <= index) history_.pop_front();
}

}  // namespace es::raft
