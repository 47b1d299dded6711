// /secrets and /configs

#include <array>
#include <utility>

#include "core/base/base64.h"
#include "core/planner/file_versions.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/list_response.h"
#include "services/shared/specs/file_spec.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

Json file_document(const StoredFile& file) {
  Json spec{{"Name", file.spec.name}, {"Labels", json::write(file.spec.labels)}};
  if (file.spec.kind == FileKind::kConfig) spec["Data"] = base64(file.spec.data);
  if (file.spec.is_template) spec["Templating"] = {{"Name", specs::kTemplateDriver}};
  Json out{{"ID", file.id.to_string()}};
  out.update(json::write(file.meta));
  out["Spec"] = std::move(spec);
  return out;
}

template <FileKind Kind>
void list_files(const CallPtr& call) {
  ES_REPLY_TRY(const Filters filters, call,
               Filters::parse(call->query("filters"), {"id", "name", "names", "label"}));
  std::vector<state::Ref<StoredFile>> files;
  for (const auto& [id, file] : call->cluster.tables()->rows<StoredFile>()) {
    const FileSpec& spec = file->spec;
    if (spec.kind == Kind && filters.matches_prefix("id", id.to_string()) &&
        filters.matches_prefix("name", spec.name) && filters.matches_exactly("names", spec.name) &&
        filters.matches_labels("label", spec.labels))
      files.push_back(file);
  }
  reply_list(call, files.size(), [files](size_t index) { return file_document(*files[index]); });
}

template <FileKind Kind>
void inspect_file(const CallPtr& call) {
  ES_REPLY_TRY(const auto file, call, find_file(*call->cluster.tables(), Kind, call->argument(0)));
  call->reply(file_document(*file));
}

template <FileKind Kind>
void create_file(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(FileSpec spec, call, specs::read_file_spec(body, Kind));
  ES_REPLY_CHECK(call, orchestrator::validate(spec));
  submit_then(call, orchestrator::CreateFile{std::move(spec)},
              [call](const auto& result) { call->reply({{"ID", result.id}}, 201); });
}

template <FileKind Kind>
void update_file(const CallPtr& call) {
  ES_REPLY_TRY(const Version version, call, call->version(to_string(Kind)));
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(FileSpec spec, call, specs::read_file_spec(body, Kind));
  ES_REPLY_TRY(const auto file, call, find_file(*call->cluster.tables(), Kind, call->argument(0)));
  ES_REPLY_TRY(auto commands, call,
               planner::file_update(*call->cluster.tables(), *file, version, std::move(spec)));
  submit_in_turn(call, std::move(commands), [call] { call->reply_empty(); });
}

template <FileKind Kind>
void remove_file(const CallPtr& call) {
  ES_REPLY_TRY(const auto file, call, find_file(*call->cluster.tables(), Kind, call->argument(0)));
  submit_for_status(call, orchestrator::RemoveFile{file->id}, 204);
}

constexpr std::array kFileRoutes{
    Route{"GET", "/secrets", Access::kLinearizable, list_files<FileKind::kSecret>},
    Route{"POST", "/secrets/create", Access::kManager, create_file<FileKind::kSecret>},
    Route{"GET", "/secrets/{}", Access::kLinearizable, inspect_file<FileKind::kSecret>},
    Route{"POST", "/secrets/{}/update", Access::kLinearizable, update_file<FileKind::kSecret>},
    Route{"DELETE", "/secrets/{}", Access::kLinearizable, remove_file<FileKind::kSecret>},
    Route{"GET", "/configs", Access::kLinearizable, list_files<FileKind::kConfig>},
    Route{"POST", "/configs/create", Access::kManager, create_file<FileKind::kConfig>},
    Route{"GET", "/configs/{}", Access::kLinearizable, inspect_file<FileKind::kConfig>},
    Route{"POST", "/configs/{}/update", Access::kLinearizable, update_file<FileKind::kConfig>},
    Route{"DELETE", "/configs/{}", Access::kLinearizable, remove_file<FileKind::kConfig>},
};

}  // namespace

std::span<const Route> file_routes() { return kFileRoutes; }

}  // namespace es::daemon::api
