#pragma once
// Installs a bundle: first its program and its system, then its images, and, on a manager, its
// stacks. Each step is left out if it is done, so after a power cut, the same command finishes the work.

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
  bool awaits_upgrade = true;     // wait for a roll-out, and then apply the rest
  bool is_first = false;          // the bundle is that of the site's cards, whatever its sequence
  std::string site_name = {};     // from the board's settings
  // Called between a download, which may take hours, and its use. An error ends the installation.
  std::function<Status()> after_fetch = [] { return Status(); };
  bool keeps_output = false;  // of a task that fails, in the channel's row
};

// Returns the path of the daemon's program while no daemon can tell: the one that systemd starts
// if `is_system_daemon` is set and there is one, or else this program.
std::string installed_program(bool is_system_daemon);

// The error for a bundle that is not of the series `name`. The message begins with `subject`.
inline Error other_series(const std::string& subject, const Manifest& manifest,
                          const std::string& name) {
  return invalid(subject + " is a bundle of the name \"" + manifest.name + "\", not \"" + name +
                 "\"; if it is the right one, give its name with --name or in bundle-url");
}

// Pre: the signer is trusted. Changes nothing if the bundle is damaged (kCorrupt), older than this
// node's last one (kPrecondition), or for other processors or another site (kInvalid). A manager
// has the leader roll out the program. Otherwise, that needs no daemon, so that a bundle can repair a board. If only the
// new program understands the rest, it replaces this process. Later errors: those of the upgrade;
// kUnsupported (it needs a newer version), kPrecondition (it has failed before, or is older than the
// cluster's last one), kIo, those of the daemon and of watch_release().
Status install(const Console& console, EngineClient& engine, const BundleFile& bundle,
               InstallOptions options);

// Waits for the verdict on the stacks of a bundle, if the cluster still has their releases. Errors:
// those of watch_release().
Status await_stacks(const Console& console, EngineClient& engine, const Header& header, bool quiet,
                    bool keeps_output = false);

}  // namespace es::client::bundles
