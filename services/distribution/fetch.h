#pragma once
// Fetch: one job that gets an image. It decides whom to ask, and whom to believe what a name means
// (docs/decisions/0017-images-from-elsewhere.md).

#include <optional>
#include <string>

#include "services/registry/repository.h"
#include "services/distribution/exchange.h"
#include "services/distribution/installer.h"

namespace es::distribution {

// The ID of the newest image to which a user has given the name on a manager.
std::optional<std::string> word_of_managers(const Offers& offers);
// The ID on which the offers agree; if a manager has a copy, workers do not count. Errors:
// kNotFound, kConflict.
Result<std::string> word_of_all(const Offers& offers);

class Fetch {
 public:
  struct Means {
    const registry::Settings& settings;
    Exchange& exchange;
    Installer& installer;
  };

  // Pre: the reference is valid, or an image ID.
  Fetch(const loop::Job& job, const Means& means, ports::ImageWish wish);

  // `copy`: the image that has the name on this node so far.
  Status for_task(const std::optional<ports::Image>& copy);
  // From the registry. Returns the digest.
  Result<std::string> for_user(ports::ImageSupply::OnProgress on_progress);

 private:
  Result<Exchange::Found> search(const std::string& key);
  Status by_tag(const std::optional<ports::Image>& copy);
  Status by_digest(const std::string& digest);
  Status from_nodes(Offers nodes, const std::string& digest);
  Result<std::string> find_in_registry();
  Status install(const Installer::Order& order, const std::string& digest);

  const loop::Job& job_;
  Means means_;
  ports::ImageWish wish_;
  images::RemoteName name_;  // only the digest, if the reference is an ID
  registry::Repository repository_;
  std::string found_digest_;  // in the registry
  bool is_for_user_ = false;
  // How long to wait for a node that pulls for all. Then this node tries for itself.
  Instant wait_until_ = os::steady_now() + minutes(30);
};

}  // namespace es::distribution
