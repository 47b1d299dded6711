#pragma once
// Contexts: the user's named lists of boards, one for each cluster, in
// ~/.config/edgeswarm/contexts.json.

#include <map>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "services/client/engine/cluster_pin.h"

namespace es::client {

// Always exists and is not stored: the daemon of this machine.
constexpr const char* kDefaultContext = "default";

struct Contexts {
  std::string current = kDefaultContext;  // set by `context use`
  // By name. Each has at least one endpoint, in the order in which they are tried.
  std::map<std::string, std::vector<std::string>> endpoints;
  std::map<std::string, ClusterPin> pins;  // by name; those without `endpoints` are not saved

  // Without a file or a home directory, there are no contexts. Errors: kInvalid (the file is
  // damaged), kIo.
  static Result<Contexts> load();
  // Errors: kInvalid (no home directory), kIo.
  Status save() const;

  // Returns the context of a command without --context: $EDGESWARM_CONTEXT, or else `current`.
  std::string selected() const;
  // Also knows kDefaultContext. Errors: kNotFound.
  Result<std::vector<std::string>> endpoints_of(const std::string& name) const;
};

// Returns ~/.config/edgeswarm, which may not exist. Empty without a home directory, as in a unit of
// systemd.
std::string user_config_directory();

// Checks the name of a context that is to be stored. Errors: kInvalid.
Status check_context_name(const std::string& name);

}  // namespace es::client
