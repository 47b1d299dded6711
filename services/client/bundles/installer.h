#pragma once
// Installs a bundle: images and the program on this node, and, on a manager, the stacks in the
// cluster. The node and the cluster each record the last bundle of every name, but only when their
// part is complete. So after a power cut, the same command finishes the work.

#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::bundles {

using namespace es::bundle;

struct InstallOptions {
  bool reapply = false;  // apply the bundle even if it is already applied
  // The caller has claimed the bundle for the cluster, and reports the outcome itself.
  bool is_claimed = false;
  bool is_system_daemon = false;  // see installed_program()
  std::string endpoint;           // of the daemon
  std::string data_directory;     // used if the daemon does not answer
  bool is_local = false;          // only this node gets the program or the system
};

// The error for a bundle that is not of the series `name`. The message begins with `subject`.
inline Error other_series(const std::string& subject, const Manifest& manifest,
                          const std::string& name) {
  return invalid(subject + " is a bundle of the name \"" + manifest.name + "\", not \"" + name +
                 "\"; if it is the right one, give its name with --name or in bundle-url");
}

// Pre: the signer is trusted. Changes nothing if the bundle is damaged (kCorrupt), older than this
// node's last one (kPrecondition), or for other processors (kInvalid). Then installs the program,
// which needs no daemon, so that a bundle can repair a board. Later errors: those of update_program(); kPrecondition (without
// its base, or older than the cluster's last one), kIo, those of the daemon and of watch_release().
Status install(const Console& console, EngineClient& engine, const BundleFile& bundle,
               InstallOptions options);

// Waits for the verdict on the stacks of a bundle, if the cluster still has their releases. Errors:
// those of watch_release().
Status await_stacks(const Console& console, EngineClient& engine, const Header& header, bool quiet);

}  // namespace es::client::bundles
