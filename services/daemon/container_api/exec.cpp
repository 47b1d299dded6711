// `docker exec`

#include <fcntl.h>
#include <sys/ioctl.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/amount.h"
#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/stack.h"
#include "core/model/task_settings.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/user_database.h"
#include "services/daemon/api/routes/containers.h"
#include "services/daemon/container_api/container_api.h"
#include "services/daemon/container_api/exec_relay.h"
#include "services/daemon/log_format/docker_stream.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"
#include "services/shared/json/read.h"

namespace es::daemon::container_api {

// ExecForm: the command that a client wants to run in a container.
struct ExecForm {
  std::vector<std::string> command;
  std::vector<std::string> env;
  std::string user;
  std::string dir;
  bool has_input = false;
  bool has_output = false;
  bool has_errors = false;
  bool has_terminal = false;
  bool is_detached = false;
  bool is_privileged = false;
  std::vector<uint32_t> size;  // rows and columns, or empty

  static constexpr auto kFields = field_list(
      field(1, "Cmd", &ExecForm::command), field(2, "Env", &ExecForm::env),
      field(3, "User", &ExecForm::user), field(4, "WorkingDir", &ExecForm::dir),
      field(5, "AttachStdin", &ExecForm::has_input),
      field(6, "AttachStdout", &ExecForm::has_output),
      field(7, "AttachStderr", &ExecForm::has_errors), field(8, "Tty", &ExecForm::has_terminal),
      field(9, "Detach", &ExecForm::is_detached), field(10, "Privileged", &ExecForm::is_privileged),
      field(11, "ConsoleSize", &ExecForm::size));
};

struct Exec {
  std::string id;
  Task task;
  ExecForm form;
  bool is_started = false;
  bool has_job = false;
  std::optional<int> exit_code = {};
  os::FileHandle terminal = {};  // to resize it
  int64_t output_bytes = 0;      // see ExecRelay; set with the exit code

  bool is_running() const { return is_started && !exit_code; }
};

namespace {

// Up to kMaxIdleExecs forms stay in memory. The error message repeats the limit.
constexpr size_t kMaxExecFormBytes = 256 << 10;

// A name without a value removes the variable.
void set_variable(std::vector<std::string>& env, const std::string& text) {
  std::erase_if(env, [&](const std::string& one) {
    return cut_at(one, '=').first == cut_at(text, '=').first;
  });
  if (text.find('=') != text.npos) env.push_back(text);
}

// Errors: kInvalid, kLimit, kUnsupported.
Result<ExecForm> read_exec_form(std::string_view body) {
  if (body.size() > kMaxExecFormBytes)
    return over_limit("the command and its environment are larger than 256 KiB");
  ES_TRY(const json::Json document, json::parse(body.empty() ? "{}" : body));
  ES_TRY(ExecForm form, json::read_known<ExecForm>(document));
  if (form.is_privileged)
    return unsupported(
        "privileged commands are not supported; give the service the capabilities with --cap-add");
  if (!form.dir.empty() && form.dir[0] != '/')
    return invalid("the working directory must be an absolute path");
  if (form.size.size() != 2) form.size.clear();
  return form;
}

// Returns the OCI process from the container's config.json as JSON, with the changes of the form.
// `groups`: those of the task. Reads files. Errors: kInvalid, kIo.
Result<std::string> process_of(const ExecForm& form, const std::string& config_path,
                               const std::vector<std::string>& groups) {
  ES_TRY(const std::string text, os::read_file(config_path, json::kMaxTextBytes));
  ES_TRY(const json::Json config, json::parse(text));
  json::Json process = json::member(config, "process");
  if (!process.is_object()) return corrupt(config_path + " is damaged");
  ES_TRY(std::vector<std::string> env, json::texts_member(process, "env"));
  if (!form.user.empty()) {
    ES_TRY(const std::string rootfs, json::text_member(json::member(config, "root"), "path"));
    ES_TRY(const runtime::ContainerUser user, runtime::resolve_user_in(rootfs, form.user, groups));
    process["user"] = {
        {"uid", user.uid}, {"gid", user.gid}, {"additionalGids", user.additional_gids}};
    set_variable(env, "HOME=" + user.home);
  }
  const auto names_terminal = [](const std::string& one) { return one.starts_with("TERM="); };
  if (form.has_terminal && std::ranges::none_of(env, names_terminal))
    env.emplace_back("TERM=xterm");
  for (const std::string& one : form.env) set_variable(env, one);
  process["env"] = env;
  ES_TRY(const std::vector<std::string> own, json::texts_member(process, "args"));
  const auto pause = std::ranges::find(own, kPauseArgument);
  const bool runs_own = form.command.front() == kPauseArgument && pause != own.end();
  process["args"] = runs_own ? std::vector(pause + 1, own.end()) : form.command;
  process["terminal"] = form.has_terminal;
  if (!form.dir.empty()) process["cwd"] = form.dir;
  if (form.has_terminal && !form.size.empty())
    process["consoleSize"] = {{"height", form.size[0]}, {"width", form.size[1]}};
  return json::print(process);
}

// Of those that are not running. At this limit, the oldest is dropped.
constexpr ptrdiff_t kMaxIdleExecs = 128;
// Limits for each task, so that one whose commands hang leaves something for the others. The error
// messages repeat them. A running command costs the node a shim and three descriptors.
constexpr ptrdiff_t kMaxRunningExecs = 512;
constexpr ptrdiff_t kMaxExecJobs = Context::kMaxJobs / 2;

Status check_exec_limits(const Context& context, TaskId task) {
  ptrdiff_t running = 0;
  ptrdiff_t jobs = 0;
  for (const std::shared_ptr<Exec>& exec : context.execs) {
    if (exec->task.id != task) continue;
    running += exec->is_running() ? 1 : 0;
    jobs += exec->has_job ? 1 : 0;
  }
  if (running < kMaxRunningExecs && jobs < kMaxExecJobs) return check_job_limit(context);
  return over_limit(
      std::string("this task is already running ") +
      (jobs < kMaxExecJobs ? "512 commands" : "32 commands with a client or a terminal") +
      "; end one, or replace the task. `docker top` lists them");
}

// Returns rows and columns.
Result<std::vector<uint32_t>> read_size(const api::Call& call) {
  const auto rows = read_owner_id(call.query("h"));
  const auto columns = read_owner_id(call.query("w"));
  if (!rows || !columns) return invalid("the height and width of a terminal must be numbers");
  return std::vector{*rows, *columns};
}

void resize_terminal(const os::FileHandle& terminal, const std::vector<uint32_t>& wanted) {
  if (!terminal || wanted.empty()) return;
  const winsize size{static_cast<uint16_t>(wanted[0]), static_cast<uint16_t>(wanted[1]), 0, 0};
  ioctl(terminal.get(), TIOCSWINSZ, &size);
}

// As with Docker, only a service with OpenStdin takes input. It stays open when the client
// disconnects.
void attach_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_container(*call));
  if (call->flag("stdin") && task.spec->container.open_stdin) {
    ES_REPLY_TRY(os::FileHandle input, call, context_of(call).runtime()->open_input(task.id));
    call->responder.pass_input(std::move(input));
  }
  api::attach_output(call);
}

void resize_container(const CallPtr& call) {
  ES_REPLY_TRY(const Task task, call, api::find_running_container(*call));
  ES_REPLY_TRY(const auto size, call, read_size(*call));
  if (task.spec->container.tty) {
    ES_REPLY_TRY(const os::FileHandle terminal, call,
                 context_of(call).runtime()->open_input(task.id));
    resize_terminal(terminal, size);
  }
  call->reply_empty();
}

Result<std::shared_ptr<Exec>> find_exec(const CallPtr& call) {
  for (const std::shared_ptr<Exec>& exec : context_of(call).execs) {
    if (exec->id == call->argument(0)) return exec;
  }
  return not_found("No such exec instance: " + shortened(call->argument(0)));
}

void publish_exec_event(const api::Call& call, const Exec& exec, const std::string& action) {
  publish_event(call, exec.task, action + ": " + shortened(joined_with(exec.form.command, " ")),
                {{"execID", exec.id}});
}

void create_exec(const CallPtr& call) {
  ES_REPLY_TRY(Task task, call, api::find_running_container(*call));
  ES_REPLY_TRY(ExecForm form, call, read_exec_form(call->request.body));
  if (form.command.empty() && is_one_off(*task.spec)) form.command = {kPauseArgument};
  if (form.command.empty()) return call->fail(invalid("No exec command specified"));
  auto& execs = context_of(call).execs;
  while (std::ssize(execs) - std::ranges::count_if(execs, &Exec::is_running) >= kMaxIdleExecs)
    execs.erase(std::ranges::find_if_not(execs, &Exec::is_running));
  const std::string id = crypto::to_hex(*crypto::digest_from(call->system.random_bytes(32)));
  execs.push_back(std::make_shared<Exec>(Exec{id, std::move(task), std::move(form)}));
  publish_exec_event(*call, *execs.back(), "exec_create");
  call->reply({{"Id", id}}, 201);
}

// One start of a command. Its job has exclusive access while it runs. The loop's thread destroys
// it, and so closes the connection, after it has recorded the exit code.
struct ExecRun {
  CallPtr call;
  std::shared_ptr<Exec> exec;
  ExecForm form;
  runtime::ExecPlan plan;
  bool is_framed;
  http::Hijacked client = {};
  std::unique_ptr<runtime::ExecProcess> process = std::make_unique<runtime::ExecProcess>();
  int64_t output_bytes = 0;

  std::string head() const {
    return std::string(call->request.wants_upgrade
                           ? "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp"
                           : "HTTP/1.1 200 OK") +
           "\r\nContent-Type: application/vnd.docker." + (is_framed ? "multiplexed" : "raw") +
           "-stream\r\n\r\n";
  }

  Status run(const loop::Job& job) {
    const std::string config = plan.directory.substr(0, plan.directory.rfind('/')) + "/config.json";
    const ContainerSpec& container = exec->task.spec->container;
    const std::vector<std::string> groups =
        runtime::with_host_groups(container.groups, task_settings_of(container.labels).host_groups);
    ES_TRY(const std::string described, process_of(form, config, groups));
    using Streams = runtime::ExecProcess::Streams;
    const Streams plain = form.is_detached ? Streams::kNone : Streams::kPipes;
    ES_CHECK(process->start(plan, described, form.has_terminal ? Streams::kTerminal : plain));
    plan = {};
    ES_CHECK(job.call<void>([this](const auto& done) {
      if (form.is_detached) call->reply_empty();
      client = call->responder.hijack();
      done({});
    }));
    ExecRelay relay(*process, client,
                    {form.has_input, form.has_output, form.has_errors, form.has_terminal, is_framed,
                     form.is_detached},
                    head());
    Status relayed = relay.run(job.cancellation(), [&](int terminal) {
      static_cast<void>(job.call<void>([&](const auto& done) {
        exec->terminal = os::FileHandle(fcntl(terminal, F_DUPFD_CLOEXEC, 0));
        resize_terminal(exec->terminal, exec->form.size);
        done({});
      }));
    });
    output_bytes = relay.output_bytes();
    return relayed;
  }

  void finish(const Result<int>& exit_code) const {
    exec->exit_code = exit_code.ok() ? *exit_code : 126;
    exec->output_bytes = output_bytes;
    exec->terminal = {};
    publish_event(*call, exec->task, "exec_die",
                  {{"execID", exec->id}, {"exitCode", std::to_string(*exec->exit_code)}});
    if (exit_code.ok()) return;
    if (form.is_detached) return call->fail(exit_code.error());
    // Docker's client does not show the message of an error status here.
    const std::string line = exit_code.error().message + "\r\n";
    os::write_all(call->responder.hijack().socket.get(),
                  head() + (is_framed ? log_format::framed(line, true) : line));
  }
};

// A command may run on for ever after its client is gone, so it must not keep a thread.
void await_exit(Context& context, const std::shared_ptr<ExecRun>& run) {
  context.exec_ends.try_emplace(run->exec->id, context.event_loop, std::move(run->process->end),
                                [&context, run] {
                                  run->finish(run->process->exit_code());
                                  context.exec_ends.erase(run->exec->id);
                                });
}

void start_exec(const CallPtr& call) {
  Context& context = context_of(call);
  ES_REPLY_TRY(const auto exec, call, find_exec(call));
  ES_REPLY_TRY(const ExecForm start, call, read_exec_form(call->request.body));
  if (exec->is_started || context.runtime() == nullptr)
    return call->fail(conflict("exec command " + exec->id + " has already run"));
  ES_REPLY_CHECK(call, check_exec_limits(context, exec->task.id));
  ES_REPLY_TRY(runtime::ExecPlan plan, call,
               context.runtime()->plan_exec(exec->task.id, exec->id.substr(0, 12)));
  exec->is_started = true;
  exec->has_job = true;
  exec->form.is_detached = start.is_detached;
  if (!start.size.empty()) exec->form.size = start.size;
  publish_exec_event(*call, *exec, "exec_start");
  const auto run = std::make_shared<ExecRun>(
      ExecRun{call, exec, exec->form, std::move(plan), !start.has_terminal});
  context.jobs.start([run](const loop::Job& job) { return run->run(job); },
                     [&context, run](const Status& relayed) {
                       run->exec->has_job = false;
                       run->exec->form.env = {};
                       if (!relayed.ok()) return run->finish(relayed.error());
                       await_exit(context, run);
                     });
}

void resize_exec(const CallPtr& call) {
  ES_REPLY_TRY(const auto exec, call, find_exec(call));
  ES_REPLY_TRY(exec->form.size, call, read_size(*call));
  resize_terminal(exec->terminal, exec->form.size);
  call->reply_empty();
}

void inspect_exec(const CallPtr& call) {
  ES_REPLY_TRY(const auto exec, call, find_exec(call));
  const ExecForm& form = exec->form;
  Json out;
  out["ID"] = exec->id;
  out["ContainerID"] = exec->task.id.to_string();
  out["Running"] = exec->is_running();
  out["ExitCode"] = exec->exit_code ? Json(*exec->exit_code) : Json();
  // Docker has no such field. To a client, a stream that broke on its way looks like one that ended.
  out["OutputBytes"] = exec->output_bytes;
  out["OpenStdin"] = form.has_input;
  out["OpenStdout"] = form.has_output;
  out["OpenStderr"] = form.has_errors;
  Json& process = out["ProcessConfig"];
  process["entrypoint"] = form.command.front();
  process["arguments"] = std::vector(form.command.begin() + 1, form.command.end());
  process["tty"] = form.has_terminal;
  process["user"] = form.user;
  call->reply(out);
}

constexpr std::array kExecRoutes{
    api::Route{"POST", "/containers/{}/exec", api::Access::kAnyNode, create_exec},
    api::Route{"POST", "/exec/{}/start", api::Access::kAnyNode, start_exec},
    api::Route{"POST", "/exec/{}/resize", api::Access::kAnyNode, resize_exec},
    api::Route{"POST", "/containers/{}/attach", api::Access::kAnyNode, attach_container},
    api::Route{"POST", "/containers/{}/resize", api::Access::kAnyNode, resize_container},
    api::Route{"GET", "/exec/{}/json", api::Access::kAnyNode, inspect_exec},
};

}  // namespace

std::span<const api::Route> exec_routes() { return kExecRoutes; }

}  // namespace es::daemon::container_api
