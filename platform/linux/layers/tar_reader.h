#pragma once
// TarReader: reads the entries of a tar stream (ustar, pax, GNU) with libarchive. Callers must not
// trust the names and numbers. Like Go's reader, it accepts an empty stream as an archive without
// entries, and a last file without the zeros that fill its block (umoci writes such layers).

#include <cstdint>
#include <ctime>
#include <map>
#include <optional>
#include <string>

#include "platform/linux/layers/byte_source.h"

struct archive;
struct archive_entry;

namespace es::layers {

struct TarEntry {
  enum class Kind {
    kFile,
    kDirectory,
    kSymlink,
    kHardLink,
    kFifo,
    kCharacterDevice,
    kBlockDevice,
    kOther
  };

  Kind kind = Kind::kOther;
  std::string path;
  std::string target;  // of a symbolic or hard link
  uint32_t mode = 0;   // permissions and the set-id and sticky bits
  uint32_t uid = 0;
  uint32_t gid = 0;
  timespec modified{};
  uint32_t device_major = 0;
  uint32_t device_minor = 0;
  std::map<std::string, std::string> xattrs;
  uint64_t size = 0;    // of the content
  uint64_t offset = 0;  // of the content in the archive; 0: it has holes
};

// libarchive holds all headers of an entry in memory, at many times their size. This is enough for
// some attributes of the largest size that Linux allows.
constexpr uint64_t kMaxImageHeaderBytes = 256 << 10;

class TarReader {
 public:
  // A chunk of a file's content, with its offset: the holes of a sparse file are left out.
  struct Chunk {
    uint64_t offset = 0;
    std::string_view bytes;  // valid until the next call; empty at the end
  };

  // `max_header_bytes`: of one entry, with its attributes and its map of holes.
  explicit TarReader(ByteSource& from, uint64_t max_header_bytes = UINT64_MAX);
  ~TarReader();
  TarReader(const TarReader&) = delete;
  TarReader& operator=(const TarReader&) = delete;

  // Returns false at the end of the archive. Errors: kInvalid if this is not a tar archive; kLimit;
  // those of the source.
  Result<bool> next(TarEntry& entry);
  // The content of the entry that next() returned last.
  Result<Chunk> content();
  // Whether the archive has ended with a block of zeros, and not merely between two entries. Pre:
  // next() has returned false.
  bool has_end_marker() const;

 private:
  Error header_too_large() const;
  Error last_error() const;
  static ssize_t read(archive* reader, void* self, const void** bytes);
  std::string_view missing_padding() const;

  ByteSource* from_;
  const uint64_t max_header_bytes_;
  std::optional<uint64_t> header_start_;  // while a header is read; counted like delivered_bytes_
  std::optional<Error> source_error_;
  archive* reader_;
  bool opened_ = false;
  uint64_t delivered_bytes_ = 0;  // passed to libarchive
  uint64_t content_end_ = 0;      // of the last entry, counted like delivered_bytes_
};

}  // namespace es::layers
