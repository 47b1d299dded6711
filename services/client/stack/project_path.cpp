#include "services/client/stack/project_path.h"

#include "core/base/base64.h"
#include "services/client/console/document.h"
#include "services/shared/json/write.h"

namespace es::client {

layers::FileList ProjectPath::file_list() const {
  return layers::parse_file_list(from_base64(files).value_or("")).value_or({});
}

Result<std::vector<BoundPath>> bound_paths_of(const std::vector<schema::StackObject>& objects) {
  std::vector<BoundPath> paths;
  for (const schema::StackObject& one : objects) {
    if (one.kind != kBindKind) continue;
    ES_TRY(ProjectPath content, read_as<ProjectPath>(one.spec));
    paths.push_back({one.name, one.location, std::move(content)});
  }
  return paths;
}

schema::StackObject stack_object_of(const BoundPath& bound) {
  return {kBindKind, bound.name, bound.location, json::write(bound.content)};
}

}  // namespace es::client
