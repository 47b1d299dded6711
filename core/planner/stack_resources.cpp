#include "core/planner/stack_resources.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "core/base/text.h"
#include "core/model/static_address.h"
#include "core/orchestrator/commands/warnings.h"
#include "core/orchestrator/releases/history.h"
#include "core/planner/file_versions.h"
#include "core/planner/references.h"
#include "core/state/constraint.h"
#include "core/state/lookup.h"
#include "core/state/volume_bindings.h"

namespace es::planner {

namespace {

using state::Ref;

Error missing_external(std::string_view kind, const std::string& name) {
  return invalid(fmt::format(
      "{0} {1} not found; it is external, so create it with `edgeswarm {0} create`", kind, name));
}

// Returns the keys of a compose file in which `network` is not as `wanted`. Any subnet satisfies a
// request without one.
std::vector<std::string> network_differences(const Network& network, const NetworkSpec& wanted) {
  const NetworkSpec& spec = network.spec;
  const auto gateway_of = [&](const NetworkSpec& one) {
    return one.gateway != 0 ? one.gateway : network.subnet.address + 1;
  };
  // The loader derives this label from the services, which may change.
  const auto labels_in = [](NetworkSpec one) {
    one.labels.erase(kReservedAddressesLabel);
    return one.labels;
  };
  // A network of an earlier version stays in clear, whatever the default is now.
  const bool changes_default = spec.default_encryption != DefaultEncryption::kNone &&
                               wanted.default_encryption != spec.default_encryption;
  const std::pair<const char*, bool> keys[] = {
      {"labels", labels_in(wanted) != labels_in(spec)},
      {"attachable", wanted.attachable != spec.attachable},
      {"internal", wanted.internal != spec.internal},
      {"enable_ipv6", wanted.ipv6 != spec.ipv6},
      {"driver_opts",
       wanted.encrypted != spec.encrypted || changes_default || wanted.mtu != spec.mtu},
      {"ipam", wanted.subnet.value_or(network.subnet) != network.subnet ||
                   wanted.ip_range != spec.ip_range || gateway_of(wanted) != gateway_of(spec) ||
                   (wanted.ipv6_prefix != 0 && wanted.ipv6_prefix != network.ipv6_prefix)}};
  std::vector<std::string> differences;
  for (const auto& [key, differs] : keys) {
    if (differs) differences.emplace_back(key);
  }
  return differences;
}

std::vector<std::string> changed_keys(const Labels& before, const Labels& after) {
  Labels all = before;
  all.insert(after.begin(), after.end());
  std::vector<std::string> keys;
  for (const auto& [key, value] : all) {
    const auto now = after.find(key);
    if (!before.contains(key) || now == after.end() || now->second != value) keys.push_back(key);
  }
  return keys;
}

std::vector<std::string> label_changes(const Labels& before, const Labels& after) {
  std::vector<std::string> changes = changed_keys(before, after);
  for (std::string& key : changes)
    key = fmt::format("Labels.{}: {} -> {}", key, before.contains(key) ? before.at(key) : "unset",
                      after.contains(key) ? after.at(key) : "unset");
  return changes;
}

// A worker that the constraints keep from the volume's data must not be able to refuse a release.
bool may_have_volume(const state::Draft& draft, NodeId id, const std::string& volume,
                     const StackRelease& release) {
  const Ref<Node> node = draft.node(id);
  if (!node || node->spec.role == NodeRole::kManager) return true;
  return std::ranges::any_of(release.services, [&](const ServiceSpec& spec) {
    return std::ranges::contains(spec.task->container.mounts, volume, &Mount::source) &&
           state::may_hold_bytes(spec.task->placement.constraints, *node, draft.managers());
  });
}

bool is_defined_in(const ReleaseOrder& order, const std::string& volume) {
  for (const auto& [name, stack] : order.stacks) {
    for (const StackVolume& one : stack.volumes) {
      if (one.name == volume && !one.is_external) return true;
    }
  }
  return false;
}

// A release that fails returns to the last good one, which names its networks by ID.
bool is_needed_for_rollback(const state::Draft& draft, const Network& network,
                            const std::string& stack) {
  const ReleaseRef good = last_good_release(state::releases_of(draft, stack));
  return good && std::ranges::any_of(good->services, [&](const ServiceSpec& spec) {
           return is_attached_to(*spec.task, network.id.to_string());
         });
}

void warn_of_clear_traffic(Rehearsal& rehearsal, const NetworkSpec& network) {
  if (network.default_encryption == DefaultEncryption::kOn)
    rehearsal.warn_once(orchestrator::clear_traffic_warning(rehearsal.draft));
}

Status check_external_network(Rehearsal& rehearsal, const std::string& name) {
  ServiceSpec user;
  user.task.own().networks = {{name, {}}};
  if (const Ref<Network> external = rehearsal.draft.network_by_name(name))
    warn_of_clear_traffic(rehearsal, external->spec);
  return resolve_references(rehearsal.draft, user).ok() ? Status()
                                                        : missing_external("network", name);
}

// Returns false if no version of the file has this content. The digest then stands in for it.
bool find_content(const Rehearsal& rehearsal, const std::string& digest, FileSpec& spec) {
  spec.data = digest;
  for (const Ref<StoredFile>& file : rehearsal.draft.all<StoredFile>()) {
    const FileSpec& known = file->spec;
    if (known.kind == spec.kind &&
        (known.name == spec.name || label_value(known.labels, kFormerNameLabel) == spec.name) &&
        rehearsal.context.tools.digest_of(known.data) == digest)
      spec.data = known.data;
  }
  return spec.data != digest;
}

// Returns the driver options that the volume has: on this node, or where a task has mounted it.
std::optional<Labels> present_options(const Rehearsal& rehearsal, const Mount& wanted,
                                      const std::string& stack) {
  const Labels& options = wanted.volume.driver.options;
  const std::vector<Volume>& volumes = rehearsal.inputs.volumes;
  const auto here = std::ranges::find(volumes, wanted.source, &Volume::name);
  const auto has_placeholder = [](const auto& one) { return one.second.contains("{{"); };
  if (here != volumes.end() && std::ranges::none_of(options, has_placeholder)) {
    // A volume that the stack has not made satisfies a definition without options.
    return options.empty() && label_value(here->labels, kStackLabel) != stack ? options
                                                                              : here->options;
  }
  for (const Ref<Service>& service : orchestrator::services_of(rehearsal.draft, stack)) {
    for (const Ref<Task>& task : rehearsal.draft.tasks_of_service(service->id)) {
      if (task->status.state != TaskState::kRunning && task->status.state != TaskState::kComplete)
        continue;
      for (const Mount& mount : task->spec->container.mounts) {
        if (mount.source == wanted.source && mount.volume.labels.contains(kStackLabel))
          return mount.volume.driver.options;
      }
    }
  }
  return std::nullopt;
}

}  // namespace

Status plan_network(Rehearsal& rehearsal, const StackNetwork& network, const std::string& stack) {
  using enum Rehearsal::Verb;
  if (!network.spec) return check_external_network(rehearsal, network.name);
  NetworkSpec spec = *network.spec;
  std::vector<std::string>& lines = rehearsal.plan.preparation_lines;
  const std::string subject = "network " + network.name;
  Ref<Network> existing = rehearsal.draft.network_by_name(network.name);
  // A `docker compose up` that was refused has created the networks of the project.
  if (existing && existing->spec.labels.contains("com.docker.compose.network") &&
      !existing->spec.labels.contains(kStackLabel) &&
      rehearsal.prepare(orchestrator::RemoveNetwork{existing->id}).ok()) {
    rehearsal.tell(lines, kRemove, subject + ", which Docker Compose has left");
    existing = nullptr;
  }
  const std::string dropped =
      drop_default_encryption(rehearsal.context.tables.feature_level(), spec);
  if (!existing) rehearsal.warn_once(dropped);
  warn_of_clear_traffic(rehearsal, existing ? existing->spec : spec);
  if (!existing) {
    rehearsal.tell(lines, kCreate, subject);
    return rehearsal.prepare(orchestrator::CreateNetwork{std::move(spec)});
  }
  if (label_value(existing->spec.labels, kStackLabel) != stack)
    return invalid(subject +
                   " exists, but not in this stack; mark it as external, or give it another name");
  const std::vector<std::string> keys = network_differences(*existing, spec);
  if (keys.empty()) return {};
  // A release that has gone back leaves its new networks, which must not refuse their correction.
  if (!is_needed_for_rollback(rehearsal.draft, *existing, stack) &&
      rehearsal.prepare(orchestrator::RemoveNetwork{existing->id}).ok()) {
    rehearsal.tell(lines, kUpdate, subject, keys);
    return rehearsal.prepare(orchestrator::CreateNetwork{std::move(spec)});
  }
  return invalid(
      fmt::format("{} exists, and differs in {}; a network in use cannot change, so give it "
                  "another name, or run `edgeswarm stack rm {}` first",
                  subject, joined_with(keys, ", "), stack));
}

Status plan_file(Rehearsal& rehearsal, const StackFile& file) {
  const Ref<StoredFile> existing = state::file_named(rehearsal.draft, file.kind, file.name);
  if (!file.spec) return existing ? Status() : missing_external(to_string(file.kind), file.name);
  FileSpec spec = *file.spec;
  const bool has_content = file.digest.empty() || find_content(rehearsal, file.digest, spec);
  if (spec.data.empty()) return invalid(fmt::format("a {} cannot be empty", to_string(file.kind)));
  std::vector<orchestrator::Command> commands{orchestrator::CreateFile{spec}};
  std::vector<std::string> changes;
  if (existing) {
    // Several stacks may define a file with the same name and content.
    if (label_value(existing->spec.labels, kStackLabel) == label_value(spec.labels, kStackLabel))
      changes = label_changes(existing->spec.labels, spec.labels);
    ES_TRY(commands,
           file_update(rehearsal.context.tables, *existing, existing->meta.version, spec));
    if (commands.size() > 1) changes.emplace_back("new content");
    if (changes.empty()) return {};
  }
  const std::string title = file_title(file.kind, file.name);
  if (has_content || rehearsal.inputs.order.is_dry_run)
    rehearsal.tell(rehearsal.plan.preparation_lines,
                   existing ? Rehearsal::Verb::kUpdate : Rehearsal::Verb::kCreate, title, changes);
  else
    rehearsal.plan.missing.push_back(title);
  for (orchestrator::Command& command : commands)
    ES_CHECK(has_content ? rehearsal.prepare(std::move(command)) : rehearsal.try_command(command));
  return {};
}

Status check_volume_origin(Rehearsal& rehearsal, const StackVolume& volume,
                           const StackRelease& release) {
  const ReleaseInputs& inputs = rehearsal.inputs;
  if (!rehearsal.draft.copies_named(volume.name).empty() ||
      std::ranges::contains(inputs.volumes, volume.name, &Volume::name))
    return {};
  const std::vector<std::string> names =
      volume.is_external ? std::vector{volume.name} : volume.docker_names;
  for (const auto& [name, node] : inputs.docker_volumes) {
    if (!std::ranges::contains(names, name)) continue;
    const std::string found =
        fmt::format("Docker has volume {} on {}", name, state::hostname_of(rehearsal.draft, node));
    if (may_have_volume(rehearsal.draft, node, volume.name, release))
      return precondition(
          fmt::format("{}; to take its data over, deploy there with --adopt; to start empty, run "
                      "`edgeswarm volume create {}` on the node that is to have it",
                      found, volume.name));
    rehearsal.warn_once(fmt::format("{}{}, which the constraints exclude; {} starts empty",
                                    volume.location, found, volume.name));
  }
  return volume.is_external && !is_defined_in(inputs.order, volume.name)
             ? missing_external("volume", volume.name)
             : Status();
}

// The error has only the keys, because a value may be sealed in its bundle, and errors go into reports.
Status check_volume_options(const Rehearsal& rehearsal, const ServiceSpec& spec,
                            const std::string& stack) {
  for (const Mount& mount : spec.task->container.mounts) {
    if (!mount.volume.labels.contains(kStackLabel)) continue;
    const std::optional<Labels> options = present_options(rehearsal, mount, stack);
    if (!options || *options == mount.volume.driver.options) continue;
    return invalid(fmt::format(
        "volume {0} exists with other driver_opts ({1}); a volume cannot change, so give it "
        "another "
        "name, or remove the stack and run `edgeswarm volume rm {0}` on each node that has it",
        mount.source, joined_with(changed_keys(*options, mount.volume.driver.options), ", ")));
  }
  return {};
}

}  // namespace es::planner
