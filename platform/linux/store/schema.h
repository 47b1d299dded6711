#pragma once
// Schema: the three tables of the database, on one connection. `hard_state` has one row, the root.

#include <memory>

#include "platform/linux/store/database.h"
#include "platform/linux/store/log_table.h"
#include "platform/linux/store/record_table.h"
#include "platform/linux/store/root.h"

namespace es::store {

// Errors of all methods: kCorrupt, kIo.
class Schema {
 public:
  // Opens an existing database. `pages` and `aead` must outlive the result.
  static Result<std::unique_ptr<Schema>> open(PageStore& pages, const crypto::Aead& aead);
  // Opens an empty database, begins a transaction, and creates the tables in it. `pages` and `aead`
  // must outlive the result.
  static Result<std::unique_ptr<Schema>> create(PageStore& pages, const crypto::Aead& aead);

  Status begin() { return begin_.run(); }
  // Ends the transaction with this root, and returns it sealed. The pages are written then, but not
  // committed.
  Result<std::string> end(const Root& root);

  // Errors: also kUnsupported.
  Result<Root> read_root();
  // Runs SQLite's quick_check, which reads all pages that are in use.
  Status check_structure();

  LogTable& log() { return log_; }
  RecordTable& records() { return records_; }

 private:
  Schema(Database database, const crypto::Aead& aead, LogTable log, RecordTable records)
      : database_(std::move(database)),
        aead_(aead),
        log_(std::move(log)),
        records_(std::move(records)) {}
  static Result<std::unique_ptr<Schema>> prepare(Database database, const crypto::Aead& aead);

  Database database_;  // before the statements, which must be destroyed first
  const crypto::Aead& aead_;
  LogTable log_;
  RecordTable records_;
  Statement begin_;
  Statement update_root_;
  Statement commit_;
};

}  // namespace es::store
