#include "platform/linux/mirrors/volume_archive.h"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <algorithm>

#include "platform/linux/layers/decompressor.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "platform/linux/mirrors/tree_writer.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::mirrors {

namespace {

using layers::TarEntry;

constexpr size_t kMaxExtents = 1 << 20;  // of one file

// Returns `prefix`, and then the data of the extents.
class ExtentSource final : public layers::ByteSource {
 public:
  ExtentSource(std::string prefix, os::FileHandle file, std::vector<Extent> extents)
      : chunk_(std::move(prefix)), file_(std::move(file)), extents_(std::move(extents)) {}

  Result<std::string_view> next() override {
    if (std::exchange(is_first_, false) && !chunk_.empty()) return std::string_view(chunk_);
    while (next_ < extents_.size() && extents_[next_].begin == extents_[next_].end) ++next_;
    if (next_ == extents_.size()) return std::string_view();
    Extent& extent = extents_[next_];
    chunk_.resize(
        static_cast<size_t>(std::min<uint64_t>(extent.end - extent.begin, kMaxWriteBytes)));
    const ssize_t size =
        pread(file_.get(), chunk_.data(), chunk_.size(), static_cast<off_t>(extent.begin));
    if (size < 0) return os::os_error("cannot read a file of the volume");
    extent.begin += static_cast<size_t>(size);
    return std::string_view(chunk_.data(), static_cast<size_t>(size));
  }

 private:
  std::string chunk_;
  os::FileHandle file_;
  std::vector<Extent> extents_;
  size_t next_ = 0;
  bool is_first_ = true;
};

// A file with holes has GNU tar's sparse format 1.0: a map, and then its data.
Result<std::unique_ptr<layers::ByteSource>> open_content(const Node& node, TarEntry& entry,
                                                         Labels& pax) {
  ES_TRY(os::FileHandle file, node.reopen(O_RDONLY));
  const auto size = static_cast<uint64_t>(node.info.st_size);
  std::vector<Extent> extents;
  for (uint64_t at = 0; at < size; at = extents.back().end) {
    if (extents.size() == kMaxExtents) return over_limit("it has too many holes");
    ES_TRY(const Extent extent, next_extent(file.get(), at, size));
    extents.push_back(extent);
    entry.size += extent.end - extent.begin;
  }
  std::string map;
  if (entry.size != size) {
    map = std::to_string(extents.size()) + "\n";
    for (const Extent& one : extents)
      map += std::to_string(one.begin) + "\n" + std::to_string(one.end - one.begin) + "\n";
    map.append(-map.size() % 512, '\0');
    entry.size += map.size();
    pax["GNU.sparse.major"] = "1";
    pax["GNU.sparse.minor"] = "0";
    pax["GNU.sparse.realsize"] = std::to_string(size);
    pax["GNU.sparse.name"] = std::exchange(entry.path, "./GNUSparseFile.0/sparse");
  }
  return std::unique_ptr<layers::ByteSource>(
      new ExtentSource(std::move(map), std::move(file), std::move(extents)));
}

std::string decimal_seconds(WallTime time) {
  const int64_t ns = std::abs(time.ns);
  return (time.ns < 0 ? "-" : "") + std::to_string(ns / seconds(1).ns) + "." +
         std::to_string(ns % seconds(1).ns + seconds(1).ns).substr(1);
}

// Applies changes to a new tree, as long as the disk has room.
class TreeBuilder {
 public:
  explicit TreeBuilder(const layers::RootedDir& root) : writer_(root), space_(root.descriptor()) {}

  Status apply(const Record& change) {
    if (!change.is_change()) return {};
    ES_CHECK(space_.take(SpaceBudget::need_of(change)));
    ES_CHECK(writer_.apply(change));
    return writer_.refused_attribute();
  }

 private:
  TreeWriter writer_;
  SpaceBudget space_;
};

}  // namespace

VolumeArchive::VolumeArchive(const layers::RootedDir& root, Entries entries,
                             std::function<Status()> at_end, const std::string& data_path)
    : root_(root), entries_(std::move(entries)), at_end_(std::move(at_end)) {
  if (data_path.ends_with("/_data"))
    merge_record_ =
        os::read_file(data_path + "/.." + volumes::kMergeRecordFile, layers::kMaxFileListBytes)
            .value_or("");
}

Result<std::optional<VolumeArchive::Member>> VolumeArchive::next_member() {
  while (!entries_.empty()) {
    const auto next = entries_.extract(entries_.begin());
    Result<Member> member = describe(next.key(), next.mapped());
    if (!member.ok()) return about_file(next.key(), member.error());
    if (member->entry.kind != TarEntry::Kind::kOther) return std::optional(*std::move(member));
  }
  if (!merge_record_.empty())
    return std::optional(text_member(kMergeRecordMember, std::exchange(merge_record_, {})));
  ES_CHECK(at_end_());
  return std::optional<Member>();
}

Result<VolumeArchive::Member> VolumeArchive::describe(const std::string& path,
                                                      const Entry& entry) const {
  ES_TRY(const Node node, Node::open(root_, path));
  ES_TRY(const Attributes attributes, node.attributes());
  Member member;
  if (node.type() == S_IFSOCK) return member;
  TarEntry& out = member.entry;
  out.kind =
      static_cast<TarEntry::Kind>(std::ranges::find(kFileTypes, entry.type) - kFileTypes.begin());
  out.path = "./" + path + (entry.type == S_IFDIR && !path.empty() ? "/" : "");
  out.target = entry.type == kHardLink ? "./" + entry.target
               : entry.type == S_IFLNK ? entry.target
                                       : "";
  out.mode = attributes.mode;
  out.uid = attributes.uid;
  out.gid = attributes.gid;
  out.modified = node.info.st_mtim;
  out.device_major = major(node.info.st_rdev);
  out.device_minor = minor(node.info.st_rdev);
  member.pax["mtime"] = decimal_seconds(attributes.modified_at);
  if (entry.type == kHardLink) return member;
  for (const auto& [name, value] : attributes.xattrs)
    member.pax["SCHILY.xattr." + escaped_xattr_name(name)] = value;
  if (entry.type == S_IFREG) {
    ES_TRY(member.content, open_content(node, out, member.pax));
  }
  return member;
}

Status unpack_volume(layers::ByteSource& archive, const layers::RootedDir& root) {
  layers::Decompressor plain(archive);
  if (fchmod(root.descriptor(), 0755) != 0) return os::os_error("cannot prepare the volume");
  TreeBuilder builder(root);
  ES_CHECK(read_changes(plain, &root, [&](const Record& change) { return builder.apply(change); }));
  ES_CHECK(layers::skip_all(plain));
  return syncfs(root.descriptor()) == 0 ? Status() : os::os_error("cannot sync the volume");
}

Status copy_volume(const layers::RootedDir& from, const layers::RootedDir& to, Writers& writers,
                   const os::Cancellation& cancellation) {
  TreeIndex index;
  TreeBuilder builder(to);
  TreeDiffer differ(
      from, index, [&](const Record& change) { return builder.apply(change); }, cancellation);
  ES_CHECK(run_rounds({&differ}, [] { return Status(); }, false, writers));
  return {};
}

}  // namespace es::mirrors
