#pragma once
// ArchiveContents: what the documents of an image archive say, without its layers being unpacked.

#include <set>
#include <string>
#include <vector>

#include "core/model/platform.h"
#include "platform/linux/layers/byte_source.h"

namespace es::client {

struct ArchiveContents {
  std::vector<std::string> names;   // of the images, as the archive spells them
  std::vector<Platform> platforms;  // of those for Linux
  std::set<std::string> digests;    // of all configurations, manifests and indexes
  std::set<std::string> diff_ids;
};

// Adds what one JSON document of an archive says.
void add_document(const std::string& text, ArchiveContents& contents);

// May leave the end of `archive` unread. Errors: kInvalid, kLimit; those of the source.
Result<ArchiveContents> read_archive_contents(layers::ByteSource& archive);

}  // namespace es::client
