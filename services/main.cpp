// The edgeswarm program: the daemon, and the command line that controls it.

#include "core/wire/backup_stream.h"
#include "core/wire/task_stream.h"
#include "platform/linux/crypto/self_test.h"
#include "platform/linux/os/process.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/cli.h"
#include "services/daemon/host/memory_lock.h"
#include "services/daemon/run.h"
#include "services/onboard/backup/scheduled_run.h"
#include "services/onboard/commands/table.h"
#include "services/onboard/updater/relayed_stick.h"

extern "C" const unsigned char es_embedded_shim_begin[], es_embedded_shim_end[];

namespace {

es::Result<int> run_daemon(es::client::cli::Call& call) {
  es::config::Settings settings;
  if (const auto code = es::client::cli::read_daemon_flags(call, settings)) return *code;
  ES_CHECK(es::crypto::run_self_test());
  const auto* begin = reinterpret_cast<const char*>(es_embedded_shim_begin);
  const auto* end = reinterpret_cast<const char*>(es_embedded_shim_end);
  return es::daemon::run(std::move(settings), {begin, static_cast<size_t>(end - begin)});
}

constexpr es::client::cli::Command kDaemon{
    "daemon",    "",
    "[OPTIONS]", "Run the edgeswarm daemon. Every board needs one; start it as root.",
    run_daemon,  false};

}  // namespace

// The products have this in the place of libstdc++'s demangler, which takes 40 kB. The message about
// an uncaught exception then has the mangled name of its type.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): the linker's name
extern "C" char* __wrap___cxa_demangle(const char*, char*, size_t*, int* status) {
  *status = -1;
  return nullptr;
}

int main(int argc, char** argv) {
  es::os::map_large_allocations();
  if (argc == 1 && argv[0] == es::wire::kBackupProcessName) {
    // If this fails, the daemon has already warned of it.
    static_cast<void>(es::daemon::lock_memory().ok());
    return es::client::backup::run_scheduled_backup();
  }
  if (argc == 3 && argv[0] == es::wire::kStickProcessName)
    return es::client::channel::serve_stick_of_worker(argv[1], argv[2]);
  return es::client::cli::run(argc, argv, kDaemon, &es::client::cli::kOnboard);
}
