#include "services/client/stack/mount_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>

#include "core/model/host_path.h"
#include "core/model/mount.h"
#include "core/model/stack.h"
#include "core/model/task_volumes.h"

namespace es::client {

namespace {

using MountKind = DataMount::Kind;

DataMount data_mount_of(const Mount& mount) {
  DataMount out{MountKind::kVolume, mount.source, normalized_path(mount.target), mount.read_only};
  const Volume volume{mount.source, mount.volume.labels, mount.volume.driver.options};
  if (mount.type == MountType::kTmpfs || volume.is_tmpfs() ||
      label_value(volume.labels, kDisposableLabel) == "true") {
    out.kind = MountKind::kScratch;
  } else if (!mount.is_volume() || !volume.options.empty()) {
    out.kind = MountKind::kOutside;
    if (mount.is_volume()) out.source = volume.option("device");
    if (out.source.starts_with('/')) out.source = normalized_path(out.source);
  } else if (out.source.empty()) {
    out.kind = MountKind::kAnonymous;
  }
  return out;
}

std::vector<DataMount> data_mounts_of(const ContainerSpec& container) {
  std::vector<DataMount> mounts;
  std::ranges::transform(container.mounts, std::back_inserter(mounts), data_mount_of);
  return mounts;
}

DataMount mount_at(const std::vector<DataMount>& mounts, const std::string& target) {
  const auto found = std::ranges::find(mounts, target, &DataMount::target);
  return found == mounts.end() ? DataMount{MountKind::kAnonymous, {}, target, false, false}
                               : *found;
}

bool may_leave_data(const MountChange& change, const std::vector<DataMount>& new_mounts) {
  const auto& [before, after] = change;
  // A user who asks for a tmpfs wants no data there.
  if (before.kind == MountKind::kScratch || after.kind == MountKind::kScratch ||
      (before.kind == after.kind && before.source == after.source))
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

// Returns null if the facts lack the answer, and then asks for it.
const std::vector<DataCopy>* copies_of(const DataMount& mount, const std::string& name,
                                       const DeployFacts& facts, DeployQuestions& questions) {
  static const std::vector<DataCopy> kNone;
  if (name.empty()) return &kNone;
  if (const auto found = facts.data.find(name); found != facts.data.end()) return &found->second;
  questions.data[name] = mount.kind == MountKind::kVolume;
  return nullptr;
}

bool has_data(const DataMount& mount, const DataCopy& one) {
  return mount.kind == MountKind::kVolume && !one.copy.has_options
             ? one.may_be_written
             : one.copy.state == CopyState::kBound;
}

// A mount that the user deletes leaves no empty volume in its place, unless the image asks for one. An
// image that this manager cannot inspect may do that. The new image may not be pulled or loaded yet, so
// the deployed one stands in for it.
bool may_get_volume(const DataMount& mount, const std::vector<std::string>& images,
                    const DeployFacts& facts, DeployQuestions& questions) {
  if (mount.is_declared) return true;
  for (const std::string& image : images) {
    const auto found = facts.image_volumes.find(image);
    if (found == facts.image_volumes.end()) {
      questions.image_volumes.insert(image);
      return false;
    }
    if (const auto& paths = found->second) return paths->contains(mount.target);
  }
  return true;
}

// `from` and `to` are the names of the data, and `node` has the former.
std::string how_to_take_along(const MountChange& change, const std::string& from,
                              const std::string& to, const std::string& node,
                              const std::string& stack) {
  const bool is_from_outside = change.before.kind == MountKind::kOutside;
  std::string way_back =
      change.before.kind == MountKind::kAnonymous
          ? "to keep it, leave the new mount out"
          : fmt::format("to keep it, mount {} again", is_from_outside ? from : "the old source");
  const std::string stop =
      fmt::format("{}, or run `edgeswarm stack stop {}`, and then", way_back, stack);
  if (change.after.kind == MountKind::kVolume && !is_from_outside)
    return fmt::format("{} `edgeswarm volume export {} - | edgeswarm volume import --node {} {} -`",
                       stop, from, node, to);
  if (change.after.kind == MountKind::kVolume && from.starts_with('/') && !node.empty())
    return fmt::format(
        "{0} as root on {1} `tar -cC {2} . | edgeswarm volume import --node {1} {3} -`", stop, node,
        from, to);
  if (change.after.kind == MountKind::kOutside && to.starts_with('/') && is_from_outside)
    return fmt::format(
        "{0} as root on {1} `mkdir -p {2} && cp -a {3}/. {2}`, and deploy with --force", stop, node,
        to, from);
  if (change.after.kind == MountKind::kOutside && to.starts_with('/'))
    return fmt::format(
        "{0} as root on the board `mkdir -p {1} && edgeswarm volume export {2} - | tar -x "
        "--numeric-owner -C {1}`, and deploy with --force",
        stop, to, from);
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

Status check_keeps_data(const std::string& stack, const StackService& wanted,
                        const DeployFacts& facts, DeployQuestions& questions) {
  const auto deployed = facts.services.find(wanted.name());
  if (deployed == facts.services.end()) return {};
  // The cluster refuses a stack that runs in place from another directory, and names the right one.
  const std::string place = label_value(deployed->second.spec.labels, kInPlaceLabel);
  if (!place.empty() && place != label_value(wanted.spec.labels, kInPlaceLabel)) return {};
  const ContainerSpec& before = deployed->second.spec.task->container;
  for (const MountChange& change :
       find_mount_changes(data_mounts_of(before), data_mounts_of(wanted.container()))) {
    if (!may_get_volume(change.after, {wanted.container().image, before.image}, facts, questions))
      continue;
    const std::string from = name_of_data(change.before, stack, deployed->second.id);
    const std::string to = name_of_data(change.after, stack, deployed->second.id);
    const std::vector<DataCopy>* const old_copies =
        copies_of(change.before, from, facts, questions);
    if (old_copies == nullptr) continue;
    const auto data = std::ranges::find_if(
        *old_copies, [&](const DataCopy& one) { return has_data(change.before, one); });
    // The cluster does not know the directories of each service, so a new volume hides one in any case.
    const bool hides_directory =
        change.before.kind == MountKind::kOutside && change.after.kind == MountKind::kVolume;
    if (data == old_copies->end() && !hides_directory) continue;
    // The user has made the new volume for this purpose, or the service goes back to its earlier data.
    const std::vector<DataCopy>* const new_copies = copies_of(change.after, to, facts, questions);
    if (new_copies == nullptr || std::ranges::any_of(*new_copies, [&](const DataCopy& one) {
          return one.copy.state == CopyState::kUnbound || has_data(change.after, one);
        }))
      continue;
    const std::string node = data == old_copies->end() ? "" : data->copy.node;
    return precondition(fmt::format(
        "{}{} would start without the data that it has at {}; {}; to start without it, add --force",
        wanted.location, wanted.name(), change.before.target,
        how_to_take_along(change, from, to, node, stack)));
  }
  return {};
}

}  // namespace es::client
