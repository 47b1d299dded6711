#pragma once
// FileBook: the secrets and configs that the tasks of this node need. They are also in its
// encrypted store, so that the tasks start after a reboot, even without a manager.

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/model/placeholders.h"
#include "core/wire/session.h"

namespace es::agent {

class FileBook {
 public:
  // Call this once, before anything else, with the records of an earlier run.
  void restore(std::vector<StoredFile> records);
  // A complete set replaces the earlier files when all of it has arrived.
  void learn(const wire::Assignments& assignments, std::vector<Effect>& effects);
  // The rest of a complete set will not arrive.
  void drop_partial_set() { named_.clear(); }
  void forget_all(std::vector<Effect>& effects) { keep_only({}, effects); }

  // Returns the files as the container sees them. `spec` has no placeholders any more. Errors:
  // kNotFound, kInvalid, kLimit; none of them shows any part of a secret.
  Result<std::vector<ports::ContainerFile>> files_for(const ContainerSpec& spec,
                                                      const PlaceholderValues& values) const;

  const std::map<FileId, FileSpec>& files() const { return files_; }

 private:
  void keep_only(const std::set<FileId>& kept, std::vector<Effect>& effects);

  std::map<FileId, FileSpec> files_;
  std::set<FileId> named_;  // by the set that is arriving
};

}  // namespace es::agent
