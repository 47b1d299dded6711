// The edgeswarm program: the daemon, and the command line that controls it.

#include "services/cli/cli.h"
#include "services/daemon/run.h"

extern "C" const unsigned char es_embedded_shim_begin[], es_embedded_shim_end[];

namespace {

es::Result<int> run_daemon(es::cli::Call& call) {
  const auto* begin = reinterpret_cast<const char*>(es_embedded_shim_begin);
  const auto* end = reinterpret_cast<const char*>(es_embedded_shim_end);
  return es::daemon::run(call, {begin, static_cast<size_t>(end - begin)});
}

constexpr es::cli::Command kDaemon{
    "daemon",    "",
    "[OPTIONS]", "Run the edgeswarm daemon. Every board needs one; start it as root.",
    run_daemon,  false};

}  // namespace

int main(int argc, char** argv) { return es::cli::run(argc, argv, kDaemon); }
