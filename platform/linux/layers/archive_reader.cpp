#include "platform/linux/layers/archive_reader.h"

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/rooted_dir.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::layers {

namespace {

constexpr size_t kTarBlockBytes = 512;

// A file of the archive. start() shows its first block without consuming it.
class FileSource final : public ByteSource {
 public:
  explicit FileSource(TarReader& tar) : tar_(&tar) {}

  Result<std::string_view> start() {
    while (start_.size() < kTarBlockBytes) {
      ES_TRY(const std::string_view chunk, read());
      if (chunk.empty()) break;
      start_ += chunk;
    }
    return std::string_view(start_);
  }

  Result<std::string_view> next() override {
    if (start_.empty()) return read();
    first_ = std::exchange(start_, {});
    return std::string_view(first_);
  }

 private:
  Result<std::string_view> read() {
    ES_TRY(const TarReader::Chunk chunk, tar_->content());
    if (chunk.bytes.empty()) return std::string_view();
    if (chunk.offset != end_) return invalid("a sparse file in an image archive");
    end_ += chunk.bytes.size();
    return chunk.bytes;
  }

  TarReader* tar_;
  std::string start_;
  std::string first_;
  uint64_t end_ = 0;
};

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
  if (files >= limits_->max_files) return Error{Errc::kLimit, "the archive has too many files"};
  // Old versions of docker save write a layer once, and links to it.
  if (entry.kind == TarEntry::Kind::kSymlink || entry.kind == TarEntry::Kind::kHardLink) {
    std::string target = entry.target;
    if (entry.kind == TarEntry::Kind::kSymlink && target.starts_with("../")) target.erase(0, 3);
    ES_TRY(contents_.links[path], RootedDir::clean(target));
    return {};
  }
  if (entry.kind != TarEntry::Kind::kFile) return {};
  if (contents_.documents.contains(path) || contents_.layers.contains(path))
    return invalid("is listed twice in the archive");

  FileSource file(tar);
  ES_TRY(const std::string_view start, file.start());
  if (is_layer(start)) {
    ES_TRY(const std::string directory, (*make_directory_)());
    ES_TRY(contents_.layers[path], unpack_blob(file, directory, limits_->layer));
  } else if (is_json(start)) {
    ES_TRY(std::string text, es::layers::read_all(file, limits_->max_document_bytes));
    documents_bytes_ += text.size();
    if (documents_bytes_ > limits_->max_documents_bytes)
      return Error{Errc::kLimit, "too many bytes of JSON"};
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
    FileSource file(tar);
    ES_TRY(const std::string content, read_all(file, max_bytes));
    take(content);
  }
}

}  // namespace es::layers
