#include "services/client/backup/saved_tree.h"

#include <algorithm>

#include "platform/linux/mirrors/archive_changes.h"
#include "platform/linux/mirrors/file_archive.h"

namespace es::client::backup {

namespace {

constexpr size_t kFragmentBytes = 80;

Error misfit(const std::string& path) {
  return mirrors::about_file(path, invalid("a change does not fit the files"));
}

}  // namespace

class SavedTree::Archive final : public mirrors::FileArchive {
 public:
  Archive(std::map<std::string, File> files, std::string merge_record, ReadWrite read)
      : FileArchive(std::move(merge_record)), files_(std::move(files)), read_(std::move(read)) {}

 private:
  Result<std::optional<mirrors::ArchivedFile>> next_file() override {
    if (next_ == files_.end()) return std::optional<mirrors::ArchivedFile>();
    const std::string& path = next_->first;
    const File& file = (next_++)->second;
    mirrors::ArchivedFile out{path, file.type, file.target, file.attributes, file.size_bytes};
    if (file.type == mirrors::kHardLink) {
      const auto first = files_.find(file.target);
      if (first == files_.end() || first->first >= path || first->second.type == S_IFDIR)
        return misfit(path);
      out.attributes = first->second.attributes;
    }
    for (const auto& [begin, fragment] : file.fragments) {
      if (out.extents.empty() || out.extents.back().end != begin) out.extents.push_back({begin});
      out.extents.back().end = fragment.end;
    }
    out.read = [this, &file](mirrors::Extent range) -> Result<std::string> {
      const Fragment& fragment = std::prev(file.fragments.upper_bound(range.begin))->second;
      ES_TRY(const mirrors::Record* const write, read_(fragment.location));
      return write->data.substr(
          static_cast<size_t>(range.begin - write->offset),
          static_cast<size_t>(std::min(range.end, fragment.end) - range.begin));
    };
    return std::optional(std::move(out));
  }

  const std::map<std::string, File> files_;
  std::map<std::string, File>::const_iterator next_ = files_.begin();
  const ReadWrite read_;
};

size_t SavedTree::memory_of(const std::string& path, const File& file) {
  constexpr size_t kFileBytes = 256;
  constexpr size_t kXattrBytes = 96;
  size_t bytes =
      kFileBytes + path.size() + file.target.size() + file.fragments.size() * kFragmentBytes;
  for (const auto& [name, value] : file.attributes.xattrs)
    bytes += kXattrBytes + name.size() + value.size();
  return bytes;
}

Status SavedTree::apply(mirrors::Record change, std::optional<WriteLocation> location) {
  ES_CHECK(mirrors::unpack_change(change));
  if (change.kind == mirrors::Record::kRename) return rename(change.target, change.path);
  if (change.kind != mirrors::Record::kRemove && change.kind != mirrors::Record::kCreate)
    return change_file(change, location);
  remove(change.path);
  if (change.kind == mirrors::Record::kRemove) return {};
  if (change.type != S_IFSOCK && std::ranges::count(mirrors::kFileTypes, change.type) == 0)
    return misfit(change.path);
  return insert(change.path, {change.type, change.target});
}

Status SavedTree::insert(const std::string& path, File file) {
  const auto parent = files_.find(layers::parent_path(path));
  if (parent == files_.end() || parent->second.type != S_IFDIR || files_.contains(path))
    return misfit(path);
  memory_bytes_ += memory_of(path, file);
  files_.emplace(path, std::move(file));
  return {};
}

void SavedTree::remove(const std::string& path) {
  const auto erase = [this](auto file) {
    memory_bytes_ -= memory_of(file->first, file->second);
    return files_.erase(file);
  };
  const std::string prefix = path + '/';
  for (auto file = files_.lower_bound(prefix);
       file != files_.end() && file->first.starts_with(prefix);)
    file = erase(file);
  if (const auto file = files_.find(path); file != files_.end()) erase(file);
}

Status SavedTree::rename(const std::string& from, const std::string& to) {
  const auto moved = files_.extract(from);
  if (!moved || moved.mapped().type != S_IFREG) return misfit(from);
  memory_bytes_ -= memory_of(from, moved.mapped());
  for (size_t slash = to.find('/'); slash != to.npos; slash = to.find('/', slash + 1)) {
    if (!files_.contains(to.substr(0, slash))) ES_CHECK(insert(to.substr(0, slash), {S_IFDIR}));
  }
  return insert(to, std::move(moved.mapped()));
}

Status SavedTree::change_file(const mirrors::Record& change,
                              const std::optional<WriteLocation>& location) {
  const auto found = files_.find(change.path);
  const bool is_content = change.kind != mirrors::Record::kSetAttributes;
  if (found == files_.end() || (is_content && found->second.type != S_IFREG))
    return misfit(change.path);
  File& file = found->second;
  const size_t before_bytes = memory_of(change.path, file);
  const mirrors::Extent range{change.offset, change.offset + change.length};
  if (!is_content) {
    file.attributes = change.attributes;
  } else if (change.kind == mirrors::Record::kResize) {
    file.size_bytes = change.length;
    cut_out(file, {change.length, UINT64_MAX});
  } else {
    if (change.length == 0 || range.end > file.size_bytes) return misfit(change.path);
    cut_out(file, range);
    if (change.kind == mirrors::Record::kWrite && location)
      file.fragments[range.begin] = {range.end, *location};
  }
  memory_bytes_ = memory_bytes_ + memory_of(change.path, file) - before_bytes;
  return {};
}

void SavedTree::cut_out(File& file, mirrors::Extent range) {
  auto& fragments = file.fragments;
  for (const uint64_t edge : {range.begin, range.end}) {
    const auto after = fragments.lower_bound(edge);
    if (after == fragments.begin()) continue;
    if (Fragment& before = std::prev(after)->second; before.end > edge)
      fragments[edge] = {std::exchange(before.end, edge), before.location};
  }
  fragments.erase(fragments.lower_bound(range.begin), fragments.lower_bound(range.end));
}

Status SavedTree::add_indexed(const mirrors::Record& entry) {
  if (entry.path.empty()) return {};
  ES_CHECK(apply({mirrors::Record::kCreate, entry.path, entry.target, entry.type}, std::nullopt));
  if (entry.type != S_IFREG) return {};
  return apply({.kind = mirrors::Record::kResize, .path = entry.path, .length = entry.length},
               std::nullopt);
}

bool SavedTree::has_indexed(const mirrors::Record& entry) const {
  const auto file = files_.find(entry.path);
  return file != files_.end() &&
         std::tie(file->second.type, file->second.target, file->second.size_bytes) ==
             std::tie(entry.type, entry.target, entry.length);
}

std::unique_ptr<layers::ByteSource> SavedTree::into_archive(std::string merge_record,
                                                            ReadWrite read) && {
  return std::make_unique<Archive>(std::move(files_), std::move(merge_record), std::move(read));
}

}  // namespace es::client::backup
