#include "services/client/stack/fact_reader.h"

#include <utility>

#include "core/base/base64.h"
#include "services/client/console/document.h"
#include "services/client/stack/bind_mounts.h"
#include "services/client/stack/merge_preview.h"
#include "services/client/stack/stack_objects.h"
#include "services/shared/specs/service_spec.h"

namespace es::client {

namespace {

std::string in_stack_query(const std::string& stack) {
  return query({{"filters", filters_document({stack_filter(stack)})}});
}

Status read_configs(EngineClient& engine, const std::set<FileId>& ids, DeployFacts& facts) {
  std::vector<std::string> filters;
  for (const FileId id : ids) {
    filters.push_back("id=" + id.to_string());
    facts.configs[id].clear();
  }
  if (filters.empty()) return {};
  return engine.for_each("/configs" + query({{"filters", filters_document(filters)}}),
                         [&](const Json& one) {
                           facts.configs[FileId::parse(text_at(one, "/ID")).value_or(FileId())] =
                               from_base64(text_at(one, "/Spec/Data")).value_or("");
                           return Status();
                         });
}

std::optional<std::set<std::string>> read_image_volumes(EngineClient& engine,
                                                        const std::string& name) {
  const Result<Json> image = engine.get("/images/" + path_escape(name) + "/json");
  if (!image.ok()) return std::nullopt;
  std::set<std::string> paths;
  for (const auto& [path, options] : value_at(*image, "/Config/Volumes").items())
    paths.insert(normalized_path(path));
  return paths;
}

}  // namespace

Result<DeployedServices> deployed_services(EngineClient& engine, const std::string& stack) {
  DeployedServices services;
  ES_CHECK(engine.for_each("/services" + in_stack_query(stack), [&](const Json& one) -> Status {
    json::UnknownNames unknown;
    ES_TRY(const ServiceSpec spec, specs::read_service_spec(value_at(one, "/Spec"), unknown));
    services[spec.name] = {ServiceId::parse(text_at(one, "/ID")).value_or(ServiceId()), spec};
    return {};
  }));
  return services;
}

Result<DeployFacts> read_facts(EngineClient& engine, const std::string& stack, bool has_paths) {
  DeployFacts facts;
  ES_TRY(facts.services, deployed_services(engine, stack));
  if (!has_paths) return facts;
  ES_TRY(facts.copies, copies_with_data(engine, stack.substr(0, kMaxBindTextBytes)));
  ES_CHECK(engine.for_each("/tasks" + in_stack_query(stack), [&](const Json& task) {
    if (text_at(task, "/Status/ContainerStatus/ContainerID").empty()) return Status();
    const bool runs = text_at(task, "/Status/State") == "running";
    for (const Json& mount : value_at(task, "/Spec/ContainerSpec/Mounts"))
      facts.writers[text_at(mount, "/Source")] += runs && !flag_at(mount, "/ReadOnly") ? 1 : 0;
    return Status();
  }));
  return facts;
}

Status answer_questions(EngineClient& engine, const DeployQuestions& questions,
                        DeployFacts& facts) {
  ES_CHECK(read_configs(engine, questions.configs, facts));
  for (const Merge& merge : questions.previews)
    facts.previews[merge.volume] = preview_merge(engine, merge);
  for (const auto& [name, is_plain_volume] : questions.data) {
    ES_TRY(const auto copies, copies_with_data(engine, name));
    std::vector<DataCopy>& answer = facts.data[name];
    for (const schema::VolumeOverview& copy : copies) {
      if (copy.name == name)
        answer.push_back(
            {copy, is_plain_volume && !copy.has_options && may_be_written(engine, copy)});
    }
  }
  for (const std::string& image : questions.image_volumes)
    facts.image_volumes[image] = read_image_volumes(engine, image);
  return {};
}

}  // namespace es::client
