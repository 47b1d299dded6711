#include "services/client/stack/project_check.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/client/console/document.h"
#include "services/client/stack/deployment.h"
#include "services/client/stack/stack_objects.h"

namespace es::client {

namespace {

Status check_same_name(EngineClient& engine, const std::string& stack, const std::string& name) {
  ES_TRY(const auto releases,
         read_as<std::vector<schema::Release>>(engine.get(stack_path(stack) + "/releases")));
  std::string last;
  for (const schema::Release& release : releases) {
    if (!release.origin.project.empty()) last = release.origin.project;
  }
  if (last.empty() || last == name) return {};
  return precondition("stack " + stack + " was last deployed from the project " + last +
                      ", but these files say `name: " + name +
                      "`; check the directory, or add --force to deploy them as " + stack);
}

Status check_common_service(EngineClient& engine, const std::string& stack,
                            const std::vector<StackService>& services) {
  ES_TRY(const StackObjects deployed, objects_in_stack(engine, "service", stack));
  const auto is_deployed = [&](const StackService& one) { return deployed.contains(one.name()); };
  if (deployed.empty() || std::ranges::any_of(services, is_deployed)) return {};
  return precondition("stack " + stack +
                      " has the name of this directory, but none of its services; give this "
                      "project its own `name:`, or add --force to deploy it as " +
                      stack);
}

}  // namespace

Status check_same_project(EngineClient& engine, const compose::Project& project,
                          const std::vector<StackService>& services) {
  if (project.is_named_by_directory) return check_common_service(engine, project.name, services);
  const std::string& name = project.document["name"].text;
  return name.empty() ? Status() : check_same_name(engine, project.name, name);
}

}  // namespace es::client
