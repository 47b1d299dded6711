#include "services/client/backup/saved_tree.h"

#include <sys/stat.h>

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/wire/codec.h"
#include "platform/linux/mirrors/archive_changes.h"
#include "platform/linux/mirrors/file_archive.h"
#include "platform/linux/os/file.h"

namespace es::client::backup {

namespace {

using mirrors::KeyRange;

Error misfit(const std::string& path) {
  return mirrors::about_file(path, invalid("a change does not fit the files"));
}

std::string fragment_key(uint64_t content, uint64_t end) {
  std::string key;
  append_big_endian(content, 8, key);
  append_big_endian(end, 8, key);
  return key;
}

KeyRange fragments_after(uint64_t content, uint64_t offset) {
  return {fragment_key(content, offset + 1), fragment_key(content + 1, 0)};
}

}  // namespace

std::string SavedTree::File::to_row() const {
  return mirrors::bytes_of<FileFacts>(*this) + mirrors::bytes_of(target.size()) + target + xattrs;
}

SavedTree::File SavedTree::File::from_row(std::string_view row) {
  const auto facts = mirrors::take_plain<FileFacts>(row);
  const auto target_bytes = mirrors::take_plain<size_t>(row);
  return {facts, std::string(row.substr(0, target_bytes)), std::string(row.substr(target_bytes))};
}

class SavedTree::Archive final : public mirrors::FileArchive {
 public:
  Archive(SavedTree tree, std::string merge_record, ReadWrite read)
      : FileArchive(std::move(merge_record)), tree_(std::move(tree)), read_(std::move(read)) {}

 private:
  static mirrors::Attributes attributes_of(const File& file) {
    return {file.mode, file.uid,
            file.gid,  file.modified_at,
            {},        wire::decode<mirrors::Attributes>(file.xattrs).value_or({}).xattrs};
  }

  Result<std::optional<mirrors::ArchivedFile>> next_file() override {
    const auto is_plain = [](const File& file) {
      return (file.type == S_IFREG || file.type == S_IFDIR) && file.xattrs.empty();
    };
    while (!read_ && next_ && is_plain(next_->second)) ++next_;
    ES_CHECK(tree_.files_.spill()->status());
    if (!next_) return std::optional<mirrors::ArchivedFile>();
    const auto& [path, file] = *next_;
    mirrors::ArchivedFile out{path, file.type, file.target, attributes_of(file), file.size_bytes};
    if (file.type == mirrors::kHardLink) {
      const std::optional<File> first = tree_.files_.find(file.target);
      if (!first || file.target >= path || first->type == S_IFDIR) return misfit(path);
      out.attributes = attributes_of(*first);
    }
    for (const auto& [key, fragment] : tree_.fragments_.rows(fragments_after(file.content, 0))) {
      if (out.extents.empty() || out.extents.back().end != fragment.range.begin)
        out.extents.push_back(fragment.range);
      out.extents.back().end = fragment.range.end;
    }
    out.read = [this, content = file.content](mirrors::Extent range) {
      return read(content, range);
    };
    ++next_;
    return std::optional(std::move(out));
  }

  Result<std::string> read(uint64_t content, mirrors::Extent range) const {
    const auto row = tree_.fragments_.rows(fragments_after(content, range.begin));
    ES_CHECK(tree_.files_.spill()->status());
    const Fragment& fragment = row->second;
    ES_TRY(const mirrors::Record* const write, read_(fragment.location));
    return write->data.substr(
        static_cast<size_t>(range.begin - write->offset),
        static_cast<size_t>(std::min(range.end, fragment.range.end) - range.begin));
  }

  const SavedTree tree_;
  mirrors::PagedMap<File>::Cursor next_ = tree_.files_.rows();
  const ReadWrite read_;
};

SavedTree::SavedTree()
    : files_(std::make_shared<mirrors::Spill>(os::temporary_directory())),
      fragments_(files_.spill()) {
  files_.put("", {{.type = S_IFDIR}});
}

Status SavedTree::apply(mirrors::Record record, std::optional<WriteLocation> location) {
  ES_CHECK(mirrors::unpack_change(record));
  Status changed = change(record, location);
  ES_CHECK(files_.spill()->status());
  return changed;
}

Status SavedTree::change(const mirrors::Record& change,
                         const std::optional<WriteLocation>& location) {
  if (change.kind == mirrors::Record::kRename) return rename(change.target, change.path);
  if (change.kind != mirrors::Record::kRemove && change.kind != mirrors::Record::kCreate)
    return change_file(change, location);
  remove(change.path);
  if (change.kind == mirrors::Record::kRemove) return {};
  if (change.type != S_IFSOCK && std::ranges::count(mirrors::kFileTypes, change.type) == 0)
    return misfit(change.path);
  return insert(change.path, {{.type = change.type}, change.target});
}

Status SavedTree::insert(const std::string& path, const File& file) {
  if (std::string parent = layers::parent_path(path); parent != last_parent_) {
    if (files_.find(parent).value_or(File()).type != S_IFDIR) return misfit(path);
    last_parent_ = std::move(parent);
  }
  const uint64_t count = files_.size();
  files_.put(path, file);
  return files_.size() > count ? Status() : misfit(path);
}

void SavedTree::remove(const std::string& path) {
  if (!files_.contains(path)) return;
  last_parent_.clear();
  for (const KeyRange& range : {KeyRange::only(path), KeyRange::below(path)}) {
    for (const auto& [below, file] : files_.rows(range))
      fragments_.erase(fragments_after(file.content, 0));
    files_.erase(range);
  }
}

Status SavedTree::rename(const std::string& from, const std::string& to) {
  const std::optional<File> moved = files_.find(from);
  if (!moved || moved->type != S_IFREG) return misfit(from);
  files_.erase(KeyRange::only(from));
  for (size_t slash = to.find('/'); slash != to.npos; slash = to.find('/', slash + 1)) {
    if (!files_.contains(to.substr(0, slash)))
      ES_CHECK(insert(to.substr(0, slash), {{.type = S_IFDIR}}));
  }
  return insert(to, *moved);
}

Status SavedTree::change_file(const mirrors::Record& change,
                              const std::optional<WriteLocation>& location) {
  std::optional<File> file = files_.find(change.path);
  const bool is_content = change.kind != mirrors::Record::kSetAttributes;
  if (!file || (is_content && file->type != S_IFREG)) return misfit(change.path);
  const mirrors::Extent range{change.offset, change.offset + change.length};
  if (!is_content) {
    const mirrors::Attributes& now = change.attributes;
    std::tie(file->mode, file->uid, file->gid, file->modified_at) =
        std::tie(now.mode, now.uid, now.gid, now.modified_at);
    file->xattrs =
        now.xattrs.empty() ? "" : wire::encode(mirrors::Attributes{.xattrs = now.xattrs});
  } else if (change.kind == mirrors::Record::kResize) {
    file->size_bytes = change.length;
    cut_out(*file, {change.length, UINT64_MAX});
  } else {
    if (change.length == 0 || range.end > file->size_bytes) return misfit(change.path);
    cut_out(*file, range);
    if (change.kind != mirrors::Record::kWrite || !location) return {};
    if (file->content == 0) file->content = ++last_content_;
    fragments_.put(fragment_key(file->content, range.end), {range, *location});
  }
  files_.put(change.path, *file);
  return {};
}

void SavedTree::cut_out(const File& file, mirrors::Extent range) {
  if (file.content == 0) return;
  for (const auto& [key, fragment] : fragments_.rows(fragments_after(file.content, range.begin))) {
    if (fragment.range.begin >= range.end) return;
    fragments_.erase(KeyRange::only(key));
    for (const mirrors::Extent rest : {mirrors::Extent{fragment.range.begin, range.begin},
                                       mirrors::Extent{range.end, fragment.range.end}}) {
      if (rest.begin < rest.end)
        fragments_.put(fragment_key(file.content, rest.end), {rest, fragment.location});
    }
  }
}

Status SavedTree::add_indexed(const mirrors::Record& entry) {
  if (entry.path.empty()) return {};
  Status added =
      insert(entry.path, {{.type = entry.type, .size_bytes = entry.length}, entry.target});
  ES_CHECK(files_.spill()->status());
  return added;
}

bool SavedTree::has_indexed(const mirrors::Record& entry) const {
  const std::optional<File> file = files_.find(entry.path);
  return file && std::tie(file->type, file->target, file->size_bytes) ==
                     std::tie(entry.type, entry.target, entry.length);
}

std::unique_ptr<layers::ByteSource> SavedTree::into_archive(std::string merge_record,
                                                            ReadWrite read) && {
  return std::make_unique<Archive>(std::move(*this), std::move(merge_record), std::move(read));
}

}  // namespace es::client::backup
