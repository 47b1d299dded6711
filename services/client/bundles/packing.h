#pragma once
// Makes a bundle from files. Errors of all functions: kInvalid, kNotFound, kIo, kLimit.

#include <string>
#include <vector>

#include "services/client/compose/stack.h"
#include "services/client/console/console.h"
#include "services/client/engine/archive_contents.h"
#include "services/client/stack/bind_sources.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::bundles {

using namespace es::bundle;

// A stack is held in memory. This must fit one with its configs in base64.
constexpr size_t kMaxStackBytes = 4 << 20;

struct Content {
  Part part;
  os::FileHandle file;  // empty: `bytes` has them
  std::string bytes;
  ArchiveContents images = {};              // of an archive
  std::vector<StackService> services = {};  // of a stack

  // Reads from the start, and ends with kCorrupt if the file has changed. Use one reader at a time.
  layers::VerifiedSource read() const;
};

struct SharedDirectory;

// Packs an image archive in a format that `edgeswarm image load` accepts.
Result<Content> pack_images(const std::string& path, const SharedDirectory* shared = nullptr);
// Packs an edgeswarm executable for any supported architecture.
Result<Content> pack_program(const std::string& path);
// Packs a system file of the card image.
Result<Content> pack_system(const std::string& path);
// Packs crun. Errors: kInvalid unless `contents` has an edgeswarm for the same architecture.
Result<Content> pack_crun(const std::string& path, const std::vector<Content>& contents);
// The stacks of a bundle, and how their images are built.
struct StackOptions {
  std::map<std::string, std::vector<std::string>> files;  // the compose files, by stack
  std::vector<std::string> env_files;
  std::vector<std::string> platforms;       // for which `builds` builds; empty: linux/arm64
  const SharedDirectory* shared = nullptr;  // for the images; null: they are in the bundle
  bool builds = false;
  BindOptions binds;
  bool is_sealed = false;  // The caller will seal the stacks, so they may have secrets and logins.
  bool with_registry_auth = false;
  bool has_public_values = false;  // The user says that no variable is secret; see PrivateValues.
};

// Packs the stacks. Resolves variables and reads configs now, so that a board needs no other file.
// Returns them with an archive for each large bind source and each build. Prints warnings.
// Refuses a stack that binds the content of `key_file`.
Result<std::vector<Content>> pack_stacks(const Console& console, const StackOptions& options,
                                         const std::string& key_file);

// Warns of each image of a service that no archive has. Errors: kInvalid if an archive has it, but
// not with the digest that the service names.
Status check_images_of_stacks(const Console& console, const std::vector<Content>& contents);

// Returns the line of edgeswarm.conf that trusts the key at `path`. Creates a missing key.
Result<std::string> key_setting(const Console& console, const std::string& path);
// Writes and signs the bundle, and replaces `path` atomically and durably. Adds the parts of
// `contents` to `manifest`.
Status write_bundle(const std::string& path, Manifest manifest,
                    const std::vector<Content>& contents, const crypto::PrivateKey& key);

}  // namespace es::client::bundles
