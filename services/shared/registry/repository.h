#pragma once
// Repository: the images of one name in a registry (OCI distribution specification, "Pull").
// Blocks.

#include <functional>
#include <memory>
#include <string>

#include "core/ports/image_distribution.h"
#include "services/shared/images/image_source.h"
#include "services/shared/images/reference.h"
#include "services/shared/registry/challenge.h"

namespace es::registry {

// Checks the credentials with an authenticated request to the registry. Errors: kUnauthorized;
// those of WebClient.
Status try_login(const RegistryLogin& login, const Settings& settings,
                 const os::Cancellation& cancellation);

class Repository final : public images::ImageSource {
 public:
  // Ignores a login for another registry. The references must outlive the object.
  Repository(images::RemoteName name, RegistryLogin login, const Settings& settings,
             const os::Cancellation& cancellation);

  // `listener` is called on the caller's thread whenever a mirror or the registry has responded.
  void on_response(std::function<void()> listener) { on_response_ = std::move(listener); }

  // Resolves the name's digest, or else its tag, at a mirror or at the registry. Returns no
  // platforms. Does not wait for a server that cannot be reached: many clusters have no uplink.
  // Errors: kNotFound (also if access is denied), kInvalid; those of WebClient.
  Result<ports::RegistryEntry> resolve();

  // Returns true if the repository has this configuration or this manifest. Pre: resolve() has
  // succeeded.
  bool has_image(const std::string& digest);

  // Pre: resolve() has succeeded. These retry transient errors until about two minutes have passed
  // without progress.
  Result<std::string> manifest(const std::string& digest) override;
  Result<std::string> config(const std::string& digest) override;
  std::unique_ptr<layers::ByteSource> layer(const images::LayerBlob& blob) override;
  // Turns from a mirror to the registry itself.
  bool fall_back() override;

 private:
  class ResumingDownload;
  friend Status try_login(const RegistryLogin&, const Settings&, const os::Cancellation&);

  // `path` follows "/v2/".
  Result<std::unique_ptr<Download>> get_from_any_server(const std::string& path);
  Result<std::unique_ptr<Download>> get_from(const Url& server, const std::string& path);
  Result<std::unique_ptr<Download>> get(const std::string& path, uint64_t offset);
  Result<std::unique_ptr<Download>> send_authorized(WebRequest request);
  Result<std::string> document(const std::string& path);

  images::RemoteName name_;
  RegistryLogin login_;
  const Settings& settings_;
  const os::Cancellation& cancellation_;
  WebClient client_;
  Url server_;
  bool is_mirror_ = false;  // gets no login
  bool has_responded_ = false;
  std::function<void()> on_response_;
  Authorization authorization_;
  std::string resolved_manifest_;  // or index; fetched by resolve()
};

}  // namespace es::registry
