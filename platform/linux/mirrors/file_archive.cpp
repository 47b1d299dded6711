#include "platform/linux/mirrors/file_archive.h"

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/mirrors/archive_changes.h"

namespace es::mirrors {

namespace {

// Returns `prefix`, and then the data of the extents.
class ExtentSource final : public layers::ByteSource {
 public:
  ExtentSource(std::string prefix, ArchivedFile file)
      : chunk_(std::move(prefix)), file_(std::move(file)) {}

  Result<std::string_view> next() override {
    if (std::exchange(is_first_, false) && !chunk_.empty()) return std::string_view(chunk_);
    std::vector<Extent>& extents = file_.extents;
    while (next_ < extents.size() && extents[next_].begin == extents[next_].end) ++next_;
    if (next_ == extents.size()) return std::string_view();
    Extent& extent = extents[next_];
    ES_TRY(chunk_, file_.read({extent.begin, std::min(extent.end, extent.begin + kMaxWriteBytes)}));
    extent.begin += chunk_.size();
    return std::string_view(chunk_);
  }

 private:
  std::string chunk_;
  ArchivedFile file_;
  size_t next_ = 0;
  bool is_first_ = true;
};

// A file with holes has GNU tar's sparse format 1.0: a map, and then its data.
std::unique_ptr<layers::ByteSource> open_content(ArchivedFile file, layers::TarEntry& entry,
                                                 Labels& pax) {
  for (const Extent& extent : file.extents) entry.size += extent.end - extent.begin;
  std::string map;
  if (entry.size != file.size_bytes) {
    if (file.extents.empty() || file.extents.back().end != file.size_bytes)
      file.extents.push_back({file.size_bytes, file.size_bytes});
    map = std::to_string(file.extents.size()) + "\n";
    for (const Extent& one : file.extents)
      map += std::to_string(one.begin) + "\n" + std::to_string(one.end - one.begin) + "\n";
    map.append(-map.size() % 512, '\0');
    entry.size += map.size();
    pax["GNU.sparse.major"] = "1";
    pax["GNU.sparse.minor"] = "0";
    pax["GNU.sparse.realsize"] = std::to_string(file.size_bytes);
    pax["GNU.sparse.name"] = std::exchange(entry.path, "./GNUSparseFile.0/sparse");
  }
  return std::make_unique<ExtentSource>(std::move(map), std::move(file));
}

std::string decimal_seconds(WallTime time) {
  const int64_t ns = std::abs(std::max(time.ns, -INT64_MAX));
  return (time.ns < 0 ? "-" : "") + std::to_string(ns / seconds(1).ns) + "." +
         std::to_string(ns % seconds(1).ns + seconds(1).ns).substr(1);
}

// The number is a dev_t of Linux, which the macros of a laptop's system would split differently.
void set_device(uint64_t number, layers::TarEntry& entry) {
  entry.device_major = static_cast<uint32_t>((number >> 8 & 0xfff) | (number >> 32 & 0xfffff000));
  entry.device_minor = static_cast<uint32_t>((number & 0xff) | (number >> 12 & 0xffffff00));
}

}  // namespace

Result<std::optional<FileArchive::Member>> FileArchive::next_member() {
  while (has_more_files_) {
    ES_TRY(std::optional<ArchivedFile> file, next_file());
    if (!file)
      has_more_files_ = false;
    else if (file->type == S_IFSOCK)
      sockets_.insert(file->path);
    else if (file->type != kHardLink || !sockets_.contains(file->target))
      return std::optional(member_of(*std::move(file)));
  }
  if (merge_record_.empty()) return std::optional<Member>();
  return std::optional(text_member(kMergeRecordMember, std::exchange(merge_record_, {})));
}

FileArchive::Member FileArchive::member_of(ArchivedFile file) {
  Member member;
  layers::TarEntry& entry = member.entry;
  entry.kind = static_cast<layers::TarEntry::Kind>(std::ranges::find(kFileTypes, file.type) -
                                                   kFileTypes.begin());
  entry.path = "./" + file.path + (file.type == S_IFDIR && !file.path.empty() ? "/" : "");
  if (file.type == kHardLink) entry.target = "./" + file.target;
  if (file.type == S_IFLNK) entry.target = file.target;
  if (file.type == S_IFCHR || file.type == S_IFBLK)
    set_device(leading_number<uint64_t>(file.target), entry);
  entry.mode = file.attributes.mode & 07777;
  entry.uid = file.attributes.uid;
  entry.gid = file.attributes.gid;
  entry.modified.tv_sec = file.attributes.modified_at.ns / seconds(1).ns;
  member.pax["mtime"] = decimal_seconds(file.attributes.modified_at);
  if (file.type == kHardLink) return member;
  for (const auto& [name, value] : file.attributes.xattrs)
    member.pax["SCHILY.xattr." + escaped_xattr_name(name)] = value;
  if (file.type == S_IFREG) member.content = open_content(std::move(file), entry, member.pax);
  return member;
}

}  // namespace es::mirrors
