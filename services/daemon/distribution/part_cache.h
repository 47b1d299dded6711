#pragma once
// PartCache: the parts of blobs (wire::BlobPart) that this node has made or received lately, so
// that a segment is compressed once however many nodes get it. It runs on the loop's thread.

#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "core/base/time.h"
#include "core/wire/image_exchange.h"

namespace es::daemon::distribution {

struct PartKey {
  std::string digest;
  wire::BlobPart part = wire::BlobPart::kChunk;
  uint64_t position = 0;     // as in wire::BlobRequest
  std::string omitted = {};  // as in wire::BlobRequest

  bool operator==(const PartKey&) const = default;
};

struct Part {
  std::string bytes;
  uint64_t entity_tag = 0;  // as in wire::BlobChunk
};

class PartCache {
 public:
  // About 15 frames of a typical layer. A receiver that is further behind costs a compression.
  static constexpr size_t kMaxBytes = 5 << 20;
  // How long a part stays for a receiver that has only some of its ranges.
  static constexpr Duration kPinTime = seconds(2);
  // Frees the memory after a roll-out, and lets a repaired layer replace a damaged one.
  static constexpr Duration kTtl = seconds(10);

  // Returns null if the part is not there. `read_until`: the end of the range that is sent now, in
  // bytes. Pins the part if more of it follows. Do not keep the pointer.
  const Part* read(const PartKey& key, size_t read_until, Instant now);
  // Evicts the least recently used parts that are not pinned. Returns false if that is not enough.
  // Evicting a pinned part would make each of its ranges cost a compression.
  bool make_room(size_t bytes, Instant now);
  // Does nothing if the key is there. Pre: make_room() has succeeded; otherwise the cache exceeds
  // its limit by this part.
  void insert(PartKey key, std::shared_ptr<const Part> part, Instant now);
  void erase(const std::string& digest);
  // Removes the parts that are older than kTtl and not pinned. Returns true if others remain.
  bool expire(Instant now);

 private:
  struct Entry {
    PartKey key;
    std::shared_ptr<const Part> part;
    Instant expires_at;
    Instant pinned_until;

    size_t cost_bytes() const;
  };

  std::list<Entry> entries_;  // the most recently used first
};

}  // namespace es::daemon::distribution
