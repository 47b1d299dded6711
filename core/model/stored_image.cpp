#include "core/model/stored_image.h"

#include <algorithm>

#include "core/base/hash.h"
#include "core/model/image_reference.h"

namespace es {

bool ImageRetention::keeps(std::string_view digest) const {
  return std::ranges::any_of(kept, [&](const KeptImage& one) { return one.digest == digest; });
}

ImagePin ImagePin::parse(std::string_view reference) {
  if (is_digest(reference)) return {{}, std::string(reference)};
  const auto parts = ImageReference::parse(reference);
  if (!parts) return {};
  ImagePin pin{{}, std::string(parts->digest)};
  if (parts->tag.empty() && !pin.digest.empty()) return pin;
  std::string_view path = parts->path;
  if (!parts->domain.empty() && parts->domain != "docker.io" && parts->domain != "index.docker.io")
    pin.name.append(parts->domain).append("/");
  else if (path.starts_with("library/") && path.find('/', 8) == path.npos)
    path.remove_prefix(8);
  pin.name.append(path).append(":").append(parts->tag.empty() ? "latest" : parts->tag);
  return pin;
}

uint64_t image_key(std::string_view digest_or_name) {
  Hash64 hash;
  hash.add(digest_or_name);
  return hash.value();
}

}  // namespace es
