#include "services/daemon/container_api/merge_preview.h"

#include <algorithm>
#include <vector>

#include "platform/linux/os/file.h"
#include "platform/linux/volumes/volume_merge.h"

namespace es::daemon::container_api {

namespace {

// Three such lists must stay below json::kMaxTextBytes, also with their escapes.
constexpr size_t kMaxPathListBytes = 512 << 10;
// Two of them together must stay below wire::kMaxElements, because MergeChoices may have both.
constexpr size_t kMaxListedPaths = 30'000;

std::vector<std::string> first_paths(std::vector<std::string> paths) {
  paths.resize(std::min(paths.size(), kMaxListedPaths));
  size_t count = 0;
  for (size_t bytes = 0; count < paths.size() && bytes < kMaxPathListBytes; ++count)
    bytes += paths[count].size();
  paths.resize(count);
  return paths;
}

}  // namespace

Result<schema::MergePreview> preview_of_merge(const std::string& directory,
                                              const layers::FileList& project) {
  schema::MergePreview out;
  out.is_unwritten = !os::exists(directory + "/_data");
  if (out.is_unwritten) return out;
  ES_TRY(const volumes::VolumeMerge volume, volumes::VolumeMerge::open(directory));
  volumes::MergePlan plan = volume.plan(project);
  constexpr auto kDirectory = layers::TarEntry::Kind::kDirectory;
  for (const std::string& path : plan.taken)
    out.changed_files += project.at(path).kind != kDirectory;
  std::erase_if(plan.obsolete,
                [&](const std::string& path) { return volume.base().at(path).kind == kDirectory; });
  const auto data = std::ranges::stable_partition(plan.left_out, [&](const std::string& path) {
    return volumes::may_conflict(path, project.at(path));
  });
  out.obsolete_files = std::ssize(plan.obsolete);
  out.dropped_files = std::ssize(plan.dropped);
  out.left_out_count = std::ssize(plan.left_out);
  out.conflict_count = out.left_out_count - std::ssize(data);
  out.is_unwritten = (project.empty() || !plan.dropped.empty()) && !volume.is_written();
  out.is_plain = !volume.is_of_project();
  out.left_out = first_paths(std::move(plan.left_out));
  out.dropped = first_paths(std::move(plan.dropped));
  out.obsolete = first_paths(std::move(plan.obsolete));
  return out;
}

}  // namespace es::daemon::container_api
