#include <sys/socket.h>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/loop/readable.h"
#include "platform/linux/os/portable.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/failover.h"
#include "services/client/engine/pump.h"
#include "services/client/engine/task_target.h"
#include "services/shared/http/listen_socket.h"

namespace es::client::cli {

namespace {

// Each has a thread here, and a stream on two daemons. Further clients are disconnected.
constexpr size_t kMaxForwardedConnections = 64;

// Looks for the task anew, so that forwarding goes on after the task was replaced.
Status forward_connection(const std::string& endpoint, const std::string& name, uint16_t port,
                          int client) {
  ES_TRY(const auto tasks, find_tasks(endpoint, name));
  ES_TRY(const os::FileHandle task, tasks.front().connect_to_port(port));
  return pump({{client, task.get()}, {task.get(), client}});
}

}  // namespace

Result<int> port_forward(Call& call) {
  SocketAddress local{"127.0.0.1", 0};
  Syntax syntax(call, {"port-forward shop_db 5432", "port-forward web.2 8080:80"});
  syntax.text(local.ip, "address", "IP", "Local address to listen on (default 127.0.0.1)");
  auto& words = syntax.arguments(2, 2);
  if (const auto code = syntax.parse()) return *code;
  const auto [first, second] = cut_at(words[1], ':');
  const uint64_t local_port = parse_count(first).value_or(UINT64_MAX);
  const uint64_t port = parse_count(first.size() < words[1].size() ? second : first).value_or(0);
  if (port == 0 || port > UINT16_MAX || local_port > UINT16_MAX)
    return syntax.usage_error("\"" + words[1] +
                              "\": must be a TCP port, or two, as in 8080:80; the local port 0 "
                              "selects a free one");

  words[0] = expand_service_name(call, words[0]);
  // Fails early for a wrong name. It does not try the port: some programs serve only one client.
  ES_TRY(const auto tasks, find_tasks(call.endpoint, words[0]));
  use_any_manager(call);
  local.port = static_cast<uint16_t>(local_port);
  auto listener = http::listen_tcp(local);
  if (!listener.ok())
    return invalid(listener.error().message +
                   "; choose a local port, as in 8080:" + std::to_string(port));
  call.console.out("Forwarding " + local.to_string() + " to port " + std::to_string(port) + " of " +
                   tasks.front().name + " on " + tasks.front().node + ". Ctrl-C ends it.\n");

  loop::Loop loop;
  loop::Mailbox mailbox(loop, kMaxForwardedConnections);
  loop::Jobs jobs([&](std::function<void()> work) { mailbox.post(std::move(work)); },
                  kMaxForwardedConnections);
  const auto report = [&](const Status& status) {
    if (!status.ok()) call.console.error("edgeswarm: " + one_line(status.error().message) + "\n");
  };
  const loop::Readable clients(loop, std::move(*listener), [&] {
    const auto client = std::make_shared<os::FileHandle>(
        os::adopt(accept(clients.file().get(), nullptr, nullptr), os::Blocking::kYes));
    if (!*client) return;
    if (jobs.count() == kMaxForwardedConnections)
      return report(over_limit("a client was refused: 64 connections are open"));
    jobs.start(
        [&, client](const loop::Job&) {
          return forward_connection(call.endpoint, words[0], static_cast<uint16_t>(port),
                                    client->get());
        },
        report);
  });
  loop.run();
  return kExitSuccess;
}

}  // namespace es::client::cli
