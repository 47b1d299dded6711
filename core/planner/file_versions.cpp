#include "core/planner/file_versions.h"

#include <utility>

#include "core/identity/constant_time.h"
#include "core/model/stack.h"

namespace es::planner {

namespace {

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

}  // namespace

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

}  // namespace es::planner
