#include "services/client/cli/args/project_names.h"

#include "core/base/text.h"
#include "services/client/compose/project.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/task_target.h"

namespace es::client::cli {

std::optional<int> default_to_project(const Syntax& syntax, std::vector<std::string>& arguments) {
  if (!arguments.empty()) return std::nullopt;
  const Result<std::string> name = compose::find_project_name();
  if (!name.ok())
    return syntax.usage_error("missing STACK, and the project here cannot be read: " +
                              name.error().message);
  if (name->empty())
    return syntax.usage_error("missing STACK; name it, or run this in the project's directory");
  arguments.push_back(*name);
  return std::nullopt;
}

std::string expand_service_name(const Call& call, const std::string& name) {
  const std::string stack = compose::find_project_name().value_or("");
  if (stack.empty()) return name;
  const std::string service(cut_at(name, '.').first);
  bool is_of_project = false;
  bool is_taken = false;
  EngineClient engine(call.endpoint);
  engine.set_accepts_stale(true);
  // If this fails, as on a worker, the command itself says why the name is not found.
  static_cast<void>(engine.for_each("/services", [&](const Json& one) {
    const std::string own = text_at(one, "/Spec/Name");
    const std::string own_stack = text_at(one, "/Spec/Labels/com.docker.stack.namespace");
    is_of_project = is_of_project || (own_stack == stack && own == stack + "_" + service);
    // Only the logs can be those of a whole stack.
    is_taken = is_taken || own == service || (own_stack == name && call.command.alias == "logs");
    return Status();
  }));
  if (!is_of_project || is_taken) return name;
  // A name such as "db" is also the prefix of IDs, which the user has not meant.
  const auto tasks = find_tasks(call.endpoint, name);
  const bool is_container_name =
      tasks.ok() ? !tasks->front().id.starts_with(name) : tasks.error().code == Errc::kConflict;
  return is_container_name ? name : stack + "_" + name;
}

}  // namespace es::client::cli
