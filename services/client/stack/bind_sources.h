#pragma once
// Reads the files and directories that a stack binds by a relative path
// (docs/internals/design/releases.md#project-files). This needs no cluster, so a bundle can carry
// the result. resolve_binds() completes it in a deploy.

#include <string>
#include <vector>

#include "core/model/config_archive.h"
#include "services/client/compose/stack.h"

namespace es::client {

// The kind of a StackObject that describes one such path. Its name is the path from the project's
// directory, such as "./conf". Its specification has these members:
//   Path     absolute, as in the mounts of the services
//   Use      kBindAsFile or kBindAsDirectory, which are read-only; kBindAsVolume or kBindAsFileVolume
//   Missing  true if the path does not exist
//   Emptied  the paths in it that are volumes of their own, such as "/a/b"
//   Files    base64: a layers::FileList; a bundle omits it for a read-only directory with an Image
//   Data     base64: an archive (core/model/config_archive.h), or with Owner a plain file
//   Owner    UID, GID and Mode of a plain file
//   Archive  with Owner: base64 of the archive of that file
//   Image    instead of Data, if it is large: the name of its image (file_image.h)
//   Replaces true with --replace-files
//   OnConflict, Forced  see BindOptions; only if they are set
//   Error    instead of Data: why it cannot travel, with the remedy
constexpr const char* kBindKind = "bind";
constexpr const char* kBindAsFile = "file";
constexpr const char* kBindAsDirectory = "directory";
constexpr const char* kBindAsVolume = "volume";
constexpr const char* kBindAsFileVolume = "file-volume";

// Must stay below the daemon's limit for a config.
constexpr size_t kBindPartBytes = 1'000'000;

// Returns the rest of `path` after `directory`, such as "/a/b"; empty if it is not below it.
std::string path_below(const std::string& directory, const std::string& path);

struct BindOptions {
  bool replaces_files = false;
  ConflictChoice on_conflict = ConflictChoice::kNone;
  bool is_forced = false;        // A mount may get this source in the place of one with data.
  std::string signing_key = {};  // the text of one that may lack kSigningKeyMark
};

// Appends an object of kBindKind for each source of the mounts with compose::kRelativeMember. A
// source with one of our own keys gets an Error. Adds to the warnings of the project.
void add_bind_sources(compose::Project& project, std::vector<compose::StackObject>& objects,
                      const BindOptions& options);

// Returns true for a key that signs bundles, and for the settings of a card that grant membership.
bool is_own_secret(const std::string& text, const BindOptions& options);

}  // namespace es::client
