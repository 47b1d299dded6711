#pragma once
// Image names as users write them: "registry:5000/app:1".

#include <string>

#include "core/base/result.h"

namespace es::cli {

struct ImageName {
  std::string repository;
  std::string tag;  // empty: none
};

// Splits at the first colon after the last slash, so a registry's port is not taken for a tag.
ImageName split_image_name(const std::string& text);

// Checks the image name for a service, and returns its short form with a tag. Errors: kInvalid.
Result<std::string> parse_image(const std::string& text);

}  // namespace es::cli
