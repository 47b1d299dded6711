#pragma once
// Root: the row that authenticates all others. It is encrypted and rewritten in every transaction.
// Therefore, missing, old, swapped or additional rows are detected when the store is loaded. The
// log is a chain of tags from `base_tag` to `last_tag`, the records have a count and a sum of their
// tags, and a snapshot is identified by its last tag.

#include <cstdint>
#include <string>
#include <string_view>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/result.h"
#include "platform/linux/crypto/aead.h"

namespace es::store {

constexpr uint64_t kFormatVersion = 2;  // docs/internals/formats/store.md

// The authentication tag at the end of a sealed row or chunk. These refer to each other by this
// tag, and so form chains.
std::string_view tag_of(std::string_view sealed);

// Sum of tags modulo 2^128. It identifies a set of records in any order.
class TagSum {
  uint64_t high_ = 0;
  uint64_t low_ = 0;

 public:
  void add(std::string_view tag);
  void subtract(std::string_view tag);
  bool operator==(const TagSum&) const = default;

  static constexpr auto kFields =
      field_list(field(1, "High", &TagSum::high_), field(2, "Low", &TagSum::low_));
};

struct SnapshotRef {
  uint64_t slot = 0;  // 0: none; else the file snapshot-<slot>
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t plain_bytes = 0;
  std::string last_tag;

  static constexpr auto kFields = field_list(
      field(1, "Slot", &SnapshotRef::slot), field(2, "Index", &SnapshotRef::index),
      field(3, "Term", &SnapshotRef::term), field(4, "PlainBytes", &SnapshotRef::plain_bytes),
      field(5, "LastLink", &SnapshotRef::last_tag));
};

struct Root {
  uint64_t format = 0;  // set by seal_root()
  uint64_t transactions = 0;
  uint64_t term = 0;
  uint64_t vote = 0;
  // The log holds first_index..last_index; it is empty if last_index + 1 == first_index.
  uint64_t first_index = 1;
  uint64_t last_index = 0;
  std::string base_tag;  // tag of entry first_index - 1
  std::string last_tag;  // tag of entry last_index
  SnapshotRef snapshot;
  uint64_t record_count = 0;
  TagSum record_sum;
  // Index of the last log entry before damage removed some entries; 0: the log is complete, or its
  // owner has recorded the loss with its hard state.
  uint64_t lost_index = 0;
  uint64_t lost_term = 0;  // its term, or a later one; 0: unknown
  // Term of entry last_index, or of a later entry that was truncated.
  uint64_t last_term = 0;

  static constexpr auto kFields = field_list(
      field(1, "Format", &Root::format), field(2, "Transactions", &Root::transactions),
      field(3, "Term", &Root::term), field(4, "Vote", &Root::vote),
      field(5, "FirstIndex", &Root::first_index), field(6, "LastIndex", &Root::last_index),
      field(7, "BaseLink", &Root::base_tag), field(8, "LastLink", &Root::last_tag),
      field(9, "Snapshot", &Root::snapshot), field(10, "FactCount", &Root::record_count),
      field(11, "FactSum", &Root::record_sum), field(12, "LostIndex", &Root::lost_index),
      field(13, "LostTerm", &Root::lost_term), field(14, "LastTerm", &Root::last_term));
};

// Returns the value of the column `mark` beside the root (docs/internals/formats/store.md).
std::string mark(uint64_t transaction);

std::string seal_root(const crypto::Aead& aead, Root root);
// Errors: kCorrupt; kUnsupported if a newer version wrote it.
Result<Root> open_root(const crypto::Aead& aead, std::string_view sealed);

}  // namespace es::store
