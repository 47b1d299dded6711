#pragma once
// LogTable: the Raft log as rows. Each row is encrypted, and authenticated together with the tag of
// the previous one. Only the Root defines which rows are valid. To remove entries, it changes its
// limits, and each later transaction deletes a few of the invalid rows, because deleting many rows
// at once would need a lot of memory.

#include <string>
#include <vector>

#include "core/ports/store.h"
#include "platform/linux/crypto/aead.h"
#include "platform/linux/store/corruption_report.h"
#include "platform/linux/store/database.h"
#include "platform/linux/store/root.h"

namespace es::store {

class LogTable {
 public:
  // Rows deleted per transaction. Bounds the dirty pages, and so the memory, of a compaction.
  static constexpr int kMaxSweepRows = 200;

  static constexpr const char* kSchema =
      "CREATE TABLE log(idx INTEGER PRIMARY KEY, term INTEGER NOT NULL, type INTEGER NOT NULL, "
      "data BLOB NOT NULL)";

  static Result<LogTable> open(Database& database, const crypto::Aead& aead);

  // Errors of append(), truncate_from() and compact_to(): kInvalid, if the batch does not fit the
  // existing log; kIo; kCorrupt.
  Status append(Root& root, const ports::StoredEntry& entry);
  Status truncate_from(Root& root, uint64_t index);
  Status compact_to(Root& root, uint64_t index);

  // Records that the log went up to entry `index` of `term` before some of it was damaged.
  static void mark_lost(Root& root, uint64_t index, uint64_t term);

  // Drops all entries; the next one follows the snapshot.
  void restart_after(Root& root, const SnapshotRef& snapshot);

  // Deletes up to kMaxSweepRows rows that are outside the root's limits. Errors: kIo, kCorrupt.
  Status sweep(const Root& root);

  // Returns all entries that the root names. If one is damaged or missing, returns only those
  // before it, shortens the log in `root` to them, and describes the damage in `corruption`. If
  // they are intact but not those that were written last, it returns none in the same way. Errors:
  // kIo.
  Result<std::vector<ports::StoredEntry>> load(Root& root, CorruptionReport& corruption);

 private:
  LogTable(const crypto::Aead& aead) : aead_(&aead) {}
  Result<std::string> tag_at(const Root& root, uint64_t index);

  const crypto::Aead* aead_;
  bool dead_rows_ = true;  // there may be rows outside the root's limits
  Statement insert_;
  Statement select_tag_;
  Statement sweep_below_;
  Statement sweep_above_;
  Statement select_;
};

}  // namespace es::store
