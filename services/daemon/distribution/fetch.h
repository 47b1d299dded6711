#pragma once
// Fetch: the blocking steps that get an image, from a registry or from other nodes. Each runs in a
// job. core/distribution decides which step comes next.

#include <string>

#include "services/daemon/distribution/exchange.h"
#include "services/daemon/distribution/installer.h"
#include "services/shared/registry/repository.h"

namespace es::daemon::distribution {

class Fetch {
 public:
  struct Context {
    const registry::Settings& settings;
    Exchange& exchange;
    Installer& installer;
  };

  // `digest`: if not empty, the digest that the reference has been resolved to. Pre: the reference
  // is valid, or an image ID.
  Fetch(const loop::Job& job, const Context& context, ports::PullRequest request,
        const std::string& digest = {});

  // Returns the digest that the reference has in the registry.
  Result<std::string> resolve();
  // For a task: gets the image from the registry, or from the sources of the fetch `id`. Pre of
  // copy(): the digest is known.
  Status pull();
  Status copy(es::distribution::FetchId id);
  // Pulls the image from the registry. Returns the digest.
  Result<std::string> for_user(ports::ImageDistribution::OnProgress on_progress);

 private:
  Status install(const Installer::Request& request, const std::string& digest);

  const loop::Job& job_;
  Context context_;
  ports::PullRequest request_;
  images::RemoteName name_;  // only the digest, if the reference is an ID
  registry::Repository repository_;
  bool is_for_user_ = false;
};

}  // namespace es::daemon::distribution
