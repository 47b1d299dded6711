#include "platform/linux/mirrors/archive_changes.h"

#include <sys/types.h>
#if __has_include(<sys/sysmacros.h>)
#include <sys/sysmacros.h>
#endif

#include "core/wire/codec.h"
#include "platform/linux/layers/tar_reader.h"

namespace es::mirrors {

namespace {

using layers::TarEntry;

constexpr size_t kDirectoryBytes = 128;  // of memory, beside its path and its attributes

std::string replace_each(std::string text, std::string_view from, std::string_view to) {
  for (size_t at = 0; (at = text.find(from, at)) != text.npos; at += to.size())
    text.replace(at, from.size(), to);
  return text;
}

class ChangeReader {
 public:
  ChangeReader(layers::ByteSource& archive, const layers::RootedDir* root, const ApplyChange& apply)
      : root_(root), tar_(archive), apply_(apply) {}

  Status run() {
    for (TarEntry entry;;) {
      ES_TRY(const bool has_entry, tar_.next(entry));
      if (!has_entry) break;
      ES_CHECK(add(entry));
    }
    if (!tar_.has_end_marker()) return invalid("not a complete tar archive: its end is missing");
    for (const auto& [path, attributes] : directories_)
      ES_CHECK(apply_(wire::decode<Record>(attributes).value()));
    return {};
  }

 private:
  Status add(const TarEntry& entry) {
    ES_TRY(const std::string path, layers::RootedDir::clean(entry.path));
    const auto kind = static_cast<size_t>(entry.kind);
    Record change{Record::kCreate, path, entry.target,
                  kind < kFileTypes.size() ? kFileTypes[kind] : 0};
    if (change.type == 0 || (path.empty() && change.type != S_IFDIR) || entry.size > kMaxFileBytes)
      return about_file(path, invalid("a volume cannot hold a file of this type or size there"));
    if (change.type == kHardLink) {
      ES_TRY(change.target, layers::RootedDir::clean(entry.target));
      if (change.target == path) return {};  // tar was given the file twice
    }
    if (change.type == S_IFCHR || change.type == S_IFBLK)
      change.target = std::to_string(makedev(entry.device_major, entry.device_minor));
    if (root_ != nullptr && (change.type != S_IFDIR || !root_->directory(path).ok())) {
      ES_CHECK(root_->create_parents(path));
      ES_CHECK(apply_(change));
      directories_.erase(path);
    }
    if (change.type == kHardLink) return {};
    if (change.type == S_IFREG) ES_CHECK(fill(path, entry.size));
    const WallTime time = to_wall_time(entry.modified);
    change.kind = Record::kSetAttributes;
    change.attributes = {entry.mode, entry.uid, entry.gid, time, time};
    for (const auto& [name, value] : entry.xattrs)
      change.attributes.xattrs[replace_each(replace_each(name, "%3D", "="), "%25", "%")] = value;
    if (change.type != S_IFDIR) return apply_(change);
    directory_bytes_ += (directories_[path] = wire::encode(change)).size() * 2 + kDirectoryBytes;
    return directory_bytes_ <= kMaxWaitingDirectoryBytes ? Status()
                                                         : finish_directories_before(path);
  }

  // An archive in any usual order does not return to a directory that is no prefix of `path`.
  Status finish_directories_before(const std::string& path) {
    directory_bytes_ = 0;
    for (auto& [directory, attributes] : std::exchange(directories_, {})) {
      if (path.starts_with(directory))
        directories_[directory] = std::move(attributes);
      else
        ES_CHECK(apply_(wire::decode<Record>(attributes).value()));
    }
    return {};
  }

  Status fill(const std::string& path, uint64_t size) {
    ES_CHECK(apply_({.kind = Record::kResize, .path = path, .length = size}));
    for (;;) {
      ES_TRY(const layers::TarReader::Chunk chunk, tar_.content());
      if (chunk.bytes.empty()) return {};
      if (chunk.offset > size) return about_file(path, invalid("its map of holes is damaged"));
      ES_CHECK(apply_({.kind = Record::kWrite,
                       .path = path,
                       .offset = chunk.offset,
                       .length = chunk.bytes.size(),
                       .data = std::string(chunk.bytes)}));
    }
  }

  const layers::RootedDir* root_;
  layers::TarReader tar_;
  const ApplyChange& apply_;
  Labels
      directories_;  // the encoded attributes, by path; they are set when nothing changes any more
  size_t directory_bytes_ = 0;
};

}  // namespace

std::string escaped_xattr_name(const std::string& name) {
  return replace_each(replace_each(name, "%", "%25"), "=", "%3D");
}

Status read_changes(layers::ByteSource& archive, const layers::RootedDir* root,
                    const ApplyChange& apply) {
  return ChangeReader(archive, root, apply).run();
}

Status check_volume_archive(layers::ByteSource& archive) {
  return read_changes(archive, nullptr, [](const Record&) { return Status(); });
}

}  // namespace es::mirrors
