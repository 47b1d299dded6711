#include "core/orchestrator/file_rules.h"

#include <algorithm>
#include <string>

#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/model/limits.h"
#include "core/orchestrator/slot.h"

namespace es::orchestrator {

namespace {

bool refers_to(const ServiceSpec& spec, FileId file) {
  return std::ranges::count(files_of(spec.task->container), file, &FileUse::id) > 0;
}

}  // namespace

Status check_new_file(const state::Draft& draft, const FileSpec& spec) {
  const auto files = draft.all<StoredFile>();
  for (const auto& other : files) {
    if (other->spec.kind == spec.kind && equal_in_any_case(other->spec.name, spec.name))
      return Error{Errc::kConflict, file_title(spec.kind, other->spec.name) + " already exists"};
  }
  if (files.size() < kMaxFilesOfCluster) return {};
  return Error{Errc::kLimit, "the cluster has reached its limit of " +
                                 std::to_string(kMaxFilesOfCluster) +
                                 " secrets and configs; remove those that you do not need"};
}

Status check_files(const state::Draft& draft, const ContainerSpec& container) {
  size_t bytes = 0;
  for (const FileUse& use : files_of(container)) {
    const auto file = draft.find<StoredFile>(use.id);
    if (!file || file->spec.kind != use.kind || file->spec.name != use.name)
      return invalid(std::string(to_string(use.kind)) + " not found: " + shortened(use.name));
    bytes += file->spec.data.size();
  }
  if (bytes <= kMaxFileBytesOfTask) return {};
  return invalid("the secrets and configs of a task would have " + std::to_string(bytes) +
                 " bytes; the limit is " + std::to_string(kMaxFileBytesOfTask));
}

Status check_unused(const state::Draft& draft, const StoredFile& file) {
  std::string users;
  size_t count = 0;
  for (const auto& service : draft.services()) {
    // Swarm lets the file go even then, and the rollback fails.
    const bool needs_previous = may_roll_back(*service);
    if (refers_to(service->spec, file.id) ||
        (needs_previous && refers_to(*service->previous_spec, file.id)))
      users += (count++ == 0 ? "" : ", ") + service->spec.name;
  }
  if (count == 0) return {};
  constexpr size_t kShownBytes = 512;
  return invalid(file_title(file.spec.kind, "'" + file.spec.name + "'") +
                 " is in use by the following service" + (count == 1 ? ": " : "s: ") +
                 shortened(users, kShownBytes));
}

}  // namespace es::orchestrator
