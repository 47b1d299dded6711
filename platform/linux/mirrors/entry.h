#pragma once
// Entry: one file of a tree, as a scan has found it or as an index remembers it.

#include <sys/stat.h>

#include <array>
#include <compare>

#include "core/base/time.h"
#include "platform/linux/crypto/keyed_hash.h"
#include "platform/linux/mirrors/paged_map.h"

namespace es::mirrors {

struct Inode {
  uint64_t device = 0;
  uint64_t number = 0;  // 0: unknown
  auto operator<=>(const Inode&) const = default;

  std::string key() const { return bytes_of(*this); }
};

// The exclusive or of some hashes, so that one can be taken out again.
using HashSum = std::array<uint8_t, 32>;

struct EntryFacts {
  uint64_t size = 0;                  // of a regular file
  uint32_t type = 0;                  // as in Record
  crypto::KeyedHash attributes = {};  // zeros: unknown
  uint64_t content = 0;               // names its blocks in the index; 0: it has had none
  HashSum content_sum = {};

  // The original, when it was read.
  Inode inode = {};
  WallTime changed_at = {};
  WallTime modified_at = {};  // also in an entry that has come from the mirror
  uint64_t epoch = 0;         // of the WriteMonitor that has seen all writes since; 0: none has
  bool is_trusted = false;    // any later change gives it another `changed_at`
  bool is_settled = false;    // it was trusted, and has not changed since
  bool is_linked = false;     // it has several names
  // The mirror has not yet read this file, so the index lacks its blocks.
  bool is_assumed = false;
  uint32_t padding = 0;  // equal entries must have equal rows
};

struct Entry : EntryFacts {
  std::string target = {};  // as in Record

  // Returns true if the file, which has these facts now, has not changed since it was read.
  bool is_as_read(const Entry& now) const {
    return is_trusted && inode == now.inode && changed_at == now.changed_at && size == now.size;
  }

  std::string to_row() const { return bytes_of<EntryFacts>(*this) + target; }
  static Entry from_row(std::string_view row) {
    return {take_plain<EntryFacts>(row), std::string(row)};
  }
};

// By path, so a directory comes before what is in it.
using Entries = PagedMap<Entry>;

}  // namespace es::mirrors
