#include "platform/linux/store/database.h"

#include <sqlite3.h>

#include <cstring>
#include <optional>
#include <string>

#include "platform/linux/store/page_store.h"

namespace es::store {

// PageVfs: a virtual file system for SQLite (sqlite.org/vfs.html) whose only file is a PageStore.
// It has no journals, locks or syncs: SQLite keeps its journal in memory, the file has one user,
// and the owner of the pages commits them after SQLite has written all of a transaction.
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

struct PageVfs::File {
  sqlite3_file base;  // first, because SQLite passes back its address
  PageVfs* owner;

  static PageVfs& owner_of(sqlite3_file* file) { return *reinterpret_cast<File*>(file)->owner; }

  static int read(sqlite3_file* file, void* to, int length, sqlite3_int64 offset) {
    return owner_of(file).read(static_cast<char*>(to), static_cast<size_t>(length),
                               static_cast<uint64_t>(offset));
  }

  static int write(sqlite3_file* file, const void* from, int length, sqlite3_int64 offset) {
    constexpr size_t kReservedBytesAt = 20;  // in the header; sqlite.org/fileformat2.html §1.3.4
    PageStore& pages = owner_of(file).pages_;
    const std::string_view page(static_cast<const char*>(from), static_cast<size_t>(length));
    ES_ASSERT(offset % pages.page_bytes() == 0);
    ES_ASSERT(offset != 0 ||
              static_cast<uint8_t>(page[kReservedBytesAt]) == pages.reserved_bytes());
    pages.write(static_cast<uint32_t>(offset / pages.page_bytes()) + 1, page);
    return SQLITE_OK;
  }

  static int truncate(sqlite3_file* file, sqlite3_int64 size) {
    PageStore& pages = owner_of(file).pages_;
    pages.truncate(static_cast<uint32_t>(size / pages.page_bytes()));
    return SQLITE_OK;
  }

  static int size(sqlite3_file* file, sqlite3_int64* bytes) {
    const PageStore& pages = owner_of(file).pages_;
    *bytes = sqlite3_int64{pages.page_count()} * pages.page_bytes();
    return SQLITE_OK;
  }

  static int open(sqlite3_vfs* vfs, const char*, sqlite3_file* file, int flags, int* flags_out) {
    static constexpr sqlite3_io_methods kMethods = [] {
      sqlite3_io_methods methods{};
      methods.iVersion = 1;
      methods.xRead = read;
      methods.xWrite = write;
      methods.xTruncate = truncate;
      methods.xFileSize = size;
      methods.xClose = [](sqlite3_file*) { return SQLITE_OK; };
      methods.xSync = methods.xLock =
          methods.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
      methods.xCheckReservedLock = [](sqlite3_file*, int* is_held) { return *is_held = 0; };
      methods.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
      methods.xSectorSize = [](sqlite3_file*) { return 512; };
      // True of PageStore, whatever the medium does: a write never harms another page.
      methods.xDeviceCharacteristics = [](sqlite3_file*) {
        return SQLITE_IOCAP_POWERSAFE_OVERWRITE;
      };
      return methods;
    }();
    file->pMethods = nullptr;
    if ((flags & SQLITE_OPEN_MAIN_DB) == 0) return SQLITE_CANTOPEN;
    *reinterpret_cast<File*>(file) = {{&kMethods}, static_cast<PageVfs*>(vfs->pAppData)};
    if (flags_out != nullptr) *flags_out = flags;
    return SQLITE_OK;
  }
};

PageVfs::PageVfs(PageStore& pages)
    : pages_(pages), name_("pages " + std::to_string(reinterpret_cast<uintptr_t>(this))) {
  vfs_.iVersion = 1;
  vfs_.szOsFile = sizeof(File);
  vfs_.mxPathname = 64;
  vfs_.zName = name();
  vfs_.pAppData = this;
  vfs_.xOpen = File::open;
  vfs_.xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; };
  vfs_.xAccess = [](sqlite3_vfs*, const char*, int, int* exists) { return *exists = 0; };
  vfs_.xFullPathname = [](sqlite3_vfs*, const char* path, int length, char* out) {
    sqlite3_snprintf(length, out, "%s", path);
    return SQLITE_OK;
  };
  ES_ASSERT(sqlite3_vfs_register(&vfs_, 0) == SQLITE_OK);
}

PageVfs::~PageVfs() { sqlite3_vfs_unregister(&vfs_); }

// SQLite reads whole pages, and parts of the first one.
int PageVfs::read(char* to, size_t length, uint64_t offset) {
  const uint64_t number = offset / pages_.page_bytes() + 1;
  const auto begin = static_cast<size_t>(offset % pages_.page_bytes());
  if (begin + length > pages_.page_bytes()) return SQLITE_CORRUPT;
  if (number > pages_.page_count()) {
    std::memset(to, 0, length);
    return SQLITE_IOERR_SHORT_READ;
  }
  auto page = pages_.read(static_cast<uint32_t>(number));
  if (!page.ok()) {
    read_error_ = std::move(page).error();
    return SQLITE_IOERR_READ;
  }
  page->copy(to, length, begin);
  return SQLITE_OK;
}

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
