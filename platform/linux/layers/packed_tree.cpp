#include "platform/linux/layers/packed_tree.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <zstd.h>

#include <algorithm>
#include <map>
#include <memory>

#include "core/model/config_archive.h"
#include "platform/linux/layers/decompressor.h"
#include "platform/linux/layers/tree_archive.h"
#include "platform/linux/layers/tree_extractor.h"
#include "platform/linux/os/file.h"

namespace es::layers {

namespace {

Error tree_too_large() { return {Errc::kLimit, "the archive is too large"}; }

// An archive whose members are in memory, in the order of their paths.
class SortedArchive final : public TarWriter {
 public:
  void add_directory(const std::string& path, uint32_t mode) {
    TarEntry entry;
    entry.kind = TarEntry::Kind::kDirectory;
    entry.path = path + "/";
    entry.mode = mode;
    members_.try_emplace(entry.path, Member{entry, nullptr});
  }

  Status add_tree(TreeArchive& tree, const std::vector<std::string>& emptied, TreeLimits limits) {
    constexpr size_t kMinMemberBytes = 512;
    for (uint64_t content_bytes = 0;;) {
      ES_TRY(std::optional<Member> member, tree.next_member());
      if (!member) return {};
      TarEntry& entry = member->entry;
      if (std::ranges::any_of(emptied, [&](const std::string& path) {
            return (entry.path + "/").starts_with(kArchiveRoot + path + "/");
          })) {
        tree.skip_content_of(entry);
        continue;
      }
      content_bytes += entry.size;
      if (content_bytes > limits.content_bytes ||
          members_.size() * kMinMemberBytes > limits.archive_bytes)
        return tree_too_large();
      entry.modified = {};
      if (member->content) {
        ES_TRY(std::string content, read_all(*member->content, limits.content_bytes));
        member->content = std::make_unique<StringSource>(std::move(content));
      }
      const std::string path = entry.path;
      members_.emplace(path, std::move(*member));
    }
  }

  Result<std::string> compress(size_t max_archive_bytes) {
    constexpr int kLevel = 1;
    ES_TRY(const std::string tar, read_all(*this, max_archive_bytes));
    std::string packed(ZSTD_compressBound(tar.size()), '\0');
    const size_t size = ZSTD_compress(packed.data(), packed.size(), tar.data(), tar.size(), kLevel);
    ES_ASSERT(!ZSTD_isError(size));
    packed.resize(size);
    return packed;
  }

 private:
  Result<std::optional<Member>> next_member() override {
    if (members_.empty()) return std::optional<Member>();
    return std::optional(std::move(members_.extract(members_.begin()).mapped()));
  }

  std::map<std::string, Member> members_;
};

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

Result<std::string> pack_tree(const std::string& path, const std::vector<std::string>& emptied,
                              TreeLimits limits) {
  ES_TRY(os::FileHandle top, os::open_file(path, O_PATH));
  TreeArchive tree(std::move(top), kArchiveRoot);
  SortedArchive archive;
  ES_CHECK(archive.add_tree(tree, emptied, limits));
  for (const std::string& one : emptied) archive.add_directory(kArchiveRoot + one, 0755);
  return archive.compress(limits.archive_bytes);
}

std::string pack_empty_directory(uint32_t mode) {
  SortedArchive archive;
  archive.add_directory(kArchiveRoot, mode);
  return archive.compress(kMaxMountedArchiveBytes).value();
}

Status unpack_tree(std::string archive, const std::string& directory, size_t max_archive_bytes,
                   std::optional<FileOwner> owner) {
  ES_TRY(const os::FileHandle parent, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  StringSource packed(std::move(archive));
  Decompressor plain(packed);
  LimitedSource limited(plain, max_archive_bytes);
  const auto adapt = [&](TarEntry& entry) {
    // Web servers derive ETags from the time, so another content must not have the same one.
    entry.modified = {0, UTIME_NOW};
    if (!owner) return;
    entry.uid = owner->uid;
    entry.gid = owner->gid;
  };
  ES_CHECK(extract_tree(limited, parent.get(), ".", os::Links::kRefused, adapt));
  // A bind mount would follow a link to any file of the node.
  struct stat info{};
  if (fstatat(parent.get(), kArchiveRoot, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
      (S_ISREG(info.st_mode) || S_ISDIR(info.st_mode)))
    return {};
  return invalid(std::string("the archive has no file or directory named ") + kArchiveRoot);
}

}  // namespace es::layers
