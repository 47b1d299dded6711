#pragma once
// Store: data that must survive a power cut. A batch is one transaction; when it completes, the
// data is on the medium. Errors are final: after a failed sync, the content of the medium is
// unknown (Rebello et al., "Can Applications Recover from fsync Failures?", 2020).

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"

namespace es::ports {

struct StoredEntry {
  uint64_t index = 0;
  uint64_t term = 0;
  uint8_t type = 0;  // Raft's entry type
  std::string data;

  bool operator==(const StoredEntry&) const = default;
};

struct StoredHardState {
  uint64_t term = 0;
  uint64_t vote = 0;  // 0: none

  bool operator==(const StoredHardState&) const = default;
};

struct StoredSnapshot {
  uint64_t index = 0;
  uint64_t term = 0;
  std::string configuration;  // encoded by the owner
  std::string data;

  bool operator==(const StoredSnapshot&) const = default;
};

// Applied in this order: reset, snapshot, truncate, append, compact, hard state, records.
struct Batch {
  // Deletes hard state, snapshot and entries: the node becomes a manager, or stops being one.
  bool reset_log = false;
  std::optional<StoredSnapshot> snapshot;  // replaces the previous snapshot
  std::optional<uint64_t> truncate_from;   // removes this entry and all after it
  std::vector<StoredEntry> entries;        // consecutive, right after the last one
  std::optional<uint64_t> compact_to;      // removes entries up to and including this one
  std::optional<StoredHardState> hard_state;
  // Small named records: the node's membership, the agent's tasks ("task/<id>"). An empty optional
  // removes the record.
  std::map<std::string, std::optional<std::string>> records;

  bool empty() const {
    return !reset_log && !snapshot && !truncate_from && entries.empty() && !compact_to &&
           !hard_state && records.empty();
  }
  // Of its data, for the limits of queues.
  size_t size_bytes() const {
    size_t bytes = snapshot ? snapshot->configuration.size() + snapshot->data.size() : 0;
    for (const StoredEntry& entry : entries) bytes += entry.data.size();
    for (const auto& [name, value] : records) bytes += name.size() + (value ? value->size() : 0);
    return bytes;
  }
};

// Entries were lost to corruption: index and term of the last entry that the log once held. Term 0:
// unknown.
struct LostEntries {
  uint64_t index = 0;
  uint64_t term = 0;

  bool operator==(const LostEntries&) const = default;
};

struct Loaded {
  StoredHardState hard_state;
  std::optional<StoredSnapshot> snapshot;
  // The entries after the snapshot, without a gap. If corruption was found, only the readable ones
  // before it.
  std::vector<StoredEntry> entries;
  std::map<std::string, std::string> records;
  // Set if corruption was found in the entries. The owner's next batch truncates the rest of them.
  std::optional<LostEntries> lost;
};

class Store {
 public:
  virtual ~Store() = default;

  // Errors: kCorrupt, with what is damaged and where (the damaged data is kept), kIo.
  virtual Result<Loaded> load() = 0;

  // Queues the batch; `done` is called on the loop's thread, in the order of the calls, when the
  // batch is durable or has failed. Errors, given to `done`: kIo (final until reopen()), kLimit
  // (the queue is full; nothing was written, and the same batch may be written again).
  virtual void write(Batch batch, std::function<void(Status)> done) = 0;

  // Returns a counter of the writes of all programs that the device has completed. It never changes
  // if the device does not tell, and is 0 while no request is in flight. Does not block.
  virtual uint64_t completed_writes() const { return 0; }

  // After a final error: checks whether the medium works again, opens it and reads the durable
  // data, as load() does. Calls `done` after the completions of all earlier writes. After a
  // success, write() works again. Errors: kIo while the medium still fails, kCorrupt.
  virtual void reopen(std::function<void(Result<Loaded>)> done) {
    const auto call = std::move(done);
    call(load());
  }
};

}  // namespace es::ports
