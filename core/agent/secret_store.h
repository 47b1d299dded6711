#pragma once
// SecretStore: the secrets and configs that the tasks of this node need. They are also in its
// encrypted store, so that the tasks start after a reboot, even without a manager.

#include <map>
#include <set>
#include <vector>

#include "core/agent/effects.h"
#include "core/model/placeholders.h"
#include "core/wire/session.h"

namespace es::agent {

class SecretStore {
 public:
  // Call this once, before anything else, with the records of an earlier run.
  void restore(std::vector<StoredFile> records);
  // Adds the files in `assignments`, and a SaveFile to `effects` for each. A complete set replaces the
  // earlier files when all of it has arrived.
  void apply(const wire::Assignments& assignments, std::vector<Effect>& effects);
  // Deletes the files that are no longer assigned, except for those that held tasks need.
  void prune(const std::set<FileId>& of_held_tasks, std::vector<Effect>& effects);
  // The rest of a complete set will not arrive.
  void drop_partial_set() { partial_set_ids_.clear(); }
  void forget_all(std::vector<Effect>& effects) {
    assigned_.clear();
    prune({}, effects);
  }

  // Returns the secret and config mounts of a container. The placeholders of `spec` must be
  // replaced already. Errors: kNotFound if a file is missing, kInvalid if a template fails, kLimit
  // if the result is too large; none of them shows any part of a secret.
  Result<std::vector<ports::ContainerFile>> mounts_for(const ContainerSpec& spec,
                                                       const PlaceholderValues& values) const;

  const std::map<FileId, FileSpec>& files() const { return files_; }

 private:
  std::map<FileId, FileSpec> files_;
  std::set<FileId> assigned_;
  std::set<FileId> partial_set_ids_;  // of the complete set that is arriving
};

}  // namespace es::agent
