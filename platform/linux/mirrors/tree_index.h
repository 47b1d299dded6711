#pragma once
// TreeIndex: what a mirror contains, as its sender remembers it. It does not outlive the process, so it
// cannot disagree with the mirror after a power cut.

#include <set>

#include "platform/linux/crypto/random.h"
#include "platform/linux/mirrors/indexed_files.h"

namespace es::mirrors {

// A volume is large above this, if each file counts as kFileWeightBytes more than it has. A small one is
// walked in each round, and read whole after a restart, which costs less than to avoid that.
constexpr uint64_t kLargeVolumeBytes = 256 << 20;
constexpr uint64_t kFileWeightBytes = 64 << 10;

struct ComparisonCursor {
  std::string path;
  uint64_t chunk = 0;
};

// See comparison.h.
struct Comparison {
  Instant due = kNever;
  uint64_t number = 0;                          // the last one that a client has asked for
  std::optional<ComparisonCursor> cursor = {};  // while one is under way
  bool has_ended = false;                       // and no pass has reported that yet
  std::string missed_path = {};                 // as in TreeIndex, since it has begun
};

// Whether the next round walks the tree although it has all events, to find what these have missed.
enum class WantedWalk : uint8_t { kNo, kIfReadable, kAlways };

class ChangeTracker;
class FileEvents;
std::shared_ptr<ChangeTracker> make_change_tracker();

struct TreeIndex {
  // Of all hashes. Tasks never learn it, so they cannot write data that collides.
  std::string key = crypto::random_bytes(crypto::kHashKeyBytes);
  std::shared_ptr<Spill> spill = std::make_shared<Spill>();
  IndexedFiles files{spill, key};
  std::string generation = {};  // of the mirror that has these files; empty: none has
  // The os::mount_identity() of the tree. The times, the events and the tracker hold only for that mount.
  std::optional<uint64_t> mount = {};
  std::shared_ptr<ChangeTracker> tracker = make_change_tracker();
  std::shared_ptr<FileEvents> events = {};  // only for a large volume, where the kernel has them
  bool needs_walk = true;  // the events do not have all that differs from these files
  WantedWalk wanted_walk = WantedWalk::kNo;
  // The first file that has changed without an event, until a pass has copied it.
  std::string missed_path = {};
  // Why the events or the walk were of no use in this pass, for the log.
  std::vector<std::string> remarks = {};
  // On a file system whose times cannot be trusted: the files that this pass or snapshot has read while
  // nothing wrote to them. Its later rounds skip such a file until it changes or is open for writing.
  PagedTexts still_paths{spill};
  // The last round could not copy these. No further event need come for a hard link whose target has left.
  PagedTexts missed_paths{spill};
  // The files that were open for writing in the last round, or before a restart.
  std::set<std::string> open_paths = {};
  Comparison comparison = {};
  WallTime settled_before = {};  // see Stamp; for the entries that have come from the mirror
  bool has_new_ctimes = false;   // the volume was copied file by file since then
  uint64_t stamp = 0;            // that the mirror has confirmed
  uint64_t receiver = 0;  // changes with each start of the mirror's daemon, and mount of its disk
  // What was found since the last comparison ended: a file that cannot be read, and a fault of the mirror.
  std::string unreadable = {};
  std::string mirror_fault = {};
  uint64_t large_bytes = kLargeVolumeBytes;  // tests lower this

  // Returns an empty index with a key from another node, whose pages may go to `directory`.
  static TreeIndex with_key(std::string key, std::string directory) {
    return {std::move(key), std::make_shared<Spill>(std::move(directory))};
  }
  void clear_files() {
    const uint64_t max_block_hash_bytes = files.max_block_hash_bytes;
    files = {spill, key};
    files.max_block_hash_bytes = max_block_hash_bytes;
    generation.clear();
    needs_walk = true;
  }
  // Forgets all that a boot forgets, except for the stamp that the mirror has confirmed.
  void start_anew() {
    TreeIndex fresh{.stamp = stamp, .large_bytes = large_bytes};
    fresh.files.max_block_hash_bytes = files.max_block_hash_bytes;
    *this = std::move(fresh);
  }
  bool is_large(uint64_t file_count, uint64_t data_bytes) const {
    return data_bytes + file_count * kFileWeightBytes > large_bytes;
  }

  // Returns true if no task has changed the file since `known` was copied, by the times that it has `now`.
  bool is_at_rest(const Entry& known, const Entry& now) const {
    return known.modified_at == now.modified_at &&
           (known.inode.number == 0
                ? (has_new_ctimes ? now.modified_at : now.changed_at) < settled_before
                : known.is_settled && known.changed_at == now.changed_at &&
                      known.inode.number == now.inode.number);
  }
};

}  // namespace es::mirrors
