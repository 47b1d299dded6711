#include <signal.h>
#include <unistd.h>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/socket_pair.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/pump.h"
#include "services/client/engine/stream_decoder.h"
#include "services/client/engine/task_target.h"
#include "services/client/engine/upgrade.h"
#include "services/client/progress/wait.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"

namespace es::client::cli {
namespace {

// OneOffTask: the container in which `stack run` executes its command (core/orchestrator/one_off.h).
class OneOffTask {
 public:
  explicit OneOffTask(const std::string& endpoint) : endpoint_(endpoint) {}
  // Removes the container. If this process dies instead, the cluster does that.
  ~OneOffTask();

  // Waits until the container runs, and returns the ID of its task. `service` may lack the name of its stack, if only one stack has
  // it. Errors: kPrecondition, with the reason why it cannot start; those of the daemon.
  Result<std::string> start(const std::string& service, const std::vector<std::string>& args);
  // Returns why the cluster has ended the container; empty if it has not, or cannot be asked.
  std::string end_reason() const;

 private:
  const std::string endpoint_;
  std::string name_;      // of its service
  std::string task_id_;   // empty until it has a task
  os::FileHandle lease_;  // the service exists while this connection does
};

constexpr Duration kOneOffPollInterval = milliseconds(100);
// How long the container may wait for a node or its data, and how long it may take to go.
constexpr Duration kOneOffTimeout = seconds(15);

Result<std::string> full_service_name(EngineClient& engine, const std::string& name) {
  std::vector<std::string> found;
  bool is_full = false;
  ES_CHECK(engine.for_each("/services", [&](const Json& service) {
    const std::string own = text_at(service, "/Spec/Name");
    is_full = is_full || own == name;
    if (own == text_at(service, "/Spec/Labels/com.docker.stack.namespace") + "_" + name)
      found.push_back(own);
    return Status();
  }));
  if (is_full || found.empty()) return name;
  if (found.size() == 1) return found[0];
  return invalid("several stacks have a service " + name + "; use one of " +
                 joined_with(found, ", "));
}

Result<std::string> OneOffTask::start(const std::string& service,
                                      const std::vector<std::string>& args) {
  EngineClient engine(endpoint_);
  ES_TRY(const std::string original, full_service_name(engine, service));
  uint64_t random = 0;
  crypto::fill_random(&random, sizeof random);
  name_ = original.substr(0, 50) + "-run-" + hex_text(random, 8);
  ES_TRY(lease_, upgrade(engine, "/edgeswarm/v1/services/" + path_escape(original) + "/one-off",
                         json::print({{"Name", name_}, {"Args", args}})));
  for (Instant waiting_since = kNever;; sleep_for(kOneOffPollInterval)) {
    ES_TRY(const Json tasks,
           engine.get("/tasks" + query({{"filters", filters_document({"service=" + name_})}})));
    const Json task = tasks.empty() ? Json() : tasks.front();
    task_id_ = text_at(task, "/ID");
    if (text_at(task, "/Status/State") == "running") break;
    const std::string error = text_at(task, "/Status/Err");
    const bool waits =
        tasks.empty() || !error.empty() || value_at(task, "/Status").contains("Wait");
    waiting_since = waits ? earlier(waiting_since, os::steady_now()) : kNever;
    if (text_at(task, "/DesiredState") == "shutdown" ||
        (waits && os::steady_now() - waiting_since > kOneOffTimeout))
      return precondition("cannot start a container of " + original + ": " +
                          (error.empty() ? text_at(task, "/Status/Message") : error));
  }
  return task_id_;
}

std::string OneOffTask::end_reason() const {
  if (!lease_) return {};
  const auto task = EngineClient(endpoint_).get("/tasks/" + task_id_);
  if (!task.ok() && task.error().code != Errc::kNotFound) return {};
  if (!task.ok() || text_at(*task, "/DesiredState") == "remove")
    return "its container was removed, which happens when the connection to the manager is lost, "
           "as in a laptop's sleep";
  if (text_at(*task, "/DesiredState") != "shutdown") return {};
  const std::string error = text_at(*task, "/Status/Err");
  return error.empty() ? "the cluster has stopped its container" : error;
}

OneOffTask::~OneOffTask() {
  EngineClient engine(endpoint_);
  if (!lease_ || !engine.remove("/services/" + name_).ok() || task_id_.empty()) return;
  const Instant deadline = os::steady_now() + kOneOffTimeout;
  while (os::steady_now() < deadline && engine.get("/tasks/" + task_id_).ok())
    sleep_for(kOneOffPollInterval);
}

// Returns a socket that receives a byte for each SIGWINCH, for the rest of the process's life.
int watch_terminal_size() {
  static const os::SocketPair ends = os::socket_pair().value();
  struct sigaction action{};
  action.sa_flags = SA_RESTART;
  action.sa_handler = [](int) {
    const int saved = errno;
    send(ends.far.get(), "", 1, 0);
    errno = saved;
  };
  sigaction(SIGWINCH, &action, nullptr);
  return ends.near.get();
}

struct ExecSession {
  const Console& console;
  EngineClient& engine;
  std::string path;
  bool has_input;
  bool has_terminal;
  bool raw_mode = true;  // so that Ctrl-C reaches the container, too
  int64_t received_bytes = 0;

  void resize() const {
    const Console now = system_console();
    const std::string target =
        path + "/resize?h=" + std::to_string(now.rows) + "&w=" + std::to_string(now.columns);
    // The daemon may have closed the connection while it was idle.
    if (!engine.post(target).ok()) static_cast<void>(engine.post(target));
  }

  Status run(int socket) {
    std::optional<TerminalMode> raw;
    if (has_terminal && has_input && raw_mode) raw.emplace(TerminalMode::Kind::kRaw);
    const auto print = [this](const StreamFrame& frame) {
      (frame.from_stderr ? console.err : console.out)(frame.text);
      return Status();
    };
    StreamDecoder decoder;
    const auto on_output = [&](std::string_view output) {
      received_bytes += static_cast<int64_t>(output.size());
      return has_terminal ? print({false, output}) : decoder.feed(output, print);
    };
    const auto on_signal = [this](std::string_view) {
      resize();
      return Status();
    };
    return pump({{has_terminal ? watch_terminal_size() : -1, -1, on_signal},
                 {has_input ? STDIN_FILENO : -1, socket},
                 {socket, -1, on_output}});
  }

  // Returns the exit code of the command. `task` is a name for messages.
  Result<int> run_command(int socket, const std::string& task) {
    ES_CHECK(run(socket));
    ES_TRY(const Json ended, engine.get(path + "/json"));
    if (value_at(ended, "/ExitCode").is_null())
      return unavailable("lost the connection to " + task + "; the command may still run");
    if (received_bytes < number_at(ended, "/OutputBytes"))
      return unavailable("lost the connection to " + task + "; the output is incomplete");
    return static_cast<int>(number_at(ended, "/ExitCode"));
  }
};

}  // namespace

// Passes whole lines, so that Ctrl-C ends this program and not the task.
Result<int> container_attach(Call& call) {
  bool ignores_input = false;
  Syntax syntax(call, {"attach 3kx9"});
  syntax.flag(ignores_input, "no-stdin", "Do not pass standard input to the container");
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  const std::string path = "/containers/" + path_escape(names[0]);
  EngineClient engine(call.endpoint);
  ES_TRY(const Json container, engine.get(path + "/json"));
  const bool has_input = !ignores_input && value_at(container, "/Config/OpenStdin") == true;
  const bool has_terminal = value_at(container, "/Config/Tty") == true;
  ES_TRY(const os::FileHandle socket,
         upgrade(engine,
                 path + "/attach?stream=1&stdout=1&stderr=1" + (has_input ? "&stdin=1" : ""), ""));
  ES_CHECK(
      (ExecSession{call.console, engine, path, has_input, has_terminal, false}.run(socket.get())));
  return kExitSuccess;
}

// `is_one_off`: the command gets a container of its own, and follows the entrypoint of the service.
static Result<int> execute_command(Call& call, Syntax& syntax, bool is_one_off) {
  bool has_input = false;
  bool has_terminal = false;
  bool detach = false;
  std::string user;
  std::string dir;
  std::vector<std::string> env;
  syntax.flag(has_input, "i,interactive", "Pass standard input to the command");
  syntax.flag(has_terminal, "t,tty", "Allocate a pseudo-terminal");
  if (!is_one_off) syntax.flag(detach, "d,detach", "Run the command in the background");
  std::string entrypoint;
  if (is_one_off)
    syntax.text(entrypoint, "entrypoint", "PROGRAM",
                "Run this program in the place of the entrypoint");
  syntax.text(user, "u,user", "USER", "User to run as: a name or UID, or USER:GROUP");
  syntax.text(dir, "w,workdir", "DIR", "Working directory in the container");
  syntax.texts(env, "e,env", "KEY=VALUE", "Set an environment variable");
  syntax.value("env-file", "FILE", "Read environment variables from a file",
               [&](const std::string& path) -> Status {
                 ES_TRY(const auto variables, read_env_file(path));
                 env.insert(env.begin(), variables.begin(), variables.end());
                 return {};
               });
  auto& words = syntax.arguments(is_one_off ? 1 : 2, SIZE_MAX);
  syntax.stop_at_first_argument();
  if (const auto code = syntax.parse()) return *code;
  if (has_input && has_terminal && isatty(STDIN_FILENO) != 1)
    return syntax.usage_error("standard input is not a terminal; leave out -t");

  words[0] = expand_service_name(call, words[0]);
  Json body;
  std::vector<std::string> command(words.begin() + 1, words.end());
  if (!entrypoint.empty()) command.insert(command.begin(), entrypoint);
  if (!is_one_off || !entrypoint.empty()) body["Cmd"] = command;
  body["User"] = user;
  body["WorkingDir"] = dir;
  for (const std::string& one : env) body["Env"].push_back(resolve_env(one));
  for (const int size : {call.console.rows, call.console.columns})
    body["ConsoleSize"].push_back(size);
  for (const auto& [name, is_on] : {std::pair("AttachStdin", has_input),
                                    {"AttachStdout", true},
                                    {"AttachStderr", true},
                                    {"Tty", has_terminal},
                                    {"Detach", detach}})
    body[name] = is_on;
  OneOffTask one_off(call.endpoint);
  ES_TRY(const std::string model, is_one_off ? deploy_for_run(call, words[0]) : std::string());
  const Result<std::string> name =
      is_one_off ? one_off.start(model.empty() ? words[0] : model, command) : words[0];
  if (!model.empty())
    ES_CHECK(EngineClient(call.endpoint).remove("/services/" + path_escape(model)));
  ES_CHECK(name);
  ES_TRY(const auto tasks, find_tasks(call.endpoint, *name));
  const TaskTarget& task = tasks.front();
  ES_TRY(const Json created, task.client("exec").post(task.path() + "/exec", body));
  EngineClient engine = task.client("inspect");
  const std::string path = "/exec/" + text_at(created, "/Id");
  if (detach) {
    ES_CHECK(engine.post(path + "/start", body));
    return kExitSuccess;
  }
  ES_TRY(const os::FileHandle socket, upgrade(engine, path + "/start", json::print(body)));
  ExecSession session{call.console, engine, path, has_input, has_terminal};
  Result<int> code = session.run_command(socket.get(), task.name);
  if (code.ok() && *code == kExitSuccess) return code;
  const std::string reason = one_off.end_reason();
  if (reason.empty()) return code;
  call.console.error("edgeswarm: the command was interrupted: " + one_line(reason) + "\n");
  return code.ok() ? *code : kExitFailure;
}

Result<int> container_exec(Call& call) {
  Syntax syntax(call, {"exec -it web sh", "exec web.2 cat /etc/hosts",
                       "exec -i -u postgres shop_db psql < dump.sql"});
  return execute_command(call, syntax, false);
}

Result<int> stack_run(Call& call) {
  Syntax syntax(call, {"stack run shop_web ./manage.py createsuperuser",
                       "stack run -it --entrypoint sh shop_web"});
  return execute_command(call, syntax, true);
}

}  // namespace es::client::cli
