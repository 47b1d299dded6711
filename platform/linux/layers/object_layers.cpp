#include "platform/linux/layers/object_layers.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/open_inside.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/os/write_pacer.h"

namespace es::layers {

namespace {

constexpr std::string_view kChunksSuffix = ".chunks";
constexpr const char* kOldObjectsLayer = "../objects";  // as the options of an overlay name it
constexpr size_t kRedirectBytes = 24;                   // "/.es-objects/" and 11 digits
constexpr size_t kStepWindowBytes = 128 << 10;          // well above the largest step

enum class LayerForm : uint8_t {
  kPlain,
  kStubs,
  kDamaged,  // It was copied without extended attributes, so its stubs would read as zeros.
};

std::string links_in(const std::string& directory) {
  return directory + "/" + std::string(kObjectsDirectory);
}

LayerForm form_of(const std::string& layer) {
  if (lgetxattr(links_in(layer).c_str(), "trusted.edgeswarm.objects", nullptr, 0) >= 0)
    return LayerForm::kStubs;
  return errno == ENODATA || errno == ENOTSUP ? LayerForm::kDamaged : LayerForm::kPlain;
}

Status sync_directory_at(const std::string& path) {
  ES_TRY(const os::FileHandle directory, os::open_file(path, O_RDONLY | O_DIRECTORY));
  return os::sync_directory(directory.get()) ? Status() : os::os_error("cannot sync " + path);
}

// A backup or a transfer may have begun before the layer was retired.
bool is_being_read(const std::string& layer) {
  const auto directory = os::open_file(layer, O_RDONLY | O_DIRECTORY);
  return directory.ok() && flock(directory->get(), LOCK_EX | LOCK_NB) != 0;
}

// The steps of a layer of objects. Position::record is the offset in their file.
class ObjectSteps final : public TarSteps {
 public:
  ObjectSteps(os::FileHandle steps, os::FileHandle directory)
      : steps_(std::move(steps)), directory_(std::move(directory)) {}

  Result<bool> next(Step& step) override {
    const uint64_t at = position_.record;
    if (window_.empty() || at < window_offset_ || at > window_offset_ + kStepWindowBytes / 2) {
      window_.resize(kStepWindowBytes);
      const ssize_t got =
          pread(steps_.get(), window_.data(), window_.size(), static_cast<off_t>(at));
      window_.resize(static_cast<size_t>(std::max<ssize_t>(got, 0)));
      window_offset_ = at;
      if (got < 0) return os::os_error("cannot read the steps of a layer");
    }
    if (at - window_offset_ >= window_.size()) return false;
    const auto offset = static_cast<size_t>(at - window_offset_);
    ES_TRY(const size_t bytes, parse_step(std::string_view(window_).substr(offset), step));
    position_.record += bytes;
    return true;
  }

  void release_buffers() override {
    std::string().swap(window_);
    file_ = {};
  }

 private:
  Status read_file(const Step& step, uint64_t offset, char* to, size_t size) override {
    if (!file_ || path_ != step.text) file_ = open_content(path_ = step.text);
    if (pread(file_.get(), to, size, static_cast<off_t>(offset)) == static_cast<ssize_t>(size))
      return {};
    return corrupt("cannot read " + step.text + " in a layer");
  }

  // A later entry may have replaced the file by a link, a fifo, or the device node of this node's
  // disk. Even opening a device can have effects, so the type is checked first.
  os::FileHandle open_content(const std::string& path) const {
    const os::FileHandle found =
        os::open_inside(directory_.get(), path, O_PATH, os::Links::kRefused);
    struct stat info{};
    if (!found || fstat(found.get(), &info) != 0 || !S_ISREG(info.st_mode)) return {};
    constexpr int kFlags = O_RDONLY | O_NOATIME | O_CLOEXEC;
    os::FileHandle file(::open(found.proc_path().c_str(), kFlags));
    std::string redirect(kRedirectBytes, '\0');
    if (fgetxattr(file.get(), "trusted.overlay.redirect", redirect.data(), redirect.size()) !=
        std::ssize(redirect))
      return file;
    return os::FileHandle(openat(directory_.get(), redirect.c_str() + 1, kFlags));
  }

  os::FileHandle steps_;
  os::FileHandle directory_;
  std::string window_;  // a part of the steps
  uint64_t window_offset_ = 0;
  std::string path_;  // of `file_`
  os::FileHandle file_;
};

}  // namespace

// The old program creates `objects` with its first layer, and only if the kernel has metacopy.
Status ObjectLayers::adopt() const {
  const bool is_old =
      (os::exists(dir_ + "/recipes") && !os::exists(dir_ + "/packs")) || !list_layers().empty();
  return is_old ? os::make_directories(dir_ + "/objects", 0700) : Status();
}

bool ObjectLayers::exists() const { return os::exists(dir_ + "/objects"); }

bool ObjectLayers::owns_recipe(std::string_view name) {
  if (name.ends_with(kChunksSuffix)) name.remove_suffix(kChunksSuffix.size());
  return is_digest("sha256:" + std::string(name));
}

std::string ObjectLayers::steps_path(std::string_view diff_id) const {
  return dir_ + "/recipes/" + std::string(cut_at(diff_id, ':').second);
}

std::string ObjectLayers::layer_path(std::string_view diff_id) const {
  return dir_ + "/layers/" + LayerStore::layer_name(diff_id);
}

std::string ObjectLayers::staged_path(std::string_view diff_id) const {
  return dir_ + "/conversion/" + LayerStore::layer_name(diff_id);
}

std::vector<std::string> ObjectLayers::list_layers() const {
  std::vector<std::string> diff_ids;
  for (const std::string& name : os::list_names(dir_ + "/recipes").value_or({})) {
    if (is_digest("sha256:" + name)) diff_ids.push_back("sha256:" + name);
  }
  return diff_ids;
}

bool ObjectLayers::has_layer(std::string_view diff_id) const {
  return os::may_exist(steps_path(diff_id)) && os::may_exist(layer_path(diff_id)) &&
         form_of(layer_path(diff_id)) != LayerForm::kDamaged;
}

Result<std::unique_ptr<TarSteps>> ObjectLayers::steps_of(std::string_view diff_id) const {
  ES_TRY(os::FileHandle steps, os::open_file(steps_path(diff_id), O_RDONLY));
  ES_TRY(os::FileHandle directory, os::open_file(layer_path(diff_id), O_RDONLY | O_DIRECTORY));
  flock(directory.get(), LOCK_SH | LOCK_NB);  // See is_being_read().
  return {std::make_unique<ObjectSteps>(std::move(steps), std::move(directory))};
}

Result<RecipeSummary> ObjectLayers::summary_of(std::string_view diff_id) const {
  ES_TRY(const auto steps, steps_of(diff_id));
  RecipeSummary summary;
  for (TarSteps::Step step;;) {
    ES_TRY(const bool has_step, steps->next(step));
    if (!has_step) return summary;
    summary.archive_bytes += step.size;
    if (step.is_file) summary.content_bytes += step.size;
    if (summary.archive_bytes > kMaxArchiveBytes) return corrupt("a step of a layer is damaged");
  }
}

// A std::shared_mutex does not allow a thread to lock it twice.
std::shared_ptr<void> ObjectLayers::lock_directories() const {
  const std::lock_guard lock(mutex_);
  ++lock_count_;
  return {nullptr, [self = shared_from_this()](void*) {
            const std::lock_guard unlock(self->mutex_);
            if (--self->lock_count_ == 0) self->unlocked_.notify_all();
          }};
}

void ObjectLayers::add_objects(std::string_view diff_id, LowerLayers& lower) const {
  if (form_of(layer_path(diff_id)) == LayerForm::kStubs) lower.objects.insert(kOldObjectsLayer);
}

Status ObjectLayers::stage(std::string_view diff_id, const std::string& directory) const {
  ES_CHECK(os::make_directories(dir_ + "/conversion", 0700));
  ES_CHECK(remove_directory(staged_path(diff_id)));
  return os::exists(directory) ? os::rename_durably(directory, staged_path(diff_id)) : Status();
}

// A mount holds its directories, and not their names, so the running tasks notice nothing. A directory
// without stubs is a plain one of the new format, too, and stays.
Status ObjectLayers::retire(std::string_view diff_id) const {
  const std::string layer = layer_path(diff_id);
  {
    std::unique_lock lock(mutex_);
    unlocked_.wait(lock, [this] { return lock_count_ == 0; });
    const std::string staged = staged_path(diff_id);
    if (form_of(layer) == LayerForm::kStubs &&
        renameat2(AT_FDCWD, layer.c_str(), AT_FDCWD, staged.c_str(),
                  os::may_exist(staged) ? RENAME_EXCHANGE : 0) != 0)
      return os::os_error("cannot move " + layer);
  }
  ES_CHECK(sync_directory_at(dir_ + "/layers"));
  return remove_steps(diff_id);
}

Status ObjectLayers::remove_steps(std::string_view diff_id) const {
  ES_CHECK(os::remove_file(steps_path(diff_id) + std::string(kChunksSuffix)));
  return os::remove_file(steps_path(diff_id));
}

// The mounts are read after the layers, because no mount of a layer begins after its retirement.
Status ObjectLayers::remove_retired() const {
  std::set<std::string> unconverted;
  for (const std::string& diff_id : list_layers())
    unconverted.insert(LayerStore::layer_name(diff_id));
  ES_TRY(const std::string mounts, read_mounts());
  std::vector<std::string_view> old_mounts = split_nonempty(mounts, '\n');
  std::erase_if(old_mounts,
                [](std::string_view one) { return one.find(kOldObjectsLayer) == one.npos; });
  bool is_empty = unconverted.empty();
  for (const std::string& name : os::list_names(dir_ + "/conversion").value_or({})) {
    const auto has_layer = [&](std::string_view one) { return one.find(name) != one.npos; };
    const std::string path = dir_ + "/conversion/" + name;
    if (unconverted.contains(name) || std::ranges::any_of(old_mounts, has_layer) ||
        is_being_read(path))
      is_empty = false;
    else
      ES_CHECK(remove_directory(path));
  }
  if (!is_empty || !is_released_) return {};
  ES_CHECK(os::remove_tree(dir_ + "/conversion"));
  return os::remove_tree(dir_ + "/objects");
}

// The steps go first, so that a part of a directory never counts as a layer.
Status ObjectLayers::keep_only(const std::set<std::string>& diff_ids,
                               std::string_view mounts) const {
  for (const std::string& diff_id : list_layers()) {
    if (diff_ids.contains(diff_id) || mounts.find(LayerStore::layer_name(diff_id)) != mounts.npos)
      continue;
    ES_CHECK(remove_steps(diff_id));
    ES_CHECK(remove_directory(layer_path(diff_id)));
  }
  return {};
}

// An object goes before the last layer's link to it, so that no interruption can leave it behind.
Status ObjectLayers::remove_directory(const std::string& layer) const {
  os::DirectoryReader links(os::FileHandle(
      ::open(links_in(layer).c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)));
  const os::FileHandle objects(
      ::open(links_in(dir_ + "/objects").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  os::WritePacer pacer;
  while (const dirent* link = links && objects ? links.next() : nullptr) {
    (void)pacer.changed(objects.get(), os::WritePacer::Change::kFile);  // The disk may be full.
    struct stat own{};
    struct stat shared{};
    if (fstatat(links.descriptor(), link->d_name, &own, AT_SYMLINK_NOFOLLOW) == 0 &&
        fstatat(objects.get(), link->d_name, &shared, AT_SYMLINK_NOFOLLOW) == 0 &&
        own.st_nlink == 2 && own.st_ino == shared.st_ino)
      unlinkat(objects.get(), link->d_name, 0);
    unlinkat(links.descriptor(), link->d_name, 0);
  }
  return os::remove_tree(layer);
}

}  // namespace es::layers
