#include "services/daemon/upgrade/stick_server.h"

#include <poll.h>
#include <sys/wait.h>

#include <csignal>

#include "platform/linux/os/socket_pair.h"
#include "platform/linux/runtime/child_process.h"

namespace es::daemon {

namespace {

// This is the limit of edgeswarm-update.service. A worker cannot hold the manager's updater for longer.
constexpr Duration kStickTimeout = hours(2);

static_assert(wire::kStickFd == runtime::kFirstPassedFd);

}  // namespace

Result<StreamRelay::Accepted> StickServer::accept(NodeId from) {
  if (node_.member.tables() == nullptr) return precondition("it is not a manager");
  if (jobs_.count() > 0) return over_limit("it is busy with another stick");
  return StreamRelay::Accepted(
      StreamRelay::Serve([this, from](os::FileHandle stream) { serve(from, std::move(stream)); }));
}

// The process outlives this daemon, because its bundle may replace the daemon.
void StickServer::serve(NodeId from, os::FileHandle stream) {
  const std::vector<std::string> arguments{std::string(wire::kStickProcessName),
                                           config::socket_in(node_.settings.run_dir),
                                           node_.settings.config_file};
  jobs_.start(
      [arguments, shared = std::make_shared<os::FileHandle>(std::move(stream))](
          const loop::Job& job) -> Status {
        // The pair ends when the process does.
        ES_TRY(os::SocketPair life, os::socket_pair());
        const Result<int> pid =
            runtime::spawn_child("/proc/self/exe", arguments, {shared->get(), life.far.get()});
        *shared = {};
        life.far = {};
        ES_CHECK(pid);
        ES_TRY(const bool has_ended,
               job.cancellation().wait(life.near.get(), POLLIN, kStickTimeout));
        kill(*pid, SIGKILL);
        waitpid(*pid, nullptr, 0);
        return has_ended ? Status() : unavailable("it has taken two hours");
      },
      [this, from](const Status& ended) {
        if (!ended.ok())
          node_.log.with_component("upgrade").warn("cannot serve the stick of a worker",
                                                   {{"node", from}, {"error", ended.error()}});
      });
}

}  // namespace es::daemon
