#include "platform/linux/store/database.h"

#include <sqlite3.h>

#include "platform/linux/store/page_vfs.h"

namespace es::store {

namespace {

// Hard limit for SQLite's heap, so that a corrupt database cannot exhaust the memory. Must be well
// above the largest transaction, whose rollback journal is in memory.
constexpr int64_t kMaxHeapBytes = 32 << 20;

// Our statements never change. So unless memory or the disk fails, the database is damaged.
Error error_of(sqlite3* handle, const PageVfs& vfs) {
  const int code = sqlite3_errcode(handle);
  if (code == SQLITE_IOERR && vfs.read_error()) return *vfs.read_error();
  if (code == SQLITE_NOMEM) return {Errc::kIo, "the database has run out of memory"};
  return corrupt(std::string("the database is damaged: ") + sqlite3_errmsg(handle));
}

}  // namespace

void Statement::Finalize::operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }

Statement& Statement::bind(int number, uint64_t value) {
  sqlite3_bind_int64(statement_.get(), number, static_cast<sqlite3_int64>(value));
  return *this;
}

Statement& Statement::bind(int number, std::string_view bytes) {
  // A null pointer would bind NULL instead of an empty blob.
  const char* data = bytes.empty() ? "" : bytes.data();
  sqlite3_bind_blob64(statement_.get(), number, data, bytes.size(), SQLITE_STATIC);
  return *this;
}

Result<bool> Statement::step() {
  const int code = sqlite3_step(statement_.get());
  if (code == SQLITE_ROW) return true;
  Result<bool> result = false;
  if (code != SQLITE_DONE) result = error_of(sqlite3_db_handle(statement_.get()), *vfs_);
  reset();
  return result;
}

Status Statement::run() {
  ES_TRY(const bool row, step());
  ES_ASSERT(!row);
  return {};
}

void Statement::reset() {
  sqlite3_reset(statement_.get());
  sqlite3_clear_bindings(statement_.get());
}

int Statement::rows_changed() const { return sqlite3_changes(sqlite3_db_handle(statement_.get())); }

uint64_t Statement::integer(int column) const {
  return static_cast<uint64_t>(sqlite3_column_int64(statement_.get(), column));
}

std::string_view Statement::bytes(int column) const {
  const auto* data = static_cast<const char*>(sqlite3_column_blob(statement_.get(), column));
  const int length = sqlite3_column_bytes(statement_.get(), column);
  return data == nullptr ? std::string_view() : std::string_view(data, static_cast<size_t>(length));
}

void Database::Close::operator()(sqlite3* handle) const { sqlite3_close(handle); }

void Database::Close::operator()(PageVfs* vfs) const { delete vfs; }

Result<Database> Database::open(PageStore& pages) {
  sqlite3_hard_heap_limit64(kMaxHeapBytes);
  Database database;
  database.vfs_.reset(new PageVfs(pages));
  sqlite3* handle = nullptr;
  const int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX;
  const int code = sqlite3_open_v2("edge", &handle, flags, database.vfs_->name());
  database.handle_.reset(handle);
  if (code != SQLITE_OK) return error_of(handle, *database.vfs_);

  // These two only apply to an empty database.
  ES_CHECK(database.execute("PRAGMA page_size=" + std::to_string(pages.page_bytes())));
  int reserved_bytes = static_cast<int>(pages.reserved_bytes());
  sqlite3_file_control(handle, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved_bytes);
  ES_CHECK(database.execute(
      "PRAGMA locking_mode=EXCLUSIVE;PRAGMA journal_mode=MEMORY;PRAGMA cache_size=-64;"
      "PRAGMA temp_store=MEMORY;PRAGMA secure_delete=OFF;PRAGMA cell_size_check=ON;"
      "PRAGMA trusted_schema=OFF"));
  return database;
}

Status Database::execute(const std::string& sql) {
  if (sqlite3_exec(handle_.get(), sql.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK) return {};
  return error_of(handle_.get(), *vfs_);
}

Result<Statement> Database::prepare(std::string_view sql) {
  sqlite3_stmt* statement = nullptr;
  const int code = sqlite3_prepare_v3(handle_.get(), sql.data(), static_cast<int>(sql.size()),
                                      SQLITE_PREPARE_PERSISTENT, &statement, nullptr);
  if (code != SQLITE_OK) return error_of(handle_.get(), *vfs_);
  return Statement(statement, *vfs_);
}

}  // namespace es::store
