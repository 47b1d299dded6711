#include "core/agent/secret_store.h"

#include <utility>

#include "core/base/amount.h"
#include "core/model/limits.h"
#include "core/wire/codec.h"

namespace es::agent {

namespace {

// As in Swarm, a template reads only variables of the service, and files as they are stored.
Result<std::string> call_template_function(const std::map<FileId, FileSpec>& files,
                                           const ContainerSpec& spec, std::string_view function,
                                           const std::string& argument) {
  if (function == "env") {
    for (const std::string& variable : spec.env) {
      if (variable.starts_with(argument + "=")) return variable.substr(argument.size() + 1);
    }
    return std::string();
  }
  for (const FileUse& use : files_of(spec)) {
    if (to_string(use.kind) == function && use.target.name == argument)
      return files.at(use.id).data;
  }
  // The argument may come from a secret.
  return not_found("it refers to a " + std::string(function) + " that the service does not mount");
}

Result<std::string> expand_file(const FileSpec& file, const PlaceholderValues& values,
                                const TemplateFunction& call) {
  if (!file.is_template) return file.data;
  auto text = expand_template(file.data, values, call);
  if (text.ok()) return text;
  const bool quotes_secret = file.kind == FileKind::kSecret && text.error().code == Errc::kInvalid;
  return invalid(
      "cannot expand the template of " + file_title(file.kind, file.name) + ": " +
      (quotes_secret ? "a label is missing, or the result is too large" : text.error().message));
}

}  // namespace

void SecretStore::restore(std::vector<StoredFile> records) {
  for (StoredFile& file : records) {
    assigned_.insert(file.id);
    files_.emplace(file.id, std::move(file.spec));
  }
}

void SecretStore::apply(const wire::Assignments& assignments, std::vector<Effect>& effects) {
  for (const FileId id : assignments.removed_files) {
    assigned_.erase(id);
    partial_set_ids_.erase(id);
  }
  for (const StoredFile& file : assignments.files) {
    assigned_.insert(file.id);
    if (assignments.complete) partial_set_ids_.insert(file.id);
    if (files_.try_emplace(file.id, file.spec).second)
      effects.emplace_back(SaveFile{file.id, wire::encode(file)});
  }
  if (assignments.complete && !assignments.more) assigned_ = std::exchange(partial_set_ids_, {});
}

void SecretStore::prune(const std::set<FileId>& of_held_tasks, std::vector<Effect>& effects) {
  std::erase_if(files_, [&](const auto& file) {
    if (assigned_.contains(file.first) || of_held_tasks.contains(file.first)) return false;
    effects.emplace_back(SaveFile{file.first, std::nullopt});
    return true;
  });
}

Result<std::vector<ports::ContainerFile>> SecretStore::mounts_for(
    const ContainerSpec& spec, const PlaceholderValues& values) const {
  const std::vector<FileUse> uses = files_of(spec);
  for (const FileUse& use : uses) {
    if (!files().contains(use.id)) return not_found(file_title(use.kind, use.name) + " not found");
  }
  const TemplateFunction call = [&](std::string_view function, const std::string& argument) {
    return call_template_function(files_, spec, function, argument);
  };
  std::vector<ports::ContainerFile> mounts;
  size_t bytes = 0;
  for (const FileUse& use : uses) {
    ES_TRY(std::string data, expand_file(files_.at(use.id), values, call));
    if ((bytes += data.size()) > kMaxFileBytesPerTask)
      return over_limit("the expanded templates have more than " +
                        std::to_string(kMaxFileBytesPerTask) + " bytes");
    mounts.push_back({use.target.path_of(use.kind), std::move(data),
                      read_owner_id(use.target.uid).value_or(0),
                      read_owner_id(use.target.gid).value_or(0), use.target.mode});
  }
  return mounts;
}

}  // namespace es::agent
