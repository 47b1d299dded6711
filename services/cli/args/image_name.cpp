#include "services/cli/args/image_name.h"

#include "core/model/image_reference.h"
#include "services/images/reference.h"

namespace es::cli {

ImageName split_image_name(const std::string& text) {
  const size_t slash = text.rfind('/');
  const size_t colon = text.find(':', slash == std::string::npos ? 0 : slash);
  if (colon == std::string::npos) return {text, ""};
  return {text.substr(0, colon), text.substr(colon + 1)};
}

Result<std::string> parse_image(const std::string& text) {
  if (!ImageReference::parse(text))
    return invalid(
        "invalid reference format: must be NAME, NAME:TAG or NAME@DIGEST, with NAME in lower case");
  return images::familiar_reference(text);
}

}  // namespace es::cli
