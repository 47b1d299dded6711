#include "services/client/engine/change.h"

#include "core/base/printable.h"
#include "services/client/console/document.h"

namespace es::client {

Result<std::string> network_name(EngineClient& engine, const std::string& name_or_id) {
  ES_TRY(const json::Json network, engine.get("/networks/" + path_escape(name_or_id)));
  return text_at(network, "/Name");
}

Status use_network_names(EngineClient& engine, json::Json& spec) {
  if (value_at(spec, "/TaskTemplate/Networks").empty()) return {};
  for (json::Json& one : spec["TaskTemplate"]["Networks"]) {
    ES_TRY(one["Target"], network_name(engine, text_at(one, "/Target")));
  }
  return {};
}

namespace {

// Each conflict means that another writer succeeded, so a few attempts without backoff suffice.
constexpr int kMaxUpdateAttempts = 5;

}  // namespace

UpdateResult parse_update_result(const Json& response, std::string id) {
  UpdateResult changed{std::move(id), {}};
  for (const Json& warning : value_at(response, "/Warnings"))
    changed.warnings.push_back(text_of(warning));
  return changed;
}

void print_warnings(const Console& console, const UpdateResult& changed) {
  for (const std::string& warning : changed.warnings) console.warn(one_line(warning) + "\n");
}

Result<UpdateResult> update_object(
    EngineClient& engine, const std::string& path, const EditObject& edit,
    const std::vector<std::pair<std::string, std::string>>& parameters) {
  for (int attempt = 1;; ++attempt) {
    ES_TRY(Json object, engine.get(path));
    const std::string id = text_at(object, "/ID");
    const int64_t version = number_at(object, "/Version/Index");
    ES_CHECK(edit(object));
    auto query_parameters = parameters;
    query_parameters.insert(query_parameters.begin(), {"version", std::to_string(version)});
    // Use the ID, because another object may get the name in the meantime.
    const std::string target = path.substr(0, path.find('/', 1)) +
                               (path == "/swarm" ? "" : "/" + id) + "/update" +
                               query(query_parameters);
    const auto response = engine.post(target, object["Spec"]);
    if (!response.ok() && response.error().code == Errc::kOutOfSequence &&
        attempt < kMaxUpdateAttempts)
      continue;
    if (!response.ok()) return response.error();
    return parse_update_result(*response, id);
  }
}

Status update_cluster(EngineClient& engine, const EditObject& edit, const std::string& rotation) {
  ES_CHECK(update_object(engine, "/swarm", edit ? edit : [](Json&) { return Status(); },
                         {{rotation, rotation.empty() ? "" : "true"}}));
  return {};
}

}  // namespace es::client
