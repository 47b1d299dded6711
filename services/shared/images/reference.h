#pragma once
// Converts image names between Docker's full and short forms (github.com/distribution/reference):
// "docker.io/library/busybox" is "busybox:latest".

#include <string>
#include <string_view>

#include "core/base/result.h"

namespace es::images {

// Returns the name with its tag in the short form that Docker prints. Keeps a digest. Errors:
// kInvalid.
Result<std::string> familiar_reference(std::string_view reference);

// An image name as its registry knows it.
struct RemoteName {
  std::string registry;    // "docker.io", "registry.lan:5000"
  std::string path;        // "library/busybox"
  std::string repository;  // both in the short form: "busybox"
  std::string tag;         // empty only if there is a digest
  std::string digest;      // may be empty

  // Errors: kInvalid.
  static Result<RemoteName> parse(std::string_view reference);
};

// "https://index.docker.io/v1/" and "" are "docker.io"; "https://registry.lan/" is "registry.lan".
std::string registry_of_address(std::string_view address);

}  // namespace es::images
