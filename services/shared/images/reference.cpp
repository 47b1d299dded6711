#include "services/shared/images/reference.h"

#include "core/model/image_reference.h"

namespace es::images {

namespace {

constexpr size_t kMaxShownBytes = 255;  // of an invalid name in its error message

}  // namespace

Result<std::string> familiar_reference(std::string_view reference) {
  const Error wrong = invalid("\"" + std::string(reference.substr(0, kMaxShownBytes)) +
                              "\" is not a valid image name");
  const auto parts = ImageReference::parse(reference);
  if (!parts) return wrong;
  std::string_view domain = parts->domain;
  std::string_view path = parts->path;
  if (domain == "docker.io" || domain == "index.docker.io") {
    // Keep the domain if the first part of the path would look like a host without it.
    const auto alone = ImageReference::parse(path);
    domain = alone && alone->domain.empty() ? "" : "docker.io";
  }
  if (domain.empty() && path.starts_with("library/") && path.find('/', 8) == path.npos)
    path.remove_prefix(8);
  if (domain.empty() && is_digest("sha256:" + std::string(path))) return wrong;  // this is an id
  std::string familiar =
      domain.empty() ? std::string(path) : std::string(domain) + "/" + std::string(path);
  const std::string_view tag = parts->tag.empty() && parts->digest.empty() ? "latest" : parts->tag;
  if (!tag.empty()) familiar.append(":").append(tag);
  if (!parts->digest.empty()) familiar.append("@").append(parts->digest);
  return familiar;
}

Result<RemoteName> RemoteName::parse(std::string_view reference) {
  ES_TRY(const std::string familiar, familiar_reference(reference));
  const auto parts = ImageReference::parse(familiar);
  if (!parts) return invalid("the image name is too long");
  RemoteName name{registry_of_address(parts->domain), std::string(parts->path),
                  std::string(parts->domain), std::string(parts->tag), std::string(parts->digest)};
  name.repository += (parts->domain.empty() ? "" : "/") + name.path;
  if (name.registry == "docker.io" && name.path.find('/') == name.path.npos)
    name.path.insert(0, "library/");
  return name;
}

std::string registry_of_address(std::string_view address) {
  if (const size_t at = address.find("://"); at != address.npos) address.remove_prefix(at + 3);
  address = address.substr(0, address.find('/'));
  const bool is_hub =
      address.empty() || address == "index.docker.io" || address == "registry-1.docker.io";
  return std::string(is_hub ? "docker.io" : address);
}

}  // namespace es::images
