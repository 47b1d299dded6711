#include "platform/linux/layers/archive_reader.h"

#include "platform/linux/layers/archive_file.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/layer_packer.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

namespace {

Status read_entry(const TarEntry& entry, TarReader& tar, const ArchiveLimits& limits,
                  const LayerStore& store, ArchiveContents& contents) {
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  const size_t files = contents.documents.size() + contents.layers.size() + contents.links.size();
  if (files >= limits.max_files) return over_limit("the archive has too many files");
  // Even a file that is skipped costs the time to decompress it.
  if (entry.size > kMaxArchiveBytes) return over_limit("it is larger than 16 GiB");
  if (is_link(entry)) {
    ES_TRY(contents.links[path], linked_path(entry));
    return {};
  }
  if (entry.kind != TarEntry::Kind::kFile) return {};
  if (contents.documents.contains(path) || contents.layers.contains(path))
    return invalid("is listed twice in the archive");

  ArchiveFile file(tar);
  ES_TRY(const ArchiveFile::Type type, file.type());
  if (type == ArchiveFile::Type::kLayer) {
    ES_TRY(auto layer, store.begin_layer());
    ES_TRY(contents.layers[path], pack_blob(file, store, std::move(layer), limits.layer));
  } else if (type == ArchiveFile::Type::kDocument) {
    ES_TRY(std::string text, read_all(file, limits.max_document_bytes));
    contents.documents_bytes += text.size();
    if (contents.documents_bytes > limits.max_documents_bytes)
      return over_limit("too many bytes of JSON");
    contents.documents[path] = std::move(text);
  }
  return {};
}

}  // namespace

Result<ArchiveContents> read_archive(ByteSource& archive, const LayerStore& store,
                                     const ArchiveLimits& limits) {
  Decompressor decompressor(archive, Decompressor::Crc::kChecked, Decompressor::Budget::kImages);
  TarReader tar(decompressor, kMaxImageHeaderBytes);
  ArchiveContents contents;
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) break;
    if (const Status read = read_entry(entry, tar, limits, store, contents); !read.ok())
      return prefixed("image archive, " + entry.path.substr(0, 200) + ": ", read.error());
  }
  ES_CHECK(skip_all(decompressor));
  return contents;
}

Status scan_archive(ByteSource& archive, size_t max_bytes,
                    const std::function<void(const std::string& content)>& take) {
  Decompressor plain(archive);
  TarReader tar(plain);
  for (TarEntry entry;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) return {};
    if (entry.kind != TarEntry::Kind::kFile || entry.size > max_bytes) continue;
    ArchiveFile file(tar);
    ES_TRY(const std::string content, read_all(file, max_bytes));
    take(content);
  }
}

}  // namespace es::layers
