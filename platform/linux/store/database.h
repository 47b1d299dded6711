#pragma once
// Database and Statement: own SQLite's handles, and convert its error codes to Results. Use a
// Database from one thread at a time.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/base/result.h"
#include "platform/linux/store/page_store.h"

struct sqlite3;
struct sqlite3_stmt;

namespace es::store {

class PageVfs;

// A prepared statement. bind() numbers from 1; bound bytes must live until the next reset().
class Statement {
 public:
  Statement() = default;
  Statement(sqlite3_stmt* statement, const PageVfs& vfs) : statement_(statement), vfs_(&vfs) {}

  Statement& bind(int number, uint64_t value);
  Statement& bind(int number, std::string_view bytes);
  // Returns true if there is a row. After an error or the last row, the statement is reset. Errors:
  // kIo, kCorrupt.
  Result<bool> step();
  // Runs a statement that returns no rows.
  Status run();
  void reset();
  // How many rows the last statement of this database changed.
  int rows_changed() const;

  uint64_t integer(int column) const;
  // Valid until the next step or reset.
  std::string_view bytes(int column) const;

 private:
  struct Finalize {
    void operator()(sqlite3_stmt* statement) const;
  };
  std::unique_ptr<sqlite3_stmt, Finalize> statement_;
  const PageVfs* vfs_ = nullptr;
};

// Errors of all methods: kIo, kCorrupt.
class Database {
 public:
  // `pages` must outlive the result. When a transaction has ended, `pages` has all of its writes.
  static Result<Database> open(PageStore& pages);

  Status execute(const std::string& sql);
  // Destroy the result before this object.
  Result<Statement> prepare(std::string_view sql);

 private:
  struct Close {
    void operator()(sqlite3* handle) const;
    void operator()(PageVfs* vfs) const;
  };
  Database() = default;

  std::unique_ptr<PageVfs, Close> vfs_;  // before handle_, which uses it
  std::unique_ptr<sqlite3, Close> handle_;
};

}  // namespace es::store
