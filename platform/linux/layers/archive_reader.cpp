#include "platform/linux/layers/archive_reader.h"

#include "platform/linux/layers/archive_file.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

namespace {

class Reader {
 public:
  Reader(const ArchiveLimits& limits, const std::function<Result<std::string>()>& make_directory)
      : limits_(&limits), make_directory_(&make_directory) {}

  Status read(const TarEntry& entry, TarReader& tar);
  ArchiveContents take() { return std::move(contents_); }

 private:
  const ArchiveLimits* limits_;
  const std::function<Result<std::string>()>* make_directory_;
  ArchiveContents contents_;
  size_t documents_bytes_ = 0;
};

Status Reader::read(const TarEntry& entry, TarReader& tar) {
  ES_TRY(const std::string path, RootedDir::clean(entry.path));
  const size_t files =
      contents_.documents.size() + contents_.layers.size() + contents_.links.size();
  if (files >= limits_->max_files) return over_limit("the archive has too many files");
  if (is_link(entry)) {
    ES_TRY(contents_.links[path], linked_path(entry));
    return {};
  }
  if (entry.kind != TarEntry::Kind::kFile) return {};
  if (contents_.documents.contains(path) || contents_.layers.contains(path))
    return invalid("is listed twice in the archive");

  ArchiveFile file(tar);
  ES_TRY(const ArchiveFile::Type type, file.type());
  if (type == ArchiveFile::Type::kLayer) {
    ES_TRY(const std::string directory, (*make_directory_)());
    ES_TRY(contents_.layers[path], unpack_blob(file, directory, limits_->layer));
  } else if (type == ArchiveFile::Type::kDocument) {
    ES_TRY(std::string text, es::layers::read_all(file, limits_->max_document_bytes));
    documents_bytes_ += text.size();
    if (documents_bytes_ > limits_->max_documents_bytes)
      return over_limit("too many bytes of JSON");
    contents_.documents[path] = std::move(text);
  }
  return {};
}

}  // namespace

Result<ArchiveContents> read_archive(ByteSource& archive, const ArchiveLimits& limits,
                                     const std::function<Result<std::string>()>& make_directory) {
  Decompressor decompressor(archive);
  TarReader tar(decompressor);
  Reader reader(limits, make_directory);
  TarEntry entry;
  for (;;) {
    ES_TRY(const bool has_entry, tar.next(entry));
    if (!has_entry) break;
    if (Status status = reader.read(entry, tar); !status.ok()) {
      Error error = std::move(status).error();
      error.message = "image archive, " + entry.path.substr(0, 200) + ": " + error.message;
      return error;
    }
  }
  ES_CHECK(skip_all(decompressor));
  return reader.take();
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
