#pragma once
// ArchiveFile: the content of the current entry of an image archive.

#include <string>

#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

class ArchiveFile final : public ByteSource {
 public:
  enum class Type { kLayer, kDocument, kOther };

  explicit ArchiveFile(TarReader& tar) : tar_(&tar) {}

  // Detects the type from the first block, without consuming it. Pre: next() was not called.
  Result<Type> type();
  // Errors (also of type()): kInvalid; those of the archive's source.
  Result<std::string_view> next() override;

 private:
  Result<std::string_view> read();

  TarReader* tar_;
  std::string start_;
  std::string first_;
  uint64_t end_ = 0;
};

// Old versions of docker save write a layer once, and links to it.
inline bool is_link(const TarEntry& entry) {
  return entry.kind == TarEntry::Kind::kSymlink || entry.kind == TarEntry::Kind::kHardLink;
}
// The cleaned path in the archive to which a link leads. Errors: kInvalid.
Result<std::string> linked_path(const TarEntry& link);

}  // namespace es::layers
