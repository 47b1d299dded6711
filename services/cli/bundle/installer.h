#pragma once
// Installs a bundle: images and the program on this node, and, on a manager, the stacks in the
// cluster. The node and the cluster each record the last bundle of every name, but only when their
// part is complete. So after a power cut, the same command finishes the work.

#include "services/cli/bundle/bundle_file.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/console.h"

namespace es::cli::bundle {

struct InstallOptions {
  bool reapply = false;      // apply the bundle even if it is already applied
  bool may_restart = false;  // see update_program()
};

// Pre: the signer is trusted. Changes nothing if the bundle is damaged (kCorrupt), older than the
// last one or without its base (kPrecondition), or for other processors (kInvalid). Other errors:
// kIo, those of the daemon.
Status install(const Console& console, EngineClient& engine, const BundleFile& bundle,
               InstallOptions options);

}  // namespace es::cli::bundle
