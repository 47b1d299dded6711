#pragma once
// ProjectPath: a file or a directory that a stack binds by a relative path. Signed bundles store it
// (docs/internals/formats/bundle.md#bound-paths), so no member can change its meaning.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/model/config_archive.h"
#include "core/model/stack_definition.h"
#include "platform/linux/layers/file_list.h"

namespace es::client {

// The first two are read-only. A bundle must name the use, so no value is the default.
enum class PathUse : uint8_t { kUnset, kFile, kDirectory, kVolume, kFileVolume };
constexpr auto enum_names(PathUse) {
  using enum PathUse;
  return std::array{EnumName{kUnset, ""}, EnumName{kFile, "file"},
                    EnumName{kDirectory, "directory"}, EnumName{kVolume, "volume"},
                    EnumName{kFileVolume, "file-volume"}};
}

struct PlainFileOwner {
  std::string uid;
  std::string gid;
  uint32_t mode = 0;

  static constexpr auto kFields =
      field_list(field(1, "UID", &PlainFileOwner::uid), field(2, "GID", &PlainFileOwner::gid),
                 field(3, "Mode", &PlainFileOwner::mode));
  bool operator==(const PlainFileOwner&) const = default;
};

// Where a sealed bundle has the image of a large path.
struct SealedImage {
  std::string part_digest;
  std::string key;  // This is in base 64, and opens only that part.

  static constexpr auto kFields =
      field_list(field(1, "Part", &SealedImage::part_digest), field(2, "Key", &SealedImage::key));
  bool operator==(const SealedImage&) const = default;
};

// It has `data`, `image` or `error`. The members `files`, `data` and `archive` are in base 64.
struct ProjectPath {
  std::string path;  // This is absolute, as in the mounts of the services.
  bool is_missing = false;
  PathUse use = PathUse::kUnset;
  std::vector<std::string> emptied;  // These paths in it, such as "/a/b", are volumes of their own.
  std::string files;  // A bundle omits this FileList for a read-only directory with an image.
  std::string
      data;  // This is an archive (core/model/config_archive.h), or with `owner` a plain file.
  std::string archive;  // With `owner`, this is the archive of that file.
  std::optional<PlainFileOwner> owner;
  std::string image;      // A large path has the name of its image (file_image.h).
  std::string error;      // This says why the path cannot travel, with the remedy.
  bool replaces = false;  // These three are the user's options; see BindOptions.
  ConflictChoice on_conflict = ConflictChoice::kNone;
  bool is_forced = false;
  std::vector<std::string> tracked_data;  // These are the data files that git tracks, sorted.
  std::optional<SealedImage> sealed;

  bool is_file() const { return use == PathUse::kFile || use == PathUse::kFileVolume; }
  bool is_writable() const { return use == PathUse::kVolume || use == PathUse::kFileVolume; }
  layers::FileList file_list() const;
  layers::SortedWalk walk() const { return {path, emptied}; }

  static constexpr auto kFields = field_list(
      field(1, "Path", &ProjectPath::path), field(2, "Missing", &ProjectPath::is_missing),
      field(3, "Use", &ProjectPath::use), field(4, "Emptied", &ProjectPath::emptied),
      field(5, "Files", &ProjectPath::files), field(6, "Data", &ProjectPath::data),
      field(7, "Archive", &ProjectPath::archive), field(8, "Owner", &ProjectPath::owner),
      field(9, "Image", &ProjectPath::image), field(10, "Error", &ProjectPath::error),
      field(11, "Replaces", &ProjectPath::replaces),
      field(12, "OnConflict", &ProjectPath::on_conflict),
      field(13, "Forced", &ProjectPath::is_forced),
      field(14, "TrackedData", &ProjectPath::tracked_data),
      field(15, "Sealed", &ProjectPath::sealed));
};

struct BoundPath {
  std::string name;      // "./conf"
  std::string location;  // This is the prefix for messages.
  ProjectPath content;

  // "./conf/a" for "/a", and "./conf" for the only file of a path that is a file.
  std::string title_of(const std::string& listed) const {
    return listed == layers::kSingleFilePath ? name : name + listed;
  }
};

// A stack before a deploy has replaced its relative bind mounts.
struct ProjectStack {
  Stack stack;
  std::vector<BoundPath> paths = {};  // They are sorted by their absolute paths.
};

}  // namespace es::client
