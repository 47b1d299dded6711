#include "core/agent/fact_book.h"

#include <algorithm>
#include <utility>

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

void FactBook::restore(std::vector<FactRecord> records) {
  for (FactRecord& record : records) {
    known_.emplace_back(wire::id_of(record.fact), hash_of(wire::encode(record)));
    of_earlier_run_.push_back(std::move(record.fact));
  }
  std::ranges::sort(known_);
}

// Where it is in the list, or would be.
std::vector<std::pair<wire::FactId, uint64_t>>::iterator FactBook::place_of(wire::FactId id) {
  return std::ranges::lower_bound(known_, id, {}, &std::pair<wire::FactId, uint64_t>::first);
}

std::optional<UpdateNetwork> FactBook::recall() {
  if (of_earlier_run_.empty()) return std::nullopt;
  return UpdateNetwork{std::exchange(of_earlier_run_, {}), {}, wire::FactScope::kRecalled};
}

std::optional<UpdateNetwork> FactBook::learn(const wire::Assignments& assignments) {
  UpdateNetwork update{assignments.facts, assignments.removed_facts};
  if (assignments.complete) {
    for (const wire::FactId id : update.removed) partial_set_.erase(id);
    for (wire::NetworkFact& fact : update.facts) {
      const wire::FactId id = wire::id_of(fact);
      partial_set_.insert_or_assign(id, std::move(fact));
    }
    if (assignments.more) return std::nullopt;
    update = take_set();
  } else if (update.facts.empty() && update.removed.empty()) {
    return std::nullopt;
  }
  note(update);
  return update;
}

// Returned even if it is empty: an earlier daemon may have left something.
UpdateNetwork FactBook::take_set() {
  of_earlier_run_.clear();
  UpdateNetwork update{{}, {}, wire::FactScope::kComplete};
  for (const auto& [id, hash] : known_) {
    if (!partial_set_.contains(id)) update.removed.push_back(id);
  }
  for (auto& [id, fact] : std::exchange(partial_set_, {})) update.facts.push_back(std::move(fact));
  return update;
}

void FactBook::note(const UpdateNetwork& update) {
  for (const wire::FactId id : update.removed) {
    const auto known = place_of(id);
    if (known == known_.end() || known->first != id) continue;
    known_.erase(known);
    unsaved_.emplace_back(id, 0);
  }
  for (const wire::NetworkFact& fact : update.facts) {
    const std::string record = wire::encode(FactRecord{fact});
    const wire::FactId id = wire::id_of(fact);
    const std::pair now(id, hash_of(record));
    // Doubling would leave up to half of it unused.
    if (known_.size() == known_.capacity()) known_.reserve(known_.size() * 9 / 8 + 16);
    const auto known = place_of(id);
    if (known != known_.end() && *known == now) continue;
    if (known != known_.end() && known->first == id)
      *known = now;
    else
      known_.insert(known, now);
    unsaved_.emplace_back(id, record.size());
    unsaved_records_ += record;
  }
}

std::optional<UpdateNetwork> FactBook::forget_all() {
  if (known_.empty()) return std::nullopt;
  UpdateNetwork update;
  for (const auto& [id, hash] : known_) update.removed.push_back(id);
  note(update);
  of_earlier_run_.clear();
  partial_set_.clear();
  return update;
}

Instant FactBook::save(Instant now, std::vector<Effect>& effects) {
  if (unsaved_.empty()) return kNever;
  if (save_at_ == kNever) save_at_ = now + kFactSaveDelay;
  if (now < save_at_ && unsaved_records_.size() < kMaxUnsavedFactBytes) return save_at_;
  save_all(effects);
  return kNever;
}

void FactBook::save_all(std::vector<Effect>& effects) {
  save_at_ = kNever;
  const std::string records = std::exchange(unsaved_records_, {});
  std::map<wire::FactId, std::string_view> latest;
  size_t at = 0;
  for (const auto& [id, size] : std::exchange(unsaved_, {})) {
    latest[id] = std::string_view(records).substr(at, size);
    at += size;
  }
  for (const auto& [id, record] : latest)
    effects.push_back(
        SaveFact{id, record.empty() ? std::nullopt : std::optional<std::string>(record)});
}

}  // namespace es::agent
