#include "core/base/printable.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/client/reading_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/cli/format/listing.h"
#include "services/cli/format/object_list.h"
#include "services/cli/format/task_listing.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

Error empty_stack(const std::string& name) { return not_found("nothing found in stack: " + name); }

Status wait_for_tasks_to_stop(EngineClient& engine, const StackObjects& services) {
  for (bool runs = true; std::exchange(runs, false); sleep_for(milliseconds(150))) {
    ES_CHECK(engine.for_each("/tasks", [&](const Json& task) {
      for (const auto& [name, id] : services)
        runs = runs ||
               (text_at(task, "/ServiceID") == id && text_at(task, "/Status/State") == "running");
      return Status();
    }));
  }
  return {};
}

Status remove_stack(const Console& console, EngineClient& engine, const std::string& stack,
                    bool waits) {
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", stack));
  Status status = remove_objects(console, engine, "service", services);
  size_t count = services.size();
  for (const char* kind : {"secret", "config", "network"}) {
    ES_TRY(const StackObjects objects, objects_in_stack(engine, kind, stack));
    count += objects.size();
    if (Status removed = remove_objects(console, engine, kind, objects); status.ok())
      status = std::move(removed);
  }
  if (count == 0) console.err(one_line(empty_stack(stack).message) + "\n");
  return status.ok() && waits ? wait_for_tasks_to_stop(engine, services) : status;
}

}  // namespace

Result<int> stack_ls(Call& call) {
  std::string format;
  Syntax syntax(call, {"stack ls"});
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  std::map<std::string, int64_t> counts;
  ES_CHECK(reading_client(call).for_each("/services", [&](const Json& service) {
    ++counts[text_at(service, "/Spec/Labels/com.docker.stack.namespace")];
    return Status();
  }));
  counts.erase("");
  Listing listing;
  listing.columns = {{"Name", "NAME"}, {"Services", "SERVICES"}};
  for (const auto& [name, count] : counts) listing.rows.push_back({name, std::to_string(count)});
  ES_CHECK(listing.print(call.console, format));
  return kExitSuccess;
}

Result<int> stack_ps(Call& call) {
  ListOptions options;
  std::vector<std::string> names;
  Syntax syntax(call, {"stack ps shop", "stack ps --filter desired-state=running shop"});
  options.declare_for_tasks(syntax);
  syntax.arguments(names, 1, 1);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine = reading_client(call);
  ES_TRY(const StackObjects services, objects_in_stack(engine, "service", names[0]));
  if (services.empty()) return empty_stack(names[0]);
  options.filters.push_back(stack_filter(names[0]));
  ES_CHECK(print_tasks(call.console, engine, options));
  return kExitSuccess;
}

Result<int> stack_rm(Call& call) {
  bool detach = true;
  std::vector<std::string> names;
  Syntax syntax(call, {"stack rm shop"});
  syntax.flag(detach, "d,detach", "With --detach=false, wait until no task of the stack runs");
  syntax.arguments(names, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  return for_each_name(call.console, names, [&](const std::string& name) {
    return remove_stack(call.console, engine, name, !detach);
  });
}

}  // namespace es::cli
