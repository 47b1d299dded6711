#include "services/client/stack/mount_changes.h"

#include <algorithm>
#include <set>

#include "core/model/host_path.h"
#include "core/model/mount.h"
#include "core/model/stack.h"
#include "core/model/task_volumes.h"
#include "services/client/console/document.h"
#include "services/client/stack/merge_preview.h"

namespace es::client {

namespace {

using MountKind = DataMount::Kind;

DataMount data_mount_of(const Json& mount) {
  DataMount out{MountKind::kVolume, text_at(mount, "/Source"),
                normalized_path(text_at(mount, "/Target")), flag_at(mount, "/ReadOnly")};
  Volume volume;
  for (const auto& [key, value] : value_at(mount, "/VolumeOptions/Labels").items())
    volume.labels[key] = text_of(value);
  for (const auto& [key, value] : value_at(mount, "/VolumeOptions/DriverConfig/Options").items())
    volume.options[key] = text_of(value);
  const std::string type = text_at(mount, "/Type");
  if (type == "tmpfs" || volume.is_tmpfs() ||
      label_value(volume.labels, kDisposableLabel) == "true") {
    out.kind = MountKind::kScratch;
  } else if (type != "volume" || !volume.options.empty()) {
    out.kind = MountKind::kOutside;
    if (type == "volume") out.source = volume.option("device");
    if (out.source.starts_with('/')) out.source = normalized_path(out.source);
  } else if (out.source.empty()) {
    out.kind = MountKind::kAnonymous;
  }
  return out;
}

std::vector<DataMount> data_mounts_of(const Json& spec) {
  std::vector<DataMount> mounts;
  for (const Json& mount : value_at(spec, "/TaskTemplate/ContainerSpec/Mounts"))
    mounts.push_back(data_mount_of(mount));
  return mounts;
}

DataMount mount_at(const std::vector<DataMount>& mounts, const std::string& target) {
  const auto found = std::ranges::find(mounts, target, &DataMount::target);
  return found == mounts.end() ? DataMount{MountKind::kAnonymous, {}, target, false, false}
                               : *found;
}

bool may_leave_data(const MountChange& change, const std::vector<DataMount>& new_mounts) {
  const auto& [before, after] = change;
  // A user who asks for a tmpfs wants no data there. Nobody can look into a host directory from here,
  // so a user who names another one has the last word.
  if (before.kind == MountKind::kScratch || after.kind == MountKind::kScratch ||
      (before.kind == after.kind &&
       (before.kind != MountKind::kVolume || before.source == after.source)))
    return false;
  if (before.kind == MountKind::kOutside &&
      (before.is_read_only || before.source.ends_with(".sock") ||
       !HostPath{before.source, HostPathKind::kFile}.holds_data()))
    return false;
  if (after.kind != MountKind::kAnonymous) return true;
  // The service may get the same data at another path, or with the directory around it.
  return !before.is_read_only && std::ranges::none_of(new_mounts, [&](const DataMount& one) {
    return one.kind == before.kind && (before.source + "/").starts_with(one.source + "/");
  });
}

// Only a service with one replica has data in its anonymous volumes.
std::string name_of_data(const DataMount& mount, const std::string& stack, ServiceId service) {
  if (mount.kind != MountKind::kAnonymous) return mount.source;
  Task task;
  task.service_id = service;
  task.slot = 1;
  task.spec.own().container.labels[kStackLabel] = stack;
  return kept_volume(task, mount.target);
}

Result<std::vector<schema::VolumeOverview>> copies_named(EngineClient& engine,
                                                         const std::string& name) {
  if (name.empty()) return std::vector<schema::VolumeOverview>();
  ES_TRY(auto copies, copies_with_data(engine, name));
  std::erase_if(copies, [&](const auto& one) { return one.name != name; });
  return copies;
}

bool has_data(EngineClient& engine, const DataMount& mount, const schema::VolumeOverview& copy) {
  if (mount.kind != MountKind::kVolume) return copy.state == CopyState::kBound;
  return copy.has_options ? copy.state == CopyState::kBound : may_be_written(engine, copy);
}

// A mount that the user deletes leaves no empty volume in its place, unless the image asks for one. An
// image that this manager cannot inspect may do that.
bool may_get_volume(EngineClient& engine, const Json& deployed, const Json& wanted,
                    const DataMount& mount) {
  if (mount.is_declared) return true;
  const auto inspect = [&](const Json& spec) {
    return engine.get("/images/" + path_escape(text_at(spec, "/TaskTemplate/ContainerSpec/Image")) +
                      "/json");
  };
  Result<Json> image = inspect(wanted);
  if (!image.ok()) image = inspect(deployed);  // The new one may not be pulled or loaded yet.
  if (!image.ok()) return true;
  for (const auto& [path, options] : value_at(*image, "/Config/Volumes").items()) {
    if (normalized_path(path) == mount.target) return true;
  }
  return false;
}

// `from` and `to` are the names of the data, and `node` has the former.
std::string how_to_take_along(const MountChange& change, const std::string& from,
                              const std::string& to, const std::string& node,
                              const std::string& stack) {
  const bool is_from_outside = change.before.kind == MountKind::kOutside;
  std::string way_back = change.before.kind == MountKind::kAnonymous
                             ? "to keep it, leave the new mount out"
                             : "to keep it, mount " +
                                   std::string(is_from_outside ? from : "the old source") +
                                   " again";
  const std::string stop = ", or run `edgeswarm stack stop " + stack + "`, and then ";
  const std::string import = " | edgeswarm volume import --node " + node + " " + to + " -`";
  if (change.after.kind == MountKind::kVolume && !is_from_outside)
    return way_back + stop + "`edgeswarm volume export " + from + " -" + import;
  if (change.after.kind == MountKind::kVolume && from.starts_with('/') && !node.empty())
    return way_back + stop + "as root on " + node + " `tar -cC " + from + " ." + import;
  if (change.after.kind == MountKind::kOutside && to.starts_with('/'))
    return way_back + stop + "as root on the board `mkdir -p " + to +
           " && edgeswarm volume export " + from + " - | tar -x --numeric-owner -C " + to +
           "`, and deploy with --force";
  return way_back;
}

}  // namespace

std::vector<MountChange> find_mount_changes(const std::vector<DataMount>& before,
                                            const std::vector<DataMount>& after) {
  std::set<std::string> targets;
  for (const auto* mounts : {&before, &after}) {
    for (const DataMount& mount : *mounts) targets.insert(mount.target);
  }
  std::vector<MountChange> changes;
  for (const std::string& target : targets) {
    MountChange change{mount_at(before, target), mount_at(after, target)};
    if (may_leave_data(change, after)) changes.push_back(std::move(change));
  }
  return changes;
}

Status check_keeps_data(EngineClient& engine, const std::string& stack,
                        const DeployedService& deployed, const schema::StackObject& wanted) {
  for (const MountChange& change :
       find_mount_changes(data_mounts_of(deployed.spec), data_mounts_of(wanted.spec))) {
    if (!may_get_volume(engine, deployed.spec, wanted.spec, change.after)) continue;
    const std::string from = name_of_data(change.before, stack, deployed.id);
    const std::string to = name_of_data(change.after, stack, deployed.id);
    ES_TRY(const auto old_copies, copies_named(engine, from));
    const auto data = std::ranges::find_if(
        old_copies, [&](const auto& copy) { return has_data(engine, change.before, copy); });
    // The cluster does not know the directories of each service, so a new volume hides one in any case.
    const bool hides_directory =
        change.before.kind == MountKind::kOutside && change.after.kind == MountKind::kVolume;
    if (data == old_copies.end() && !hides_directory) continue;
    // The user has made the new volume for this purpose, or the service goes back to its earlier data.
    ES_TRY(const auto new_copies, copies_named(engine, to));
    if (std::ranges::any_of(new_copies, [&](const schema::VolumeOverview& copy) {
          return copy.state == CopyState::kUnbound || has_data(engine, change.after, copy);
        }))
      continue;
    const std::string node = data == old_copies.end() ? "" : data->node;
    return precondition(wanted.location + wanted.name +
                        " would start without the data that it has at " + change.before.target +
                        "; " + how_to_take_along(change, from, to, node, stack) +
                        "; to start without it, add --force");
  }
  return {};
}

}  // namespace es::client
