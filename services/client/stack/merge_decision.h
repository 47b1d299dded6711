#pragma once
// Decides what a deploy does to the volume of a bound path, from what its nodes and git have answered
// (docs/internals/design/releases.md#project-files). It reads and prints nothing, so a deploy, a dry
// run and a bundle reach the same rules.

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/merge_choices.h"
#include "services/client/stack/project_path.h"
#include "services/shared/schema/stack.h"

namespace es::client {

struct IgnoredFiles {
  std::set<std::string> missing;  // Git ignores these of the files that the source has lost.
  bool has_others = false;        // The source still has a file that git ignores.
};

struct CopyFacts {
  std::string node;
  Result<schema::MergePreview> preview;
  std::optional<IgnoredFiles> git = {};  // This is not set if git cannot be asked.
};

struct MergeQuestion {
  BoundPath source;
  std::string old_copy;     // This volume gets the files that the deploy displaces.
  bool can_ask = true;      // The sender of a bundle cannot be asked.
  bool is_deployed = true;  // A service of the stack has the volume, so a release has its files.
};

struct MergeDecision {
  std::optional<MergeChoices> choices = {};  // The caller sets their serial number.
  std::vector<std::string> lines = {};
  std::vector<std::string> warnings = {};
};

// Returns false for a directory, and for a file that only makes git or a desktop keep its directory.
bool is_real_file(const std::string& path, const layers::ListedFile& file);

// Errors: kConflict if the user must choose, and can be asked.
Result<MergeDecision> decide_merge(const MergeQuestion& question,
                                   const std::vector<CopyFacts>& copies);

}  // namespace es::client
