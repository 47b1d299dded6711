// The client: the command line without the daemon, for laptops (decision 0065). This file also stands
// in for the parts of the command line that work on the board itself.

#include <uv.h>

#include <climits>

#include "platform/linux/os/process.h"
#include "services/client/backup/backup_source.h"
#include "services/client/bundles/installer.h"
#include "services/client/channel/channels.h"
#include "services/client/cli/cli.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/shutdown.h"
#include "services/client/doctor/this_board.h"
#include "services/client/stack/adoption.h"

namespace es {

namespace {

Error needs_board(const std::string& what) {
  return unsupported(what + " works only on a board, and this program is the client");
}

Error needs_ssh(const std::string& what) {
  return unsupported(what + " acts on a board; select one with -H ssh://USER@BOARD, or " +
                     "set one up with `edgeswarm node add USER@BOARD`");
}

Result<int> refuse_daemon(client::cli::Call&) { return needs_board("the daemon"); }

constexpr client::cli::Command kDaemon{"daemon", "", "", "", refuse_daemon, false};

}  // namespace

std::string os::program_path() {
  char path[PATH_MAX];
  size_t size = sizeof path;
  return uv_exepath(path, &size) == 0 ? std::string(path, size) : "";
}

Status client::check_compose_stopped(const compose::Project&) { return {}; }

Status client::adopt_project(const Console&, const std::string&, const compose::Project&,
                             schema::ReleaseRequest&, StackObjects&) {
  return needs_board("--adopt");
}

Result<int> client::cli::provision(Call&) { return needs_board("provision"); }

Result<int> client::cli::site_apply(Call&) { return needs_board("site apply"); }

Result<int> client::check_this_board(const Console&, const std::string&, const std::string&,
                                     DoctorMode) {
  return needs_ssh("doctor");
}

Result<int> client::cli::shut_down_this_board(Call&, const std::string&, ShutdownMode) {
  return needs_ssh("shutdown");
}

Status client::bundles::install(const Console&, EngineClient&, const BundleFile&, InstallOptions) {
  return needs_ssh("bundle apply");
}

Result<int> client::channel::apply_channels(const Console&, const ChannelOptions&) {
  return needs_ssh("bundle apply");
}

Status client::backup::copy_data_directory(const Console&, const std::string&, Selection,
                                           BackupWriter&) {
  return needs_board("a backup of a data directory");
}

}  // namespace es

int main(int argc, char** argv) { return es::client::cli::run(argc, argv, es::kDaemon); }
