// The client: the command line for laptops, without the daemon and services/onboard
// (docs/internals/design/code.md#the-client).

#include "services/client/cli/cli.h"
#include "services/client/cli/onboard.h"

namespace {

namespace cli = es::client::cli;

es::Result<int> refuse_daemon(cli::Call&) { return cli::needs_board("the daemon"); }

constexpr cli::Command kDaemon{"daemon", "", "", "", refuse_daemon, false};

}  // namespace

int main(int argc, char** argv) { return cli::run(argc, argv, kDaemon, nullptr); }
