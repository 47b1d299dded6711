#pragma once
// Flags that several commands share.

#include <string>
#include <vector>

#include "services/client/bundles/packing.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/stack/bind_sources.h"

namespace es::client::cli {

struct ListOptions {
  std::vector<std::string> filters;  // "key=value"
  std::string format;
  bool quiet = false;
  bool no_trunc = false;
  bool no_resolve = false;

  void declare(Syntax& syntax);            // --filter --format --quiet
  void declare_for_tasks(Syntax& syntax);  // and --no-trunc --no-resolve
};

// Declares --availability. The help names the present value as the default, unless it is empty.
void declare_availability(Syntax& syntax, std::string& availability);
// Declares --advertise-addr and --listen-addr.
void declare_node_addresses(Syntax& syntax, std::string& advertise, std::string& listen);

struct InspectOptions {
  std::string format;
  bool pretty = false;

  void declare(Syntax& syntax, bool has_pretty);
};

struct WaitOptions {
  bool detach = false;
  bool quiet = false;

  void declare(Syntax& syntax);
};

// Declares only --format, for a table without filters.
void declare_format(Syntax& syntax, std::string& format);

// Declares the flags for stacks that `bundle create` and `site create` have in common.
void declare_stacks(Syntax& syntax, bundles::StackOptions& to);

// --replace-files and --on-conflict.
void declare_bind_options(Syntax& syntax, BindOptions& options);

// Declares --no-images, --no-volumes and --bind-volumes.
void declare_backup_contents(Syntax& syntax, bool& has_images, bool& has_volumes,
                             bool& has_bind_volumes);

}  // namespace es::client::cli
