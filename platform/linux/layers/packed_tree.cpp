#include "platform/linux/layers/packed_tree.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <zstd.h>

#include <algorithm>
#include <memory>
#include <set>

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/tree_extractor.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::layers {

namespace {

Error tree_too_large() { return over_limit("the archive is too large"); }

class EmptyDirectoryArchive final : public TarWriter {
 public:
  explicit EmptyDirectoryArchive(uint32_t mode) : mode_(mode) {}

 private:
  Result<std::optional<Member>> next_member() override {
    if (std::exchange(is_written_, true)) return std::optional<Member>();
    Member root;
    root.entry.kind = TarEntry::Kind::kDirectory;
    root.entry.path = kArchiveRoot + std::string("/");
    root.entry.mode = mode_;
    return std::optional(std::move(root));
  }

  uint32_t mode_;
  bool is_written_ = false;
};

Result<std::string> compress_archive(ByteSource& archive) {
  constexpr int kLevel = 1;
  ES_TRY(const std::string tar, read_all(archive, kMaxMountedArchiveBytes));
  std::string packed(ZSTD_compressBound(tar.size()), '\0');
  const size_t size = ZSTD_compress(packed.data(), packed.size(), tar.data(), tar.size(), kLevel);
  ES_ASSERT(!ZSTD_isError(size));
  packed.resize(size);
  return packed;
}

// Passes on its input, but ends with kLimit after a number of bytes.
class LimitedSource final : public ByteSource {
 public:
  LimitedSource(ByteSource& from, size_t max_bytes) : from_(from), rest_bytes_(max_bytes) {}

  Result<std::string_view> next() override {
    ES_TRY(const std::string_view chunk, from_.next());
    if (chunk.size() > rest_bytes_) return tree_too_large();
    rest_bytes_ -= chunk.size();
    return chunk;
  }

 private:
  ByteSource& from_;
  size_t rest_bytes_;
};

}  // namespace

// The parents of an emptied path are listed even if they do not exist.
Status SortedWalk::push_names(const std::string& directory, bool exists) {
  std::set<std::string, std::greater<>> paths;
  for (const std::string& one : emptied_) {
    if (one.starts_with(directory + "/"))
      paths.insert(one.substr(0, one.find('/', directory.size() + 1)));
  }
  if (exists) {
    os::DirectoryReader names(top_ + directory);
    while (const dirent* one = names ? names.next() : nullptr)
      paths.insert(directory + "/" + one->d_name);
    if (errno != 0) return os::os_error("cannot read " + top_ + directory);
  }
  pending_.insert(pending_.end(), paths.begin(), paths.end());
  return {};
}

Result<std::optional<TarEntry>> SortedWalk::next() {
  while (!pending_.empty()) {
    TarEntry entry;
    entry.path = std::move(pending_.back());
    pending_.pop_back();
    const std::string path = top_ + entry.path;
    struct stat info{};
    const bool is_emptied = std::ranges::count(emptied_, entry.path) > 0;
    const bool exists =
        !is_emptied && (entry.path.empty() && !is_exact_ ? stat : lstat)(path.c_str(), &info) == 0;
    if (!exists && !is_emptied && (errno != ENOENT || entry.path.empty()))
      return os::os_error("cannot read " + path);
    if (!exists) info.st_mode = S_IFDIR | 0755;
    entry.mode = info.st_mode & 07777;
    entry.uid = info.st_uid;
    entry.gid = info.st_gid;
    entry.modified.tv_sec = info.st_mtime;
    if (S_ISREG(info.st_mode)) {
      entry.kind = TarEntry::Kind::kFile;
      entry.size = static_cast<uint64_t>(info.st_size);
    } else if (S_ISLNK(info.st_mode)) {
      entry.kind = TarEntry::Kind::kSymlink;
      entry.target = os::link_target(AT_FDCWD, path);
    } else if (S_ISFIFO(info.st_mode) && is_exact_) {
      entry.kind = TarEntry::Kind::kFifo;
    } else if (S_ISDIR(info.st_mode)) {
      entry.kind = TarEntry::Kind::kDirectory;
      if (!is_emptied) ES_CHECK(push_names(entry.path, exists));
    }
    if (entry.kind != TarEntry::Kind::kOther) return std::optional(std::move(entry));
  }
  return std::optional<TarEntry>();
}

Result<std::unique_ptr<ByteSource>> SortedWalk::open(const TarEntry& file) const {
  ES_TRY(os::FileHandle opened, os::open_file(top_ + file.path, O_RDONLY));
  return std::unique_ptr<ByteSource>(std::make_unique<FilePart>(std::move(opened)));
}

Result<std::optional<TarWriter::Member>> PackedTree::next_member() {
  ES_TRY(std::optional<TarEntry> entry, walk_.next());
  if (!entry) return std::optional<Member>();
  Member member{*entry, nullptr};
  if (entry->kind == TarEntry::Kind::kFile) {
    ES_TRY(member.content, walk_.open(*entry));
  }
  member.entry.path =
      top_name_ + entry->path + (entry->kind == TarEntry::Kind::kDirectory ? "/" : "");
  if (!has_times_) member.entry.modified = {};
  return std::optional(std::move(member));
}

Result<std::string> pack_tree(SortedWalk walk) {
  PackedTree archive(std::move(walk), false);
  return compress_archive(archive);
}

std::string pack_empty_directory(uint32_t mode) {
  EmptyDirectoryArchive archive(mode);
  return compress_archive(archive).value();
}

Status unpack_tree(std::string archive, const std::string& directory, size_t max_archive_bytes) {
  ES_TRY(const os::FileHandle parent, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  StringSource packed(std::move(archive));
  Decompressor plain(packed);
  LimitedSource limited(plain, max_archive_bytes);
  // Web servers derive ETags from the time, so another content must not have the same one.
  const auto adapt = [](TarEntry& entry) { entry.modified = {0, UTIME_NOW}; };
  ES_CHECK(extract_tree(limited, parent.get(), ".", os::Links::kRefused, adapt));
  // A bind mount would follow a link to any file of the node.
  struct stat info{};
  if (fstatat(parent.get(), kArchiveRoot, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
      (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode)))
    return {};
  return invalid(std::string("the archive has no file or directory named ") + kArchiveRoot);
}

}  // namespace es::layers
