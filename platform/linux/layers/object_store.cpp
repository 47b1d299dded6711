#include "platform/linux/layers/object_store.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <cstdio>

#include "platform/linux/layers/segment.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/remove_tree.h"

namespace es::layers {

namespace {

constexpr const char* kMetacopyAttribute = "trusted.overlay.metacopy";
constexpr const char* kRedirectAttribute = "trusted.overlay.redirect";
constexpr const char* kFormAttribute = "trusted.edgeswarm.objects";  // of a layer's links
constexpr size_t kHeadBytes = 128 << 10;
// This many files may differ although they have the same size and head.
constexpr unsigned kNamesPerHead = 16;
// With a redirect of at most 24 bytes, both attributes fit into an inode of ext4. One byte more
// would cost a block for each stub.
constexpr size_t kNameDigits = 11;
constexpr size_t kRedirectBytes = kObjectsDirectory.size() + 2 + kNameDigits;
static_assert(kRedirectBytes <= 24);

std::string objects_in(const std::string& directory) {
  return directory + "/" + std::string(kObjectsDirectory);
}

// Keeps an object from being removed between the check of its name and a new link to it.
class StoreLock {
 public:
  explicit StoreLock(int store) : store_(store) {
    while (flock(store_, LOCK_EX) != 0 && errno == EINTR) continue;
  }
  ~StoreLock() { flock(store_, LOCK_UN); }
  StoreLock(const StoreLock&) = delete;
  StoreLock& operator=(const StoreLock&) = delete;

 private:
  int store_;
};

bool is_named(int store, const char* name, const struct stat& object) {
  struct stat named{};
  return fstatat(store, name, &named, AT_SYMLINK_NOFOLLOW) == 0 && named.st_ino == object.st_ino;
}

os::FileHandle create_at(int directory, const std::string& name) {
  return os::FileHandle(
      openat(directory, name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
}

Status make_stub(const RootedDir::Location& location, const std::string& name, uint64_t size) {
  const std::string redirect = objects_in("") + "/" + name;
  const os::FileHandle stub = create_at(location.parent.get(), location.name);
  // The size comes last: a reader of the unfinished layer takes an empty file for not yet written.
  if (stub && fsetxattr(stub.get(), kMetacopyAttribute, "", 0, 0) == 0 &&
      fsetxattr(stub.get(), kRedirectAttribute, redirect.data(), redirect.size(), 0) == 0 &&
      ftruncate(stub.get(), static_cast<off_t>(size)) == 0)
    return {};
  return os::os_error("cannot create a file");
}

}  // namespace

Result<std::optional<ObjectWriter>> ObjectWriter::open(const std::string& store,
                                                       const RootedDir& layer,
                                                       os::WritePacer& pacer) {
  const std::string name(kObjectsDirectory);
  ES_CHECK(os::make_directories(objects_in(store), 0700));
  ES_TRY(os::FileHandle objects, os::open_file(objects_in(store), O_RDONLY | O_DIRECTORY));
  if (mkdirat(layer.descriptor(), name.c_str(), 0700) != 0)
    return os::os_error("cannot create a directory");
  ES_TRY(os::FileHandle links, layer.directory(name));
  if (fsetxattr(links.get(), kFormAttribute, "", 0, 0) == 0)
    return std::optional(ObjectWriter(std::move(objects), std::move(links), pacer));
  ES_CHECK(os::remove_tree(layer.descriptor(), name));
  return std::optional<ObjectWriter>();
}

ObjectWriter::Search ObjectWriter::find_candidates(uint64_t size) const {
  const uint64_t hash = chunk_hash(std::string_view(head_).substr(0, kHeadBytes)) + size;
  Search search;
  for (unsigned number = 0; number < kNamesPerHead; ++number) {
    char name[kNameDigits + 1];
    std::snprintf(name, sizeof name, "%010" PRIx64 "%x", hash & uint64_t{0xff'ffff'ffff}, number);
    os::FileHandle file(openat(store_.get(), name, O_RDONLY | O_NOATIME | O_CLOEXEC));
    struct stat info{};
    if (!file && search.free_name.empty()) search.free_name = name;
    if (!file && size <= kHeadBytes) break;  // only a collision gives such a file a later name
    if (file && fstat(file.get(), &info) == 0 && static_cast<uint64_t>(info.st_size) == size)
      search.candidates.push_back({name, std::move(file)});
  }
  return search;
}

bool ObjectWriter::has_bytes(const Object& object, uint64_t offset, std::string_view bytes) {
  buffer_.resize(bytes.size());
  return pread(object.file.get(), buffer_.data(), bytes.size(), static_cast<off_t>(offset)) ==
             static_cast<ssize_t>(bytes.size()) &&
         buffer_ == bytes;
}

// Returns false if the last layer that used the object has been removed meanwhile.
bool ObjectWriter::link_existing(const Object& object) const {
  const char* const name = object.name.c_str();
  const StoreLock lock(store_.get());
  struct stat info{};
  return fstat(object.file.get(), &info) == 0 && is_named(store_.get(), name, info) &&
         (linkat(store_.get(), name, links_.get(), name, 0) == 0 || errno == EEXIST);
}

// The bytes before `chunk` have passed already, and are copied from an object that begins with them.
Status ObjectWriter::write_object(const std::string& name, const Object* prefix_source,
                                  uint64_t prefix_bytes, std::string_view chunk,
                                  const Content& content) {
  const os::FileHandle file = create_at(links_.get(), name);
  if (!file) return os::os_error("cannot create a file");
  const auto append = [&](std::string_view bytes) -> Status {
    ES_CHECK(content.will_write(bytes.size()));
    return pacer_->write(file.get(), bytes);
  };
  for (uint64_t offset = 0; offset < prefix_bytes; offset += buffer_.size()) {
    buffer_.resize(static_cast<size_t>(std::min<uint64_t>(kHeadBytes, prefix_bytes - offset)));
    if (pread(prefix_source->file.get(), buffer_.data(), buffer_.size(),
              static_cast<off_t>(offset)) != static_cast<ssize_t>(buffer_.size()))
      return os::os_error("cannot read a file of another layer");
    ES_CHECK(append(buffer_));
  }
  while (!chunk.empty()) {
    ES_CHECK(append(chunk));
    ES_TRY(chunk, content.next());
  }
  return {};
}

Status ObjectWriter::write_file(const RootedDir::Location& location, const Content& content) {
  for (head_.clear(); head_.size() < std::min<uint64_t>(kHeadBytes, content.size);) {
    ES_TRY(const std::string_view part, content.next());
    if (part.empty()) return invalid("the file is shorter than its header says");
    head_ += part;
  }
  Search search = find_candidates(content.size);
  std::vector<Object>& candidates = search.candidates;
  std::string_view chunk = head_;
  uint64_t offset = 0;
  while (!chunk.empty()) {
    const auto differing =
        std::partition(candidates.begin(), candidates.end(),
                       [&](const Object& one) { return has_bytes(one, offset, chunk); });
    if (differing == candidates.begin()) break;
    candidates.erase(differing, candidates.end());
    offset += chunk.size();
    ES_TRY(chunk, content.next());
  }
  const Object* const closest = candidates.empty() ? nullptr : &candidates.front();
  if (chunk.empty() && link_existing(*closest)) return make_stub(location, closest->name, offset);

  const std::string name =
      search.free_name.empty() ? std::string(kNameDigits, '_') : search.free_name;
  // The stub comes first, so that other nodes can get a large file while it is being written.
  ES_CHECK(make_stub(location, name, content.size));
  ES_CHECK(write_object(name, closest, offset, chunk, content));
  if (!search.free_name.empty() &&
      linkat(links_.get(), name.c_str(), store_.get(), name.c_str(), 0) == 0)
    return {};
  if (renameat(links_.get(), name.c_str(), location.parent.get(), location.name.c_str()) == 0)
    return {};
  return os::os_error("cannot create a file");
}

std::string object_of(int file) {
  char redirect[kRedirectBytes];
  if (fgetxattr(file, kRedirectAttribute, redirect, sizeof redirect) != sizeof redirect) return {};
  return {redirect + 1, sizeof redirect - 1};
}

LayerForm form_of(const std::string& layer) {
  if (lgetxattr(objects_in(layer).c_str(), kFormAttribute, nullptr, 0) >= 0)
    return LayerForm::kStubs;
  return errno == ENODATA || errno == ENOTSUP ? LayerForm::kDamaged : LayerForm::kPlain;
}

// An object goes before the layer's link to it, so that no interruption can leave it behind.
Status remove_layer(const std::string& store, const std::string& layer) {
  os::DirectoryReader links(os::FileHandle(
      ::open(objects_in(layer).c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)));
  const os::FileHandle objects(
      ::open(objects_in(store).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  os::WritePacer pacer;
  while (const dirent* link = links && objects ? links.next() : nullptr) {
    (void)pacer.changed(objects.get(), os::WritePacer::Change::kFile);  // the disk may be full
    const StoreLock lock(objects.get());
    struct stat info{};
    if (fstatat(links.descriptor(), link->d_name, &info, AT_SYMLINK_NOFOLLOW) == 0 &&
        info.st_nlink == 2 && is_named(objects.get(), link->d_name, info) &&
        unlinkat(objects.get(), link->d_name, 0) != 0)
      return os::os_error("cannot remove a file of " + layer);
    unlinkat(links.descriptor(), link->d_name, 0);
  }
  return os::remove_tree(layer);
}

}  // namespace es::layers
