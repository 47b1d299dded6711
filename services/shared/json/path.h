#pragma once
// Path: the current position of a reader in a document, as a chain of stack frames. It is converted
// to text only for error messages.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"

namespace es::json {

// Paths of unknown members of a document. Only the first kMaxUnknownNames are recorded, because
// each becomes a warning in the response.
constexpr size_t kMaxUnknownNames = 8;
using UnknownNames = std::vector<std::string>;

class Path {
 public:
  Path() = default;  // the document itself
  // The document itself. Unknown members are not errors; their paths are added to `unknown`.
  explicit Path(UnknownNames& unknown) : unknown_(&unknown) {}

  // Returns the path of a document that a newer version may have written. Its unknown members are
  // ignored, and an unknown name of an enumeration leaves the default value.
  static Path lenient() {
    Path path;
    path.is_lenient_ = true;
    return path;
  }
  bool is_lenient() const { return is_lenient_; }

  // The parent outlives the child; both live on the stack.
  Path member(std::string_view name) const { return Path(this, name, kNotAnElement); }
  Path element(size_t index) const { return Path(this, {}, index); }

  // "TaskTemplate.ContainerSpec.Mounts[3].Target"; a name longer than 64 bytes is cut.
  std::string to_string() const;

  // Returns an error with the message "Path: what".
  Error error(Errc code, std::string_view what) const;

  // Reports that the member at this path is unknown. Errors: kInvalid, unless this document
  // collects unknown members.
  Status unknown() const;

 private:
  Path(const Path* parent, std::string_view name, size_t index)
      : parent_(parent),
        name_(name),
        index_(index),
        unknown_(parent->unknown_),
        is_lenient_(parent->is_lenient_) {}

  static constexpr size_t kNotAnElement = static_cast<size_t>(-1);

  const Path* parent_ = nullptr;
  std::string_view name_;
  size_t index_ = kNotAnElement;
  UnknownNames* unknown_ = nullptr;
  bool is_lenient_ = false;
};

}  // namespace es::json
