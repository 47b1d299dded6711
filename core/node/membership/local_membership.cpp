#include "core/node/membership/local_membership.h"

#include <algorithm>
#include <utility>

#include "core/model/ipv4.h"
#include "core/model/removed_nodes.h"
#include "core/node/manager/replica.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

constexpr const char* kFencedMessage =
    "another board uses this node's identity (a copied SD card?): this one is fenced from the "
    "cluster. If it is the original, switch the other off, and run `edgeswarm node unfence` on it. "
    "If it is the copy, run `edgeswarm leave --force` on it, and join it under another host name";

// A clone can be a few starts ahead, but never this many.
constexpr uint64_t kMaxStartsMissed = 1'000'000;

// The seed is new at each start, so the incarnation is, too. 0 means "none".
uint64_t draw_incarnation(uint64_t seed) { return std::max<uint64_t>(Prng(~seed).next(), 1); }

bool same_nodes(const std::vector<wire::ManagerAddress>& a,
                const std::vector<wire::ManagerAddress>& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](const auto& one, const auto& other) {
    return one.node == other.node && one.raft_id == other.raft_id;
  });
}

}  // namespace

LocalMembership::LocalMembership(wire::Membership record, const Starts& earlier, uint64_t seed,
                                 WriteQueue& writes)
    : writes_(writes),
      record_(std::move(record)),
      incarnation_(earlier.first_incarnation != 0 ? earlier.first_incarnation
                                                  : draw_incarnation(seed)),
      start_count_(earlier.count + 1) {}

wire::Membership LocalMembership::update(Step& step, const wire::SessionInfo& info,
                                         std::vector<wire::ManagerAddress> managers) {
  wire::Membership before = record_;
  record_.time_floor = std::max(record_.time_floor, info.time_floor);
  if (!managers.empty()) set_managers(std::move(managers));
  if (info.removed_nodes.size() <= kMaxRemovedNodes) {  // no leader sends more
    record_.removed_nodes = info.removed_nodes;
    std::erase(record_.removed_nodes, record_.node);  // only a Removed message says that
  }
  record_.floating_address = info.floating_address;
  record_.feature_level = info.feature_level;
  if (record_.gossip_keys != info.gossip_keys) {
    record_.gossip_keys = info.gossip_keys;
    step.out.add(UseGossipKeys{info.gossip_keys});
  }
  // New addresses can wait (see kMembershipSaveInterval), but not a change of the trusted nodes. If
  // a manager restarts without a new manager in its list, it refuses that manager's vote, which it
  // may need for a majority.
  if (record_.gossip_keys != before.gossip_keys || !same_nodes(record_.managers, before.managers) ||
      record_.removed_nodes != before.removed_nodes ||
      record_.former_managers != before.former_managers ||
      record_.floating_address != before.floating_address ||
      record_.feature_level != before.feature_level)
    save(step.now);
  return before;
}

void LocalMembership::set_managers(std::vector<wire::ManagerAddress> managers) {
  const auto is_listed = [&](NodeId node) {
    return std::ranges::any_of(managers, [&](const auto& one) { return one.node == node; });
  };
  for (const wire::ManagerAddress& before : record_.managers) {
    if (!is_listed(before.node) && before.node != record_.node)
      add_removed(record_.former_managers, before.node);
  }
  std::erase_if(record_.former_managers, is_listed);
  dirty_ = dirty_ || managers != record_.managers;
  record_.managers = std::move(managers);
}

void LocalMembership::set_restored(Instant now, WallTime restored_at,
                                   std::vector<wire::ManagerAddress> managers) {
  record_.restored_at = restored_at;
  set_managers(std::move(managers));
  // The record of a manager is written by set_role(), together with the end of its log.
  if (record_.role == NodeRole::kWorker) save(now);
}

bool LocalMembership::set_address(NodeId node, const SocketAddress& address) {
  const std::string& ip = record_.address.ip;
  const bool is_on_lan = parse_ipv4(ip) && !ip.starts_with("127.");
  if (node == record_.node && address.ip != ip && is_on_lan && record_.initial_ip.empty())
    record_.initial_ip = ip;
  bool changed = node == record_.node && std::exchange(record_.address, address) != address;
  for (wire::ManagerAddress& manager : record_.managers) {
    if (manager.node == node && std::exchange(manager.address, address) != address) changed = true;
  }
  dirty_ = dirty_ || changed;
  return changed;
}

// Deletes the log in the same transaction that changes the role. A power failure between the two
// could leave a manager with its old Raft ID but without its vote. It could then vote twice in a
// term.
void LocalMembership::set_role(NodeRole role, uint64_t raft_id) {
  record_.role = role;
  record_.raft_id = raft_id;
  record_.lost_raft_id = 0;
  writes_.forget_raft();
  ports::Batch batch;
  batch.reset_log = true;
  batch.records[kLostRecord] = std::nullopt;
  batch.records[kMembershipRecord] = wire::encode(record_);
  writes_.add(std::move(batch));
}

bool LocalMembership::raise_start_count(uint64_t starts) {
  if (starts < start_count_ || starts - start_count_ >= kMaxStartsMissed) return false;
  start_count_ = starts + 1;
  save_starts();
  return true;
}

void LocalMembership::fence(Step& step) {
  fence_reason_ = kFencedMessage;
  step.log("fencing").error(kFencedMessage);
  if (!std::exchange(record_.is_fenced, true)) save(step.now);
}

void LocalMembership::set_lost_raft_id(Instant now, uint64_t raft_id) {
  record_.lost_raft_id = raft_id;
  ports::Batch batch;
  batch.reset_log = true;
  batch.records[kLostRecord] = std::nullopt;
  writes_.add(std::move(batch));
  save(now);
}

// Gossip remembers removed nodes only in memory. A worker has no tables, so it uses the leader's
// list. A removed node may be a member again if the managers were restored from older copies of
// their disks.
void LocalMembership::forget_removed(gossip::Gossip& gossip, const state::Tables* tables) const {
  if (tables != nullptr) {
    for (const auto& [id, node] : tables->rows<es::Node>()) gossip.remember(id);
  }
  const auto cluster = tables != nullptr ? tables->cluster() : nullptr;
  for (const NodeId node : cluster ? cluster->removed_nodes : record_.removed_nodes) {
    if (node != record_.node) gossip.forget(node);
  }
}

void LocalMembership::advance(Instant now) {
  if (!std::exchange(start_saved_, true)) save_starts();
  if (now >= next_deadline()) save(now);
}

void LocalMembership::save(Instant now) {
  dirty_ = false;
  next_save_ = now + kMembershipSaveInterval;
  ports::Batch batch;
  batch.records[kMembershipRecord] = wire::encode(record_);
  writes_.add(std::move(batch));
}

void LocalMembership::save_starts() {
  ports::Batch batch;
  batch.records[kStartsRecord] = wire::encode(Starts{start_count_, 0});
  writes_.add(std::move(batch));
}

}  // namespace es::node
