#include "services/client/backup/summary.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/state/host_mounts.h"
#include "core/state/volume_bindings.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/console/table.h"

namespace es::client::backup {

namespace {

constexpr size_t kSummaryColumn = 10;

std::string name_lines(const std::string& title, std::vector<std::string> names) {
  std::ranges::sort(names, natural_less);
  const std::string list = names.empty() ? "none" : one_line(joined_with(names, ", "));
  const std::vector<std::string> lines = wrap(list, kDefaultColumns - kSummaryColumn);
  return pretty_line(0, title, joined_with(lines, "\n" + std::string(kSummaryColumn, ' ')),
                     kSummaryColumn);
}

}  // namespace

Result<state::Tables> tables_of(const BackupReader& file) {
  state::Tables tables;
  const Status restored = tables.restore(file.state());
  if (!restored.ok() && restored.error().code == Errc::kUnsupported)
    return unsupported("the backup was made by edgeswarm " + file.parts().front().part.name +
                       "; use that version, or a later one");
  if (!restored.ok() || !tables.cluster()) return corrupt("the state in the backup is malformed");
  return tables;
}

std::string summary_text(const Console& console, const BackupReader& file,
                         const state::Tables& tables) {
  std::vector<std::string> nodes, services, secrets, configs;
  for (const auto& [id, node] : tables.rows<Node>())
    nodes.push_back(node->description.hostname + (node->manager ? " (manager)" : ""));
  for (const auto& [id, service] : tables.rows<Service>()) services.push_back(service->spec.name);
  for (const auto& [id, stored] : tables.rows<StoredFile>())
    (stored->spec.kind == FileKind::kSecret ? secrets : configs).push_back(stored->spec.name);
  Table table{{{"PART"}, {"NAME", 20}, {"NODE", 8}, {"SIZE"}}, {}, {}};
  for (const auto& [part, end, offset] : file.parts()) {
    std::string size = human_size(end.size_bytes);
    if (!end.is_sound()) size = end.error.empty() ? "damaged" : "incomplete";
    const std::string kind(to_string(part.kind));
    if (part.volumes.empty())
      table.rows.push_back(
          {kind, part.kind == PartKind::kState ? "" : part.name, part.hostname, size});
    for (const SavedVolume& volume : part.volumes) {
      table.rows.push_back({kind, volume.name, part.hostname, size});
      if (end.is_sound()) size = "(same group)";
    }
  }
  const state::Draft draft(tables);
  std::vector<state::Ref<VolumeCopy>> copies = draft.all<VolumeCopy>();
  std::ranges::move(state::global_directories(draft), std::back_inserter(copies));
  for (const state::Ref<VolumeCopy>& copy : copies) {
    const auto has_it = [&, &one = *copy](const ListedPart& listed) {
      return listed.part.node == one.node_id &&
             std::ranges::count(listed.part.volumes, one.name, &SavedVolume::name) > 0;
    };
    if (copy->exists() && is_worth_listing(draft, *copy) &&
        std::ranges::none_of(file.parts(), has_it))
      table.rows.push_back({"volume", copy->name, state::hostname_of(draft, *copy), "left out"});
  }
  for (const state::OmittedMount& mount : state::omitted_mounts(draft))
    table.rows.push_back({"mount", mount.path, joined_with(mount.hostnames, ", "), "left out"});
  const Part& first = file.parts().front().part;
  return name_lines("Cluster", {tables.cluster()->id.to_string()}) +
         name_lines("Created", {json::rfc3339(first.read_at) + " (" +
                                human_age(first.read_at, console.now()) + ")"}) +
         name_lines("Version", {first.name}) +
         (first.base ? name_lines("Base", {first.base->file}) : "") + name_lines("Nodes", nodes) +
         name_lines("Services", services) + name_lines("Secrets", secrets) +
         name_lines("Configs", configs) + "\n" +
         table.render(console.is_terminal ? static_cast<size_t>(console.columns) : 0);
}

std::string incomplete_text(const ListedPart& listed) {
  if (listed.end.error.empty())
    return "the backup has only damaged data of " + listed.part.title() + ": " + listed.end.damage;
  return "the backup " +
         std::string(listed.part.kind == PartKind::kState ? "has only part of " : "lacks ") +
         listed.part.title() + ": " + listed.end.error;
}

// The files of a project and of an image are no loss.
bool is_worth_listing(const state::Draft& draft, const VolumeCopy& copy) {
  if (copy.state != CopyState::kExempt)
    return copy.state != CopyState::kAbandoned && !copy.is_old_copy();
  return !owner_of_kept_volume(copy.name) &&
         std::ranges::none_of(draft.services(), [&](const auto& service) {
           return std::ranges::any_of(service->spec.task->container.mounts, [&](const Mount& one) {
             return one.source == copy.name &&
                    binds_when_written({one.source, one.volume.labels, {}});
           });
         });
}

std::string omitted_text(const state::Tables& tables, const VolumeCopy& copy,
                         const std::string& why) {
  return "Not in the backup: " + copy.title() + " of " +
         state::hostname_of(state::Draft(tables), copy) + "; " + why + ".";
}

std::vector<std::string> omitted_mount_texts(const state::Tables& tables) {
  std::vector<std::string> texts;
  for (const state::OmittedMount& mount : state::omitted_mounts(state::Draft(tables)))
    texts.push_back("Not in the backup: " + mount.path + (mount.hostnames.empty() ? "" : " of ") +
                    joined_with(mount.hostnames, ", ") + "; " + mount.why + ".");
  return texts;
}

std::string paragraph(const Console& console, const std::string& text) {
  if (!console.is_terminal) return one_line(text) + "\n";
  return joined_with(wrap(one_line(text), static_cast<size_t>(console.columns)), "\n") + "\n";
}

}  // namespace es::client::backup
