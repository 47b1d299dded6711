#include "core/orchestrator/commands/file_rules.h"

#include <algorithm>
#include <string>

#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/model/limits.h"
#include "core/model/placeholders.h"
#include "core/model/stack.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

namespace {

bool refers_to_file(const TaskSpec& spec, FileId file) {
  return std::ranges::count(files_of(spec.container), file, &FileUse::id) > 0;
}

bool has_or_had_name(const FileSpec& file, const std::string& name) {
  return file.name == name || (!name.empty() && label_value(file.labels, kFormerNameLabel) == name);
}

// Swarm looks only at the present specification. Then a rollback fails, and so does an old task
// that its node starts again after a reboot.
bool needs_file(const state::Draft& draft, const Service& service, FileId file) {
  if (refers_to_file(*service.spec.task, file) ||
      (may_roll_back(service) && refers_to_file(*service.previous_spec->task, file)))
    return true;
  for (const SlotVersion& version : service.slot_versions) {
    if (refers_to_file(*version.spec, file)) return true;
  }
  return std::ranges::any_of(draft.tasks_of_service(service.id), [&](const auto& task) {
    return task->desired_state <= TaskState::kComplete && !is_terminal(task->status.state) &&
           refers_to_file(*task->spec, file);
  });
}

}  // namespace

Status check_new_file(const state::Draft& draft, const FileSpec& spec) {
  const auto files = draft.all<StoredFile>();
  for (const auto& other : files) {
    if (other->spec.kind == spec.kind && equal_ignoring_case(other->spec.name, spec.name))
      return conflict(file_title(spec.kind, other->spec.name) + " already exists");
  }
  if (files.size() < kMaxFilesPerCluster) return {};
  return over_limit("the cluster has reached its limit of " + std::to_string(kMaxFilesPerCluster) +
                    " secrets and configs; remove those that you do not need");
}

Status check_files(const state::Draft& draft, const ServiceSpec& spec) {
  size_t bytes = 0;
  for (const FileUse& use : files_of(spec.task->container)) {
    const auto file = draft.find<StoredFile>(use.id);
    if (!file || file->spec.kind != use.kind || !has_or_had_name(file->spec, use.name))
      return invalid(std::string(to_string(use.kind)) + " not found: " + shortened(use.name));
    if (reads_service_labels(file->spec)) ES_CHECK(check_template_labels(spec.labels));
    bytes += file->spec.data.size();
  }
  if (bytes <= kMaxFileBytesPerTask) return {};
  return invalid("the secrets and configs of a task would have " + std::to_string(bytes) +
                 " bytes; the limit is " + std::to_string(kMaxFileBytesPerTask));
}

void remove_unused_versions(state::Draft& draft) {
  for (const auto& file : draft.all<StoredFile>()) {
    if (!file->spec.labels.contains(kFormerNameLabel)) continue;
    const auto needs = [&](const auto& service) {
      return (service->previous_spec && refers_to_file(*service->previous_spec->task, file->id)) ||
             needs_file(draft, *service, file->id);
    };
    const auto is_in_release = [&](const state::Ref<StackRelease>& release) {
      const auto uses = [&](const ServiceSpec& spec) {
        return refers_to_file(*spec.task, file->id);
      };
      return std::ranges::any_of(release->services, uses) ||
             std::ranges::any_of(release->trial.pruned, uses, &PrunedService::spec);
    };
    if (std::ranges::none_of(draft.services(), needs) &&
        std::ranges::none_of(draft.all<StackRelease>(), is_in_release))
      draft.remove<StoredFile>(file->id);
  }
}

Status check_unused(const state::Draft& draft, const StoredFile& file) {
  std::string users;
  size_t count = 0;
  for (const auto& service : draft.services()) {
    if (needs_file(draft, *service, file.id))
      users += (count++ == 0 ? "" : ", ") + service->spec.name;
  }
  if (count == 0) return {};
  constexpr size_t kMaxShownBytes = 512;
  return invalid(file_title(file.spec.kind, "'" + file.spec.name + "'") +
                 " is in use by the following service" + (count == 1 ? ": " : "s: ") +
                 shortened(users, kMaxShownBytes));
}

}  // namespace es::orchestrator
