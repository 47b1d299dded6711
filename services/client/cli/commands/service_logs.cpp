
#include <array>
#include <map>
#include <optional>
#include <string>

#include "core/base/printable.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/log_line.h"
#include "services/client/cli/remote/failover.h"
#include "services/client/cli/remote/reading_client.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/stream_decoder.h"
#include "services/client/engine/task_target.h"
#include "services/client/spec/values.h"
#include "services/client/stack/stack_objects.h"
#include "services/shared/json/json.h"
#include "services/shared/json/time_text.h"

namespace es::client::cli {
namespace {

struct PrefixOptions {
  bool no_resolve = false;  // IDs instead of names
  bool no_task_ids = false;
  bool no_trunc = false;
};

// TaskPrefix: the prefix of each line in a service's log, "web.1.x0zhu2tmn5ju@pi-3    | ". It
// requests each name only once.
class TaskPrefix {
 public:
  // `slot_width`: digits of the highest slot, so that lines are aligned.
  TaskPrefix(EngineClient& engine, PrefixOptions options, size_t slot_width)
      : engine_(engine), options_(options), slot_width_(slot_width) {}

  // Returns the prefix for `line`. Shows the ID of a service or node that no longer exists, and
  // slot 0 for a task that no longer exists.
  std::string of(const LogLine& line);

 private:
  std::string make(const LogLine& line);
  std::string name_at(const std::string& path, const char* pointer, const char* other_pointer);

  EngineClient& engine_;
  PrefixOptions options_;
  size_t slot_width_;
  std::map<std::string, std::string> known_;  // task ID -> prefix
};

constexpr const char* kTaskDetail = "com.docker.swarm.task.id";
constexpr const char* kNodeDetail = "com.docker.swarm.node.id";
constexpr const char* kServiceDetail = "com.docker.swarm.service.id";

std::string TaskPrefix::of(const LogLine& line) {
  const std::string task = line.detail(kTaskDetail);
  const auto found = known_.find(task);
  if (found != known_.end()) return found->second;
  return known_.emplace(task, make(line)).first->second;
}

std::string TaskPrefix::name_at(const std::string& path, const char* pointer,
                                const char* other_pointer) {
  const auto object = engine_.get(path);
  if (!object.ok()) return {};
  const std::string name = text_at(*object, pointer);
  return name.empty() ? text_at(*object, other_pointer) : name;
}

std::string TaskPrefix::make(const LogLine& line) {
  const std::string task_id = line.detail(kTaskDetail);
  std::string service = line.detail(kServiceDetail);
  std::string node = line.detail(kNodeDetail);
  std::string slot = "0";
  if (!options_.no_resolve) {
    const std::string service_name =
        name_at("/services/" + path_escape(service), "/Spec/Name", "/ID");
    const std::string node_name =
        name_at("/nodes/" + path_escape(node), "/Spec/Name", "/Description/Hostname");
    if (!service_name.empty()) service = service_name;
    if (!node_name.empty()) node = node_name;
  }
  if (const auto task = engine_.get("/tasks/" + path_escape(task_id)); task.ok())
    slot = std::to_string(number_at(*task, "/Slot"));
  std::string prefix = service + "." + slot;
  if (!options_.no_task_ids) prefix += "." + (options_.no_trunc ? task_id : short_id(task_id));
  prefix += "@" + node;
  if (slot.size() < slot_width_) prefix.append(slot_width_ - slot.size(), ' ');
  return one_line(prefix) + "    | ";
}

struct LogsOptions {
  bool follow = false;
  bool timestamps = false;
  bool raw = false;
  bool details = false;
  bool keeps_stderr = false;  // as Docker; otherwise, a pipe gets all lines, as from Compose
  std::string tail = "all";
  std::string since;
  PrefixOptions prefix;
};

// The stack, service or task whose logs are requested.
struct LogSource {
  std::string path;  // "/services/ID"
  bool has_terminal = false;
  size_t slot_width = 1;
};

Result<LogSource> find_source(EngineClient& engine, const std::string& name) {
  const auto service = engine.get("/services/" + path_escape(name));
  if (service.ok()) {
    const int64_t replicas = number_at(*service, "/Spec/Mode/Replicated/Replicas");
    return LogSource{"/services/" + text_at(*service, "/ID"),
                     flag_at(*service, "/Spec/TaskTemplate/ContainerSpec/TTY"),
                     std::to_string(replicas).size()};
  }
  if (service.error().code != Errc::kNotFound) return service.error();
  const auto task = engine.get("/tasks/" + path_escape(name));
  if (!task.ok() && task.error().code == Errc::kNotFound)
    return not_found("no such service or task: " + name);
  if (!task.ok()) return task.error();
  return LogSource{"/tasks/" + text_at(*task, "/ID"), flag_at(*task, "/Spec/ContainerSpec/TTY"),
                   std::to_string(number_at(*task, "/Slot")).size()};
}

LogSource stack_log_source(const std::string& stack) {
  return {"/edgeswarm/v1/stacks/" + path_escape(stack)};
}

// Takes a service first, then a stack, a container of this node, and a task on any node.
Result<LogSource> find_any_source(const Call& call, EngineClient& engine, const std::string& name) {
  if (text_at(engine.get("/services/" + path_escape(name)).value_or({}), "/Spec/Name") == name)
    return find_source(engine, name);
  if (!objects_in_stack(engine, "service", name).value_or({}).empty())
    return stack_log_source(name);
  const auto found = engine.get("/containers/" + path_escape(name) + "/json");
  if (found.ok())
    return LogSource{"/containers/" + text_at(*found, "/Id"), flag_at(*found, "/Config/Tty")};
  const auto tasks = find_tasks(call.endpoint, name);
  auto source = find_source(engine, tasks.ok() ? tasks->front().id : name);
  return source.ok() ? source : found.error();
}

// Lets a stream that another manager continues leave out the lines that were shown. The clocks of
// the nodes differ, so each task has a time of its own.
class LogPosition {
 public:
  // `start`: when the first stream began, by the manager's clock.
  explicit LogPosition(WallTime start) : start_(start) {}

  bool is_new(const LogLine& line) {
    const WallTime time = json::parse_rfc3339(line.time).value_or(WallTime{INT64_MAX});
    const std::string task = line.detail("com.docker.swarm.task.id");
    if (resumed_after_) {
      const auto shown = resumed_after_->find(task);
      if (time <= (shown == resumed_after_->end() ? start_ : shown->second)) return false;
    }
    if (last_.size() == kMaxTasks && !last_.contains(task)) last_.erase(last_.begin());
    last_[task] = time;
    return true;
  }

  // Returns the time from which the next stream must begin.
  WallTime resume() {
    resumed_after_ = last_;
    WallTime since = start_;
    for (const auto& [task, time] : last_) since = std::min(since, time);
    return since;
  }

 private:
  static constexpr size_t kMaxTasks = 10'000;

  WallTime start_;
  std::map<std::string, WallTime> last_;
  std::optional<std::map<std::string, WallTime>> resumed_after_;
};

// Returns the details that do not identify the task: the container's labels.
std::string shown_details(const LogLine& line) {
  std::string out;
  for (const auto& [name, value] : line.details) {
    if (!name.starts_with("com.docker.swarm."))
      out += (out.empty() ? "" : ",") + name + "=" + value;
  }
  return out.empty() ? out : one_line(out) + " ";
}

// `position`: null unless another manager may continue the stream.
Status stream_logs(const Console& console, EngineClient& engine, EngineClient& names,
                   const LogSource& source, const LogsOptions& options, LogPosition* position) {
  const bool has_details = !options.raw || position != nullptr;
  const bool has_time = options.timestamps || position != nullptr;
  TaskPrefix prefix(names, options.prefix, source.slot_width);
  StreamDecoder decoder;
  Status failure;
  // For standard output and standard error: the task whose last line has not ended
  std::array<std::optional<std::string>, 2> open_lines;
  const auto on_frame = [&](const StreamFrame& frame) -> Status {
    const bool is_stderr = frame.from_stderr && options.keeps_stderr;
    const auto& print = is_stderr ? console.err : console.out;
    if (!has_details) {
      print(frame.text);
      return {};
    }
    ES_TRY(const LogLine line, parse_log_line(frame.text, has_time));
    if (position != nullptr && !position->is_new(line)) return {};
    std::string text(line.text);
    std::optional<std::string>& open_line = open_lines[is_stderr ? 1 : 0];
    const std::string task = line.detail("com.docker.swarm.task.id");
    if (open_line != task) {
      if (open_line) print("\n");
      text = (options.timestamps ? std::string(line.time) + " " : "") +
             (options.raw ? "" : prefix.of(line)) + (options.details ? shown_details(line) : "") +
             text;
    }
    open_line = text.ends_with('\n') ? std::nullopt : std::optional(task);
    print(text);
    return {};
  };
  http::ClientRequest request;
  request.target = source.path + "/logs" +
                   query({{"stdout", "1"},
                          {"stderr", "1"},
                          {"follow", options.follow ? "1" : ""},
                          {"tail", options.tail},
                          {"since", options.since},
                          {"timestamps", has_time ? "1" : ""},
                          {"details", has_details ? "1" : ""}});
  request.on_body = [&](std::string_view bytes) {
    if (source.has_terminal) {  // output of a terminal has no frames
      console.out(bytes);
      return true;
    }
    failure = decoder.feed(bytes, on_frame);
    return failure.ok();
  };
  ES_CHECK(engine.request(std::move(request)));
  return failure;
}

// The output of a terminal has no times, so another manager continues at its end.
Status follow_logs(Call& call, const LogSource& source, LogsOptions options) {
  use_any_manager(call);
  ES_TRY(const Json info, EngineClient(call.endpoint).get("/info"));
  LogPosition position(time_at(info, "/SystemTime"));
  return follow_across_managers(call, [&] {
    EngineClient engine = reading_client(call);
    EngineClient for_names(call.endpoint);
    for_names.set_accepts_stale(true);
    Status ended = stream_logs(call.console, engine, for_names, source, options,
                               source.has_terminal ? nullptr : &position);
    options.since = json::rfc3339(position.resume());
    options.tail = source.has_terminal ? "0" : "all";
    if (!ended.ok()) return ended;
    // A daemon that stops ends its streams in order.
    const auto alive = engine.get("/version");
    return alive.ok() ? ended : Status(alive.error());
  });
}

}  // namespace

Result<int> service_logs(Call& call) {
  LogsOptions options;
  const bool is_container = call.command.group() == "container";
  const std::string command(call.command.name);
  const bool is_stack = call.command.group() == "stack";
  options.keeps_stderr = !is_container && !is_stack;
  const std::string name = is_stack ? " shop" : " web";
  Syntax syntax(call, {command + name, command + " -f --tail 20" + name,
                       command + " --since 10m --timestamps" + name});
  syntax.flag(options.follow, "f,follow", "Keep printing new output");
  syntax.value("n,tail", "N",
               "Number of lines to show from the end of each log (default " + options.tail + ")",
               [&](const std::string& text) -> Status {
                 if (text != "all") ES_CHECK(parse_count(text));
                 options.tail = text;
                 return {};
               });
  syntax.value("since", "TIME",
               "Show output since a time or duration, such as 2026-11-20T13:00:00Z or 42m",
               [&](const std::string& text) -> Status {
                 ES_TRY(options.since, time_parameter(text, call.console.now()));
                 return {};
               });
  syntax.flag(options.timestamps, "t,timestamps", "Show timestamps");
  if (!is_container) {
    syntax.flag(options.raw, "raw", "Show lines without a prefix");
    syntax.flag(options.details, "details", "Show container labels");
    syntax.flag(options.prefix.no_task_ids, "no-task-ids", "Omit task IDs from the prefix");
    syntax.flag(options.prefix.no_resolve, "no-resolve", "Show IDs instead of names");
    syntax.flag(options.prefix.no_trunc, "no-trunc", "Do not shorten IDs");
  }
  auto& names = syntax.arguments(is_stack || is_container ? 0 : 1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (!is_stack && !names.empty()) names[0] = expand_service_name(call, names[0]);
  if (const auto code = default_to_project(syntax, names)) return *code;

  EngineClient engine = reading_client(call);
  EngineClient for_names(call.endpoint);  // for requests while the stream is open
  for_names.set_accepts_stale(true);
  ES_TRY(const LogSource source, is_container ? find_any_source(call, engine, names.front())
                                 : is_stack   ? stack_log_source(names.front())
                                              : find_source(engine, names.front()));
  if (is_container)
    options.raw = source.path.starts_with("/containers/") || source.path.starts_with("/tasks/");
  if (options.follow && !call.failover_context.empty() && !source.path.starts_with("/containers/"))
    ES_CHECK(follow_logs(call, source, options));
  else
    ES_CHECK(stream_logs(call.console, engine, for_names, source, options, nullptr));
  return kExitSuccess;
}

}  // namespace es::client::cli
