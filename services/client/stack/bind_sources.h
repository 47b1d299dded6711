#pragma once
// Reads the files and directories that a stack binds by a relative path
// (docs/internals/design/releases.md#project-files). This needs no cluster, so a bundle can carry
// the result. plan_deploy() completes it in a deploy.

#include <string>
#include <vector>

#include "core/model/config_archive.h"
#include "services/client/compose/stack.h"
#include "services/client/stack/project_path.h"

namespace es::client {

// Must stay below the daemon's limit for a config.
constexpr size_t kBindPartBytes = 1'000'000;

// Returns the rest of `path` after `directory`, such as "/a/b"; empty if it is not below it.
std::string path_below(const std::string& directory, const std::string& path);

struct BindOptions {
  bool replaces_files = false;
  ConflictChoice on_conflict = ConflictChoice::kNone;
  bool is_forced = false;        // A service may start without data that it has had.
  std::string signing_key = {};  // the text of one that may lack kSigningKeyMark
};

// Returns the source of each relative mount of the stack. A source with one of our own keys gets an
// error. Adds to the warnings of the project.
std::vector<BoundPath> read_bind_sources(compose::Project& project, const Stack& stack,
                                         const BindOptions& options);

// Returns true for a key that signs bundles, and for the settings of a card that grant membership.
bool is_own_secret(const std::string& text, const BindOptions& options);

}  // namespace es::client
