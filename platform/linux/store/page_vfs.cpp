#include "platform/linux/store/page_vfs.h"

#include <cstring>

namespace es::store {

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

}  // namespace es::store
