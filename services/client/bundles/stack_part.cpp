#include "services/client/bundles/stack_part.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "services/client/console/document.h"
#include "services/shared/json/write.h"
#include "services/shared/specs/stack_form.h"

namespace es::client::bundles {

namespace {

constexpr const char* kBoundPathKind = "bind";

}  // namespace

std::string print_stack_part(const StackPart& part) {
  std::vector<specs::StackObject> objects = specs::objects_of(part.project.stack);
  for (specs::StackObject& one : objects) one.location.clear();
  for (const BoundPath& one : part.project.paths)
    objects.push_back({kBoundPathKind, one.name, {}, json::write(one.content)});
  Json list = json::write(objects);
  list.front().update(json::write(part.sender));
  return json::print(list);
}

Result<StackPart> parse_stack_part(std::string_view text) {
  ES_TRY(const Json list, json::parse(text));
  ES_TRY(std::vector<specs::StackObject> objects, read_as<std::vector<specs::StackObject>>(list));
  if (objects.empty()) return invalid("a stack of the bundle is empty");
  StackPart part;
  ES_TRY(part.sender, read_as<StackSender>(list.front()));
  for (specs::StackObject& one : objects) {
    one.location = fmt::format("{} {}: ", one.kind, one.name);
    if (one.kind != kBoundPathKind) continue;
    ES_TRY(ProjectPath content, read_as<ProjectPath>(one.spec));
    part.project.paths.push_back({one.name, one.location, std::move(content)});
  }
  std::erase_if(objects, [](const specs::StackObject& one) { return one.kind == kBoundPathKind; });
  ES_TRY(part.project.stack, specs::stack_of(std::move(objects)));
  return part;
}

}  // namespace es::client::bundles
