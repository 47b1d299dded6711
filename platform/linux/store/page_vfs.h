#pragma once
// PageVfs: a virtual file system for SQLite (sqlite.org/vfs.html) whose only file is a PageStore.
// It has no journals, locks or syncs: SQLite keeps its journal in memory, the file has one user,
// and the owner of the pages commits them after SQLite has written all of a transaction.

#include <sqlite3.h>

#include <optional>
#include <string>

#include "platform/linux/store/page_store.h"

namespace es::store {

class PageVfs {
 public:
  // SQLite knows it by name() as long as it exists. `pages` must outlive it.
  explicit PageVfs(PageStore& pages);
  ~PageVfs();
  PageVfs(const PageVfs&) = delete;
  PageVfs& operator=(const PageVfs&) = delete;

  const char* name() const { return name_.c_str(); }
  // Why the last failed read has failed. SQLite only passes on SQLITE_IOERR.
  const std::optional<Error>& read_error() const { return read_error_; }

 private:
  struct File;

  int read(char* to, size_t length, uint64_t offset);

  PageStore& pages_;
  const std::string name_;
  sqlite3_vfs vfs_{};
  std::optional<Error> read_error_;
};

}  // namespace es::store
