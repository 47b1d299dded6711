#pragma once
// Onboard: the work of the commands that act on the board itself. The command line parses their flags,
// and services/onboard does the work. The program for laptops has no such table
// (docs/internals/design/code.md#the-client).

#include <string>

#include "services/client/backup/backup_source.h"
#include "services/client/cli/command.h"
#include "services/client/compose/stack.h"
#include "services/client/stack/stack_objects.h"
#include "services/shared/schema/stack.h"

namespace es::client::cli {

enum class ShutdownMode { kStop, kCancel, kCleanUp };

enum class DoctorMode {
  kCheck,
  kFix,
  kReport,  // prints a bug report instead, and succeeds whatever the findings are
};

// The arguments of `bundle apply`.
struct ApplyRequest {
  std::string config_path;  // the value from declare_config()
  std::string source;       // a file or a URL; empty: the channels of the board
  std::string name;         // of the only series to accept; empty: any
  bool reapplies = false;
  bool is_local = false;
  bool is_scheduled = false;
  bool is_dry_run = false;

  bool has_url() const { return source.find("://") != source.npos; }
};

// The headers in services/onboard describe these functions.
struct Onboard {
  Result<int> (*shut_down)(Call& call, const std::string& config_path, ShutdownMode mode);
  Result<int> (*check_board)(const Console& console, const std::string& endpoint,
                             const std::string& config_path, DoctorMode mode);
  Result<int> (*apply_bundle)(const Call& call, const ApplyRequest& request);
  Status (*apply_site)(const Console& console, const std::string& config_path);
  Result<int> (*provision)(const Console& console, const std::string& config_path,
                           const std::string& directory);
  Status (*provision_changes)(const std::string& config_path);
  Status (*check_compose_stopped)(const compose::Project& project);
  Status (*adopt_project)(const Console& console, const std::string& endpoint,
                          const compose::Project& project, schema::ReleaseRequest& request,
                          StackObjects& created);
  Status (*retire_containers)(const Console& console, const compose::Project& project);
  Status (*copy_data_directory)(const Console& console, const std::string& directory,
                                backup::Selection selection, backup::BackupWriter& out);
};

// The errors of the program for laptops. The second is for a command that ssh can take to a board.
inline Error needs_board(const std::string& what) {
  return unsupported(what + " works only on a board, and this program is the client");
}
inline Error needs_ssh(const std::string& what) {
  return unsupported(what + " acts on a board; select one with -H ssh://USER@BOARD, or " +
                     "set one up with `edgeswarm node add USER@BOARD`");
}

}  // namespace es::client::cli
