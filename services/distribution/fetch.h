#pragma once
// Fetch: one job that gets an image. It decides where to fetch it from, and which source is trusted
// to resolve a name (docs/decisions/0017-image-distribution.md).

#include <optional>
#include <string>

#include "services/distribution/exchange.h"
#include "services/distribution/installer.h"
#include "services/registry/repository.h"

namespace es::distribution {

// Returns the ID of the newest image to which a user has given the name on a manager.
std::optional<std::string> resolve_by_managers(const Offers& offers);
// Returns the ID on which the offers agree; if a manager has a copy, workers do not count. Errors:
// kNotFound, kConflict.
Result<std::string> resolve_by_agreement(const Offers& offers);

class Fetch {
 public:
  struct Context {
    const registry::Settings& settings;
    Exchange& exchange;
    Installer& installer;
  };

  // Pre: the reference is valid, or an image ID.
  Fetch(const loop::Job& job, const Context& context, ports::PullRequest request);

  // Fetches the image from other nodes or from the registry. `copy`: the image that has the name on
  // this node so far.
  Status for_task(const std::optional<ports::Image>& copy);
  // Pulls the image from the registry. Returns the digest.
  Result<std::string> for_user(ports::ImageDistribution::OnProgress on_progress);

 private:
  Result<Exchange::SearchResult> search(const std::string& key);
  Status by_tag(const std::optional<ports::Image>& copy);
  Status by_digest(const std::string& digest);
  Status from_nodes(Offers nodes, const std::string& digest);
  Result<std::string> find_in_registry();
  Status install(const Installer::Request& request, const std::string& digest);

  const loop::Job& job_;
  Context context_;
  ports::PullRequest request_;
  images::RemoteName name_;  // only the digest, if the reference is an ID
  registry::Repository repository_;
  std::string found_digest_;  // in the registry
  bool is_for_user_ = false;
  // Deadline for waiting for the node that the leader has selected to pull. After it, this node
  // pulls the image itself.
  Instant wait_until_ = os::steady_now() + minutes(30);
};

}  // namespace es::distribution
