#include <map>

#include "core/base/amount.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/cli/format/container_name.h"
#include "services/client/cli/remote/node_query.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/listing.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/task_target.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

// Restarts the running tasks that `name` means, on any node. Those of a service take turns.
Status restart_tasks(const Call& call, EngineClient& engine, const std::string& name,
                     const std::string& parameters, bool is_service) {
  ES_TRY(const auto tasks, find_tasks(call.endpoint, name));
  for (const TaskTarget& task : tasks) {
    ES_CHECK(task.client("exec").follow("POST", task.path() + "/restart" + parameters,
                                        [](const Json&) { return Status(); }));
    if (is_service) ES_CHECK(wait_until_converged(call.console, engine, name, true));
  }
  return {};
}

// Returns the rows of `ps`, the newest container first.
std::vector<std::vector<std::string>> container_rows(const NodeAnswers& answers, bool is_brief) {
  std::multimap<int64_t, std::vector<std::string>, std::greater<>> by_age;
  for (const auto& [node, list] : answers.documents) {
    for (const Json& one : list) {
      const auto text = [&one](const char* pointer) { return one_line(text_at(one, pointer)); };
      const std::string name = text("/Names/0").erase(0, 1);
      by_age.insert(
          {number_at(one, "/Created"),
           {short_id(text("/Id")), std::string(cut_at(text("/Image"), '@').first), text("/Status"),
            is_brief ? brief_container_name(name, text("/Id")) : name, node}});
    }
  }
  std::vector<std::vector<std::string>> rows;
  for (auto& [created, row] : by_age) rows.push_back(std::move(row));
  return rows;
}

}  // namespace

Result<int> container_ls(Call& call) {
  ListOptions options;
  bool all = false;
  uint64_t last = 0;
  Syntax syntax(call, {"ps", "ps -q --filter name=web"});
  options.declare(syntax);
  syntax.flag(all, "a,all", "Also show stopped containers");
  syntax.value("n,last", "N", "Show the N most recent containers, in any state",
               parse_into(last, parse_count));
  if (const auto code = syntax.parse()) return *code;

  const std::string target =
      "/containers/json" + query({{"all", all ? "1" : ""},
                                  {"limit", last == 0 ? "" : std::to_string(last)},
                                  {"filters", filters_document(options.filters)}});
  ES_TRY(const auto nodes, find_nodes(call));
  const NodeAnswers answers =
      ask_nodes(nodes, [&](const QueriedNode& node) { return NodeReader(node).get(target); });
  ES_CHECK(answers.check());
  Listing listing;
  listing.columns = {{"ID", "CONTAINER ID"},
                     {"Image", "IMAGE", true, 12, false, true},
                     {"Status", "STATUS"},
                     {"Names", "NAMES", true, 20}};
  if (call.context) listing.columns.push_back({"Node", "NODE", true, 12});
  listing.rows =
      container_rows(answers, call.context && call.console.is_terminal && options.format.empty());
  if (last == 0)
    listing.sort_by("Names");
  else if (last < listing.rows.size())
    listing.rows.resize(static_cast<size_t>(last));
  if (options.quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, options.format));
  return answers.report(call.console);
}

Result<int> container_top(Call& call) {
  Syntax syntax(call, {"top web", "top web.2"});
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const auto tasks, find_tasks(call.endpoint, expand_service_name(call, names[0])));
  const TaskTarget& task = tasks.front();
  ES_TRY(const Json response, task.client("inspect").get(task.path() + "/top"));
  if (tasks.size() > 1) call.console.err(task.name + " on " + task.node + ":\n");
  Listing listing;
  for (const Json& title : value_at(response, "/Titles"))
    listing.columns.push_back({text_of(title), one_line(text_of(title)), true, 20});
  for (const Json& process : value_at(response, "/Processes")) {
    std::vector<std::string>& row = listing.rows.emplace_back();
    for (const Json& cell : process) row.push_back(text_of(cell));
    row.resize(listing.columns.size());
  }
  ES_CHECK(listing.print(call.console, ""));
  return kExitSuccess;
}

// Implements stop, restart, kill and wait.
Result<int> container_stop_kill_wait(Call& call) {
  const std::string verb(call.command.alias);
  std::string signal;
  std::string timeout;
  Syntax syntax(call, {verb + (verb == "restart" ? " web" : " 3kx9")});
  if (verb != "wait")
    syntax.text(signal, "s,signal", "SIGNAL",
                verb == "kill" ? "Signal to send (default KILL)"
                               : "Signal to send (default: the service's stop signal)");
  if (verb == "stop" || verb == "restart")
    syntax.text(timeout, "t,timeout", "SECONDS",
                "Time before SIGKILL (default: the service's grace period)");
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& given) -> Status {
    const std::string name = verb == "restart" ? expand_service_name(call, given) : given;
    std::string result = name;
    const std::string parameters = query({{"signal", signal}, {"t", timeout}});
    const bool is_service =
        verb == "restart" &&
        text_at(engine.get("/services/" + path_escape(name)).value_or({}), "/Spec/Name") == name;
    const auto note_exit = [&](const Json& end) {
      result = std::to_string(number_at(end, "/StatusCode"));
      return Status();
    };
    const Status done =
        is_service
            ? restart_tasks(call, engine, name, parameters, true)
            : engine.follow("POST", "/containers/" + path_escape(name) + "/" + verb + parameters,
                            note_exit);
    if (!done.ok()) {
      const bool may_be_elsewhere = verb == "restart" && done.error().code == Errc::kNotFound;
      if (!may_be_elsewhere || !find_tasks(call.endpoint, name).ok()) return done;
      ES_CHECK(restart_tasks(call, engine, name, parameters, false));
    }
    call.console.out(result + "\n");
    return {};
  });
}

}  // namespace es::client::cli
