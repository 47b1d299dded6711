#include "platform/linux/layers/tar_reader.h"

#include <archive.h>
#include <archive_entry.h>
#include <sys/stat.h>

#include <cerrno>
#include <utility>

#include "core/base/assert.h"

namespace es::layers {

namespace {

constexpr size_t kBlockBytes = 512;
constexpr char kZeros[kBlockBytes] = {};

TarEntry::Kind kind_of(archive_entry* entry) {
  if (archive_entry_hardlink(entry) != nullptr) return TarEntry::Kind::kHardLink;
  switch (archive_entry_filetype(entry)) {
    case AE_IFREG:
      return TarEntry::Kind::kFile;
    case AE_IFDIR:
      return TarEntry::Kind::kDirectory;
    case AE_IFLNK:
      return TarEntry::Kind::kSymlink;
    case AE_IFIFO:
      return TarEntry::Kind::kFifo;
    case AE_IFCHR:
      return TarEntry::Kind::kCharacterDevice;
    case AE_IFBLK:
      return TarEntry::Kind::kBlockDevice;
    default:
      return TarEntry::Kind::kOther;
  }
}

std::string text(const char* string) { return string != nullptr ? string : ""; }

void copy_xattrs(archive_entry* from, TarEntry& to) {
  archive_entry_xattr_reset(from);
  const char* name = nullptr;
  const void* value = nullptr;
  size_t size = 0;
  while (archive_entry_xattr_next(from, &name, &value, &size) == ARCHIVE_OK) {
    to.xattrs[text(name)] = std::string(static_cast<const char*>(value), size);
  }
}

}  // namespace

TarReader::TarReader(ByteSource& from, uint64_t max_header_bytes)
    : from_(&from), max_header_bytes_(max_header_bytes), reader_(archive_read_new()) {
  ES_ASSERT(reader_ != nullptr);
  archive_read_support_format_tar(reader_);
}

TarReader::~TarReader() { archive_read_free(reader_); }

ssize_t TarReader::read(archive* reader, void* self, const void** bytes) {
  auto* tar = static_cast<TarReader*>(self);
  const uint64_t header_bytes =
      tar->delivered_bytes_ - tar->header_start_.value_or(tar->delivered_bytes_);
  auto chunk =
      header_bytes <= tar->max_header_bytes_ ? tar->from_->next() : tar->header_too_large();
  if (!chunk.ok()) {
    tar->source_error_ = chunk.error();
    archive_set_error(reader, EIO, "source failed");
    return -1;
  }
  const std::string_view delivered = chunk->empty() ? tar->missing_padding() : *chunk;
  tar->delivered_bytes_ += delivered.size();
  *bytes = delivered.data();
  return static_cast<ssize_t>(delivered.size());
}

// Zeros that complete the last block of a file, if the source ended inside that block; else
// nothing.
std::string_view TarReader::missing_padding() const {
  const uint64_t block_end = (content_end_ + kBlockBytes - 1) / kBlockBytes * kBlockBytes;
  if (delivered_bytes_ < content_end_ || delivered_bytes_ >= block_end) return {};
  return {kZeros, static_cast<size_t>(block_end - delivered_bytes_)};
}

Error TarReader::header_too_large() const {
  return over_limit("the attributes of a file take more than " +
                    std::to_string(max_header_bytes_ >> 10) + " KiB");
}

// libarchive refuses a very large header by its declared size, before it has read any of it.
Error TarReader::last_error() const {
  if (source_error_) return *source_error_;
  const std::string message = text(archive_error_string(reader_));
  if (message == "Special header too large" && max_header_bytes_ != UINT64_MAX)
    return header_too_large();
  return invalid("not a complete tar archive: " + message);
}

Result<bool> TarReader::next(TarEntry& out) {
  if (!std::exchange(opened_, true)) {
    const int code = archive_read_open(reader_, this, nullptr, read, nullptr);
    if (delivered_bytes_ == 0 && !source_error_) return false;
    if (code != ARCHIVE_OK) return last_error();
  } else if (archive_read_data_skip(reader_) < ARCHIVE_WARN) {
    return last_error();
  }
  archive_entry* entry = nullptr;
  header_start_ = static_cast<uint64_t>(archive_filter_bytes(reader_, 0));
  const int code = archive_read_next_header(reader_, &entry);
  header_start_.reset();
  if (code == ARCHIVE_EOF) return false;
  // libarchive warns about names that the daemon's locale, "C", cannot display. Their bytes stay
  // unchanged.
  if (code != ARCHIVE_OK && code != ARCHIVE_WARN) return last_error();

  out = TarEntry();
  out.kind = kind_of(entry);
  out.path = text(archive_entry_pathname(entry));
  out.target = text(out.kind == TarEntry::Kind::kHardLink ? archive_entry_hardlink(entry)
                                                          : archive_entry_symlink(entry));
  out.mode = archive_entry_perm(entry);
  out.size = static_cast<uint64_t>(archive_entry_size(entry));
  content_end_ = static_cast<uint64_t>(archive_filter_bytes(reader_, 0)) + out.size;
  if (archive_entry_sparse_count(entry) == 0) out.offset = content_end_ - out.size;
  out.uid = static_cast<uint32_t>(archive_entry_uid(entry));
  out.gid = static_cast<uint32_t>(archive_entry_gid(entry));
  out.modified = {archive_entry_mtime(entry), archive_entry_mtime_nsec(entry)};
  out.device_major = static_cast<uint32_t>(archive_entry_rdevmajor(entry));
  out.device_minor = static_cast<uint32_t>(archive_entry_rdevminor(entry));
  copy_xattrs(entry, out);
  return true;
}

bool TarReader::has_end_marker() const {
  return delivered_bytes_ > 0 &&
         archive_filter_bytes(reader_, 0) > archive_read_header_position(reader_);
}

Result<TarReader::Chunk> TarReader::content() {
  for (;;) {
    const void* bytes = nullptr;
    size_t length = 0;
    la_int64_t offset = 0;
    const int code = archive_read_data_block(reader_, &bytes, &length, &offset);
    if (code == ARCHIVE_EOF) return Chunk{};
    if (code != ARCHIVE_OK) return last_error();
    if (length > 0)
      return Chunk{static_cast<uint64_t>(offset), {static_cast<const char*>(bytes), length}};
  }
}

}  // namespace es::layers
