#include "platform/linux/layers/archive_file.h"

#include "platform/linux/layers/rooted_dir.h"

namespace es::layers {

namespace {

constexpr size_t kTarBlockBytes = 512;

bool is_layer(std::string_view start) {
  const bool compressed = start.starts_with("\x1f\x8b") || start.starts_with("\x28\xb5\x2f\xfd");
  const bool tar = start.size() >= kTarBlockBytes && start.substr(257, 5) == "ustar";
  // Some builders write an empty layer as a file without bytes.
  const bool empty_tar = (start.empty() || start.size() >= kTarBlockBytes) &&
                         start.find_first_not_of('\0') == start.npos;
  return compressed || tar || empty_tar;
}

bool is_json(std::string_view start) {
  const size_t first = start.find_first_not_of(" \t\r\n");
  return first != start.npos && (start[first] == '{' || start[first] == '[');
}

}  // namespace

Result<ArchiveFile::Type> ArchiveFile::type() {
  while (start_.size() < kTarBlockBytes) {
    ES_TRY(const std::string_view chunk, read());
    if (chunk.empty()) break;
    start_ += chunk;
  }
  return is_layer(start_) ? Type::kLayer : is_json(start_) ? Type::kDocument : Type::kOther;
}

Result<std::string_view> ArchiveFile::next() {
  if (start_.empty()) return read();
  first_ = std::exchange(start_, {});
  return std::string_view(first_);
}

Result<std::string_view> ArchiveFile::read() {
  ES_TRY(const TarReader::Chunk chunk, tar_->content());
  if (chunk.bytes.empty()) return std::string_view();
  if (chunk.offset != end_) return invalid("a sparse file in an image archive");
  end_ += chunk.bytes.size();
  return chunk.bytes;
}

Result<std::string> linked_path(const TarEntry& link) {
  const bool is_in_sibling =
      link.kind == TarEntry::Kind::kSymlink && link.target.starts_with("../");
  return RootedDir::clean(std::string_view(link.target).substr(is_in_sibling ? 3 : 0));
}

}  // namespace es::layers
