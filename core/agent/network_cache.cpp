#include "core/agent/network_cache.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/wire/codec.h"

namespace es::agent {

namespace {

uint64_t hash_of(std::string_view record) {
  Hash64 hash;
  hash.add(record);
  return hash.value();
}

}  // namespace

void NetworkCache::restore(std::vector<NetworkRecord> records) {
  for (NetworkRecord& record : records) {
    known_.emplace_back(wire::id_of(record.state), hash_of(wire::encode(record)));
    restored_.push_back(std::move(record.state));
  }
  std::ranges::sort(known_);
}

// Returns the position of `id` in known_, or where it would be inserted.
std::vector<std::pair<wire::NetworkStateId, uint64_t>>::iterator NetworkCache::position_of(
    wire::NetworkStateId id) {
  return std::ranges::lower_bound(known_, id, {},
                                  &std::pair<wire::NetworkStateId, uint64_t>::first);
}

std::optional<UpdateNetwork> NetworkCache::take_restored() {
  if (restored_.empty()) return std::nullopt;
  return UpdateNetwork{std::exchange(restored_, {}), {}, wire::NetworkStateScope::kRestored};
}

std::optional<UpdateNetwork> NetworkCache::apply(const wire::Assignments& assignments) {
  UpdateNetwork update{assignments.network_state, assignments.removed_network_state};
  if (assignments.complete) {
    for (const wire::NetworkStateId id : update.removed) partial_set_.erase(id);
    for (wire::NetworkState& item : update.put) {
      const wire::NetworkStateId id = wire::id_of(item);
      partial_set_.insert_or_assign(id, std::move(item));
    }
    if (assignments.more) return std::nullopt;
    update = take_complete_set();
  } else if (update.put.empty() && update.removed.empty()) {
    return std::nullopt;
  }
  track_changes(update);
  return update;
}

// Returned even if it is empty: an earlier daemon may have left something.
UpdateNetwork NetworkCache::take_complete_set() {
  restored_.clear();
  UpdateNetwork update{{}, {}, wire::NetworkStateScope::kComplete};
  for (const auto& [id, hash] : known_) {
    if (!partial_set_.contains(id)) update.removed.push_back(id);
  }
  for (auto& [id, item] : std::exchange(partial_set_, {})) update.put.push_back(std::move(item));
  return update;
}

void NetworkCache::track_changes(const UpdateNetwork& update) {
  for (const wire::NetworkStateId id : update.removed) {
    const auto known = position_of(id);
    if (known == known_.end() || known->first != id) continue;
    known_.erase(known);
    unsaved_.emplace_back(id, 0);
  }
  for (const wire::NetworkState& item : update.put) {
    const std::string record = wire::encode(NetworkRecord{item});
    const wire::NetworkStateId id = wire::id_of(item);
    const std::pair current(id, hash_of(record));
    // Doubling would leave up to half of it unused.
    if (known_.size() == known_.capacity()) known_.reserve(known_.size() * 9 / 8 + 16);
    const auto known = position_of(id);
    if (known != known_.end() && *known == current) continue;
    if (known != known_.end() && known->first == id)
      *known = current;
    else
      known_.insert(known, current);
    unsaved_.emplace_back(id, record.size());
    unsaved_records_ += record;
  }
}

std::optional<UpdateNetwork> NetworkCache::forget_all() {
  if (known_.empty()) return std::nullopt;
  UpdateNetwork update;
  for (const auto& [id, hash] : known_) update.removed.push_back(id);
  track_changes(update);
  restored_.clear();
  partial_set_.clear();
  return update;
}

Instant NetworkCache::save_if_due(Instant now, std::vector<Effect>& effects) {
  if (unsaved_.empty()) return kNever;
  if (save_at_ == kNever) save_at_ = now + kNetworkSaveDelay;
  if (now < save_at_ && unsaved_records_.size() < kMaxUnsavedNetworkBytes) return save_at_;
  save_all(effects);
  return kNever;
}

void NetworkCache::save_all(std::vector<Effect>& effects) {
  save_at_ = kNever;
  const std::string records = std::exchange(unsaved_records_, {});
  std::map<wire::NetworkStateId, std::string_view> latest;
  size_t at = 0;
  for (const auto& [id, size] : std::exchange(unsaved_, {})) {
    latest[id] = std::string_view(records).substr(at, size);
    at += size;
  }
  for (const auto& [id, record] : latest)
    effects.push_back(
        SaveNetworkState{id, record.empty() ? std::nullopt : std::optional<std::string>(record)});
}

}  // namespace es::agent
