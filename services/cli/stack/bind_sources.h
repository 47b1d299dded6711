#pragma once
// Reads the files and directories that a stack binds by a relative path (docs/decisions/0049). This
// needs no cluster, so a bundle can carry the result. resolve_binds() completes it in a deploy.

#include <string>
#include <vector>

#include "services/cli/compose/stack.h"

namespace es::cli {

// The kind of a StackObject that describes one such path. Its name is the path from the project's
// directory, such as "./conf". Its specification has these members:
//   Path     absolute, as in the mounts of the services
//   Use      kBindAsFile, kBindAsDirectory or kBindAsVolume
//   Missing  true if the path does not exist
//   Data     base64: an archive (core/model/config_archive.h), or with Owner a plain file
//   Owner    UID, GID and Mode of a plain file
//   Error    instead of Data: why it cannot travel, with the remedy
constexpr const char* kBindKind = "bind";
constexpr const char* kBindAsFile = "file";
constexpr const char* kBindAsDirectory = "directory";
constexpr const char* kBindAsVolume = "volume";

// Must stay below the daemon's limit for a config.
constexpr size_t kBindPartBytes = 1'000'000;

// Returns the rest of `path` after `directory`, such as "/a/b"; empty if it is not below it.
std::string path_below(const std::string& directory, const std::string& path);

// Appends an object of kBindKind for each source of the mounts with compose::kRelativeMember.
void add_bind_sources(const compose::Project& project, std::vector<compose::StackObject>& objects);

}  // namespace es::cli
