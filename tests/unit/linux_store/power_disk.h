#pragma once
// PowerDisk: a Disk in memory that records every operation. Trace::cut() returns the files as they
// may be after a power cut at any point: writes without a sync may be there, missing or torn, or
// may have destroyed the aligned units that they touch.
//
// A sync fails as in Linux: the writes before it can still be read, but no later sync makes them
// durable. After drop_cache() or probe(), only those that had reached the medium are there.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/prng.h"
#include "platform/linux/store/disk.h"

namespace es::store {

using Files = std::map<std::string, std::string>;  // name -> bytes

// What happens to the operations that were not synced.
struct Cut {
  enum Kind {
    kLoseAll,
    kKeepAll,
    kReorder,  // keeps or loses each write as a whole
    kTorn,     // keeps or loses each sector of 512 bytes
    kGarbage,  // also fills whole units with garbage, including older data in them
  };
  Kind kind;
  uint64_t unit_bytes = 512;
};

struct Operation {
  enum class Kind {
    kWrite,
    kTruncate,
    kSync,
    kFailedSync,
    kSyncDirectory,
    kRemove,
    kBegin,
    kAcknowledged
  };
  Kind kind;
  std::string name = {};
  // Or the size; the number for kBegin and kAcknowledged; how many writes survive a kFailedSync.
  uint64_t offset = 0;
  std::string bytes = {};
};

// Files, and the last numbers that were begun and acknowledged by then.
struct Outage {
  Files files;
  uint64_t begun = 0;
  uint64_t acknowledged = 0;
};

struct Trace {
  Outage start;
  std::vector<Operation> operations;

  // The power fails before operation `upto`.
  Outage cut(size_t upto, Cut how, Prng& prng) const;
};

class PowerDisk final : public Disk {
 public:
  PowerDisk() = default;
  explicit PowerDisk(const Files& with) : PowerDisk(Outage{with}) {}
  explicit PowerDisk(const Outage& after) : files(after.files), trace{after, {}} {}
  // The process is killed before operation `upto`. What it has not synced can still be lost.
  PowerDisk(const Trace& before, size_t upto);

  Result<uint64_t> size(const std::string& name) override;
  Result<std::string> read(const std::string& name, uint64_t offset, size_t length) override;
  Status truncate(const std::string& name, uint64_t size_bytes) override;
  uint64_t free_bytes() override;
  void drop_cache(const std::string& name) override;
  Status probe() override;

  void mark(Operation::Kind kind, uint64_t number) {
    trace.operations.push_back({kind, "", number});
  }
  uint64_t used_bytes() const;

  Files files;
  Trace trace;
  int fail_sync = 0;              // the n-th sync from now fails
  int fail_write = 0;             // the n-th write from now fails
  uint64_t capacity_bytes = 0;    // 0: unlimited
  std::string never_synced;       // only pretends to sync this file; ".": the directory
  uint64_t surviving_writes = 0;  // the first n writes before a failed sync reach the medium
  int fail_reads = 0;             // the next n reads of `unreadable` sectors fail; -1: all
  std::set<std::pair<std::string, uint64_t>> unreadable;  // file and offset
  bool fail_probe = false;

 private:
  Status do_write(const std::string& name, uint64_t offset, std::string_view bytes) override;
  Status do_sync(const std::string& name) override;
  Status do_sync_directory() override { return do_sync("."); }
  Status do_remove(const std::string& name) override;
  Status perform(Operation operation);

  std::set<std::string> only_cached_;  // files that differ from the medium after a failed sync
};

}  // namespace es::store
