#include "platform/linux/mirrors/tree_walk.h"

#include <algorithm>

#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"

namespace es::mirrors {

namespace {

// Names come in no order. A sorted batch visits each page of a huge directory once.
constexpr size_t kListedBatchBytes = 2 << 20;
constexpr uint64_t kFilesPerErasure = 256;

}  // namespace

TreeWalk::TreeWalk(const layers::RootedDir& root, std::shared_ptr<Spill> spill,
                   const std::string& top)
    : finder_(root), pending_(std::move(spill)) {
  pending_.put(top);
}

Result<const WalkedFile*> TreeWalk::next() {
  for (;;) {
    if (++count_ % kFilesPerErasure == 0) pending_.erase({"", next_key_});
    const auto row = pending_.rows({next_key_});
    ES_CHECK(pending_.spill()->status());
    if (!row) return nullptr;
    file_.path = row->first;
    next_key_.assign(file_.path).push_back('\0');
    ES_TRY(const bool exists, finder_.stat(file_.path, file_.info));
    if (!exists) continue;
    if (S_ISDIR(file_.info.st_mode)) ES_CHECK(list_directory());
    return &file_;
  }
}

Status TreeWalk::list_directory() {
  ES_TRY(os::FileHandle directory, finder_.open_directory(file_.path));
  if (!directory) return {};
  os::DirectoryReader names(std::move(directory));
  const std::string prefix = file_.path.empty() ? file_.path : file_.path + "/";
  for (const dirent* one = names ? names.next() : nullptr; one != nullptr;) {
    std::vector<std::string> batch;
    for (size_t bytes = 0; one != nullptr && bytes < kListedBatchBytes; one = names.next())
      bytes += batch.emplace_back(one->d_name).size() + sizeof(std::string);
    const int error = errno;
    std::ranges::sort(batch);
    for (const std::string& name : batch) pending_.put(prefix + name);
    errno = error;
  }
  return errno == 0 || errno == ENOENT ? Status()
                                       : about_file(file_.path, os::os_error("cannot read it"));
}

}  // namespace es::mirrors
