#include "services/daemon/distribution/part_cache.h"

#include <algorithm>

namespace es::daemon::distribution {

// The constant exceeds a key, and limits the entries to 640: few enough for a linear search.
size_t PartCache::Entry::cost_bytes() const { return part->bytes.size() + (8 << 10); }

const Part* PartCache::read(const PartKey& key, size_t read_until, Instant now) {
  const auto entry = std::ranges::find(entries_, key, &Entry::key);
  if (entry == entries_.end()) return nullptr;
  entries_.splice(entries_.begin(), entries_, entry);
  entry->pinned_until = read_until < entry->part->bytes.size() ? now + kPinTime : now;
  return entry->part.get();
}

bool PartCache::make_room(size_t bytes, Instant now) {
  for (const Entry& entry : entries_) bytes += entry.cost_bytes();
  for (auto entry = entries_.end(); bytes > kMaxBytes && entry != entries_.begin();) {
    if ((--entry)->pinned_until > now) continue;
    bytes -= entry->cost_bytes();
    entry = entries_.erase(entry);
  }
  return bytes <= kMaxBytes;
}

void PartCache::insert(PartKey key, std::shared_ptr<const Part> part, Instant now) {
  if (std::ranges::find(entries_, key, &Entry::key) == entries_.end())
    entries_.push_front({std::move(key), std::move(part), now + kTtl, now});
}

void PartCache::erase(const std::string& digest) {
  for (auto entry = entries_.begin(); entry != entries_.end();)
    entry = entry->key.digest == digest ? entries_.erase(entry) : std::next(entry);
}

bool PartCache::expire(Instant now) {
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    const bool is_expired = now >= std::max(entry->expires_at, entry->pinned_until);
    entry = is_expired ? entries_.erase(entry) : std::next(entry);
  }
  return !entries_.empty();
}

}  // namespace es::daemon::distribution
