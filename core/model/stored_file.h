#pragma once
// StoredFile: a secret or a config. The cluster stores its content, and gives it to the tasks whose
// specifications refer to it. Its content never changes
// (docs/internals/design/security.md#secrets).

#include <array>
#include <cstdint>
#include <string>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/model/meta.h"

namespace es {

using FileId = Id<struct FileTag>;

// Clients can read a config again, but never a secret. Each kind has its own names.
enum class FileKind : uint8_t { kSecret = 0, kConfig = 1 };
constexpr auto enum_names(FileKind) {
  return std::array{EnumName{FileKind::kSecret, "secret"}, EnumName{FileKind::kConfig, "config"}};
}

// "secret password", for messages.
inline std::string file_title(FileKind kind, const std::string& name) {
  return std::string(to_string(kind)) + " " + name;
}

struct FileSpec {
  FileKind kind = FileKind::kSecret;
  std::string name;
  Labels labels;
  std::string data;
  bool is_template = false;  // each task replaces its placeholders (core/model/placeholders.h)

  static constexpr auto kFields =
      field_list(field(1, "Kind", &FileSpec::kind), field(2, "Name", &FileSpec::name),
                 field(3, "Labels", &FileSpec::labels), field(4, "Data", &FileSpec::data),
                 field(5, "Template", &FileSpec::is_template));
  bool operator==(const FileSpec&) const = default;
};

struct StoredFile {
  FileId id;
  Meta meta;
  FileSpec spec;

  static constexpr auto kFields =
      field_list(field(1, "ID", &StoredFile::id), field(2, "Meta", &StoredFile::meta),
                 field(3, "Spec", &StoredFile::spec));
  bool operator==(const StoredFile&) const = default;
};

// How a container sees the file.
struct FileTarget {
  std::string name;  // see path_of()
  std::string uid;   // a number; empty: 0
  std::string gid;
  uint32_t mode = 0444;

  static constexpr auto kFields =
      field_list(field(1, "Name", &FileTarget::name), field(2, "UID", &FileTarget::uid),
                 field(3, "GID", &FileTarget::gid), field(4, "Mode", &FileTarget::mode));
  bool operator==(const FileTarget&) const = default;

  std::string path_of(FileKind kind) const {
    if (name.starts_with('/')) return name;
    return (kind == FileKind::kSecret ? "/run/secrets/" : "/") + name;
  }
};

template <FileKind Kind>
struct FileReference {
  FileTarget target;
  FileId id;
  std::string name;

  static constexpr bool kIsSecret = Kind == FileKind::kSecret;
  static constexpr auto kFields =
      field_list(field(1, "File", &FileReference::target),
                 field(2, kIsSecret ? "SecretID" : "ConfigID", &FileReference::id),
                 field(3, kIsSecret ? "SecretName" : "ConfigName", &FileReference::name));
  bool operator==(const FileReference&) const = default;
};

// A reference of either kind. Valid as long as the specification that contains it.
struct FileUse {
  FileKind kind;
  FileId id;
  const std::string& name;
  const FileTarget& target;
};

}  // namespace es
