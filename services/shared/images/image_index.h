#pragma once
// The file that lists the images of a node, with their names and layers. All other data of an image
// is in its configuration, which is a blob.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/model/platform.h"

namespace es::images {

struct IndexEntry {
  std::string id;
  std::vector<std::string> tags;
  std::vector<std::string> layers;  // diff ids, lowest first
  int64_t size_bytes = 0;
  std::vector<std::string> blobs;  // its manifests and indexes
  std::vector<Platform> platforms;
  // These are the members of ports::Image with the same names.
  std::vector<std::string> copied_tags;
  std::vector<std::string> digests;
  bool is_copy = false;
  std::vector<std::string> indexed_tags = {};
  bool is_variant = false;
  uint64_t load_count = 0;

  static constexpr auto kFields = field_list(
      field(1, "Id", &IndexEntry::id), field(2, "Tags", &IndexEntry::tags),
      field(3, "Layers", &IndexEntry::layers), field(4, "SizeBytes", &IndexEntry::size_bytes),
      field(5, "Blobs", &IndexEntry::blobs), field(6, "Platforms", &IndexEntry::platforms),
      field(7, "CopiedTags", &IndexEntry::copied_tags), field(8, "Digests", &IndexEntry::digests),
      field(9, "IsCopy", &IndexEntry::is_copy), field(10, "IndexedTags", &IndexEntry::indexed_tags),
      field(11, "IsVariant", &IndexEntry::is_variant),
      field(12, "LoadCount", &IndexEntry::load_count));
  bool operator==(const IndexEntry&) const = default;
};

struct Index {
  std::vector<IndexEntry> images;  // in the order in which they were loaded

  static constexpr auto kFields = field_list(field(1, "Images", &Index::images));
  bool operator==(const Index&) const = default;
};

// Returns an empty index if the file does not exist. Errors: kCorrupt, kIo, kLimit.
Result<Index> read_index(const std::string& path);
// Replaces the file atomically and durably. Errors: kIo.
Status write_index(const std::string& path, const Index& index);

}  // namespace es::images
