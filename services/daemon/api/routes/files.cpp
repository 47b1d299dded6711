#include "services/daemon/api/routes/files.h"

#include <array>
#include <optional>
#include <utility>

#include "core/base/base64.h"
#include "core/identity/constant_time.h"
#include "core/model/stack.h"
#include "services/daemon/api/documents/shapes.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/list_response.h"

namespace es::daemon::api {

namespace {

constexpr const char* kTemplateDriver = "golang";

struct DriverForm {
  std::string name;
  static constexpr auto kFields = field_list(field(1, "Name", &DriverForm::name));
};
struct FileForm {
  std::string name;
  Labels labels;
  std::string data;  // in base 64
  DriverForm driver;
  DriverForm templating;
  static constexpr auto kFields =
      field_list(field(1, "Name", &FileForm::name), field(2, "Labels", &FileForm::labels),
                 field(3, "Data", &FileForm::data), field(4, "Driver", &FileForm::driver),
                 field(5, "Templating", &FileForm::templating));
};

Json file_document(const StoredFile& file) {
  Json spec{{"Name", file.spec.name}, {"Labels", json::write(file.spec.labels)}};
  if (file.spec.kind == FileKind::kConfig) spec["Data"] = base64(file.spec.data);
  if (file.spec.is_template) spec["Templating"] = {{"Name", kTemplateDriver}};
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
  ES_REPLY_TRY(FileSpec spec, call, read_file_spec(body, Kind));
  ES_REPLY_CHECK(call, orchestrator::validate(spec));
  submit_then(call, orchestrator::CreateFile{std::move(spec)},
              [call](const auto& result) { call->reply({{"ID", result.id}}, 201); });
}

bool has_same_content(const FileSpec& a, const FileSpec& b) {
  return identity::constant_time_equal(a.data, b.data) && a.is_template == b.is_template;
}

// Returns the command that frees the name of `file`. The new name ends in a part of the ID, which
// is random, and so says nothing about the content.
orchestrator::RenameFile set_version_aside(const StoredFile& file, Version version) {
  constexpr size_t kMaxPrefixBytes = 55;  // of the 64 of a name
  constexpr size_t kSuffixDigits = 8;
  Labels labels = file.spec.labels;
  labels[kFormerNameLabel] = file.spec.name;
  return {file.id, version,
          file.spec.name.substr(0, kMaxPrefixBytes) + "." +
              file.id.to_string().substr(kIdLength - kSuffixDigits),
          std::move(labels)};
}

// Returns the command that gives the name of `spec` to its content. An earlier version with this
// content gets its name back, so that a service that was rolled back to it keeps its tasks.
orchestrator::Command add_version(const state::Tables& tables, FileSpec spec) {
  for (const auto& [id, file] : tables.rows<StoredFile>()) {
    if (file->spec.kind == spec.kind &&
        label_value(file->spec.labels, kFormerNameLabel) == spec.name &&
        has_same_content(file->spec, spec))
      return orchestrator::RenameFile{id, file->meta.version, spec.name, spec.labels};
  }
  return orchestrator::CreateFile{std::move(spec)};
}

template <FileKind Kind>
void update_file(const CallPtr& call) {
  ES_REPLY_TRY(const Version version, call, call->version(to_string(Kind)));
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(FileSpec spec, call, read_file_spec(body, Kind));
  ES_REPLY_TRY(const auto file, call, find_file(*call->cluster.tables(), Kind, call->argument(0)));
  ES_REPLY_TRY(auto commands, call,
               file_update(*call->cluster.tables(), *file, version, std::move(spec)));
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

template <FileKind Kind>
void resolve_each(const state::Draft& draft, std::vector<FileReference<Kind>>& references) {
  for (auto& one : references) {
    if (const auto file = one.id.empty() ? file_named(draft, Kind, one.name) : nullptr)
      one.id = file->id;
  }
}

}  // namespace

Result<FileSpec> read_file_spec(const Json& body, FileKind kind) {
  ES_TRY(FileForm form, json::read_known<FileForm>(body));
  if (!form.driver.name.empty())
    return unsupported("secret drivers are plugins, which are not supported");
  const bool is_template = !form.templating.name.empty();
  if (is_template && form.templating.name != kTemplateDriver)
    return invalid("the template driver must be \"golang\"");
  std::optional<std::string> data = from_base64(form.data);
  if (!data) return invalid("Data: must be base64-encoded");
  return FileSpec{kind, std::move(form.name), std::move(form.labels), std::move(*data),
                  is_template};
}

// A new version needs two commands, because two large files do not fit into one change of the log.
// If the second one is lost, services keep their version, and the next deploy creates the file.
Result<std::vector<orchestrator::Command>> file_update(const state::Tables& tables,
                                                       const StoredFile& file, Version version,
                                                       FileSpec spec) {
  using Commands = std::vector<orchestrator::Command>;
  const bool keeps_content = spec.data.empty() || has_same_content(spec, file.spec);
  const std::string stack = label_value(file.spec.labels, kStackLabel);
  if (spec.name != file.spec.name ||
      (!keeps_content && (stack.empty() || stack != label_value(spec.labels, kStackLabel))))
    return invalid("only updates to Labels are allowed; create a " +
                   std::string(to_string(spec.kind)) + " with another name");
  if (keeps_content)
    return Commands{orchestrator::LabelFile{file.id, version, std::move(spec.labels)}};
  ES_CHECK(orchestrator::validate(spec));
  return Commands{set_version_aside(file, version), add_version(tables, std::move(spec))};
}

void resolve_files(const state::Draft& draft, ServiceSpec& spec) {
  resolve_each(draft, spec.task.own().container.secrets);
  resolve_each(draft, spec.task.own().container.configs);
}

std::span<const Route> file_routes() { return kFileRoutes; }

}  // namespace es::daemon::api
