#pragma once
// EdgeDb: the content of a store and its transactions. The disk has the database (page_store.h),
// snapshot-1, snapshot-2, and edge.made, which shows that the database was complete at some time.
// Use it from one thread at a time, and not after the first error.
//
// A database is never repaired in place. open() reads the rows that match the root, and
// make_writable() builds a new database from it in one commit. The same path creates a store, and
// changes the page size.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/ports/store.h"
#include "platform/linux/store/page_store.h"
#include "platform/linux/store/schema.h"

namespace es::store {

constexpr const char* kCreatedMarkerFile = "edge.made";

class EdgeDb {
 public:
  // Reads the whole store, or creates it. If log entries or the snapshot are damaged, Raft can
  // recover them: loaded.lost reports them. If the root or a record is lost, it cannot: that is an
  // error. An existing store is only read; call make_writable() next. `disk` and `aead` must
  // outlive the result. Errors: kCorrupt with what and where, kUnsupported, kIo.
  static Result<std::unique_ptr<EdgeDb>> open(Disk& disk, const crypto::Aead& aead,
                                              const Geometry& geometry, ports::Loaded& loaded);

  // Returns the snapshot and the entries that are readable, also of a store that open() refuses.
  // Writes nothing, and reads no records. Errors: kCorrupt if the root or the snapshot is lost; kIo.
  static Result<ports::Loaded> salvage_log(Disk& disk, const crypto::Aead& aead);

  // Messages for the operator about what open() has found.
  const std::vector<std::string>& notices() const { return notices_; }

  // Cleans up after the last run, and repairs all corruption, saving a report in the file "rot".
  // This may need free space on the medium. Do not commit anything before it succeeds; after that,
  // it does nothing. Errors: kIo.
  Status make_writable();

  // Commits the batches in order, as one durable transaction. Pre: make_writable() has succeeded;
  // only the last batch has a snapshot. Errors: kInvalid, kIo, kCorrupt.
  Status commit(const std::vector<const ports::Batch*>& batches);

  bool wants_checkpoint() const;
  Status checkpoint() { return pages_.checkpoint(); }
  // The last call before a clean shutdown. It makes the next start faster.
  Status finish() { return pages_.is_writable() ? pages_.close() : Status(); }

 private:
  EdgeDb(Disk& disk, const crypto::Aead& aead, const Geometry& geometry)
      : disk_(disk), aead_(aead), pages_(disk, aead, geometry) {}

  // edge_db_open.cpp
  Status create();
  Result<ports::Loaded> load_pages();
  Result<ports::Loaded> load_tables(Schema& schema);
  Status load_snapshot(LogTable& log, ports::Loaded& loaded);
  Status record_corruption(const Status& checked);
  void save_corruption_report();
  Status rebuild();

  // `durable_slot`: the snapshot file that must not change until the transaction is durable.
  Status apply(const ports::Batch& batch, uint64_t durable_slot);
  Status install(const ports::StoredSnapshot& snapshot, uint64_t durable_slot);
  Status end_transaction();
  Status remove_unreferenced_snapshots();

  Disk& disk_;
  const crypto::Aead& aead_;
  PageStore pages_;
  std::unique_ptr<Schema> schema_;  // after pages_, which it uses
  Root root_;
  std::vector<std::string> notices_;

  // From open() until make_writable().
  CorruptionReport corruption_;
  std::optional<ports::Batch> salvaged_;  // the entries and records of the database to build
};

}  // namespace es::store
