#include "core/orchestrator/releases/network_services.h"

#include <algorithm>
#include <array>

#include "core/model/task_settings.h"
#include "core/orchestrator/releases/history.h"

namespace es::orchestrator {

namespace {

constexpr uint32_t kNameServerPort = 53;
constexpr std::array<std::string_view, 4> kNetworkSettings{
    "/etc/resolv.conf/", "/etc/hosts/", "/etc/NetworkManager/", "/etc/systemd/network/"};
// A program can ask NetworkManager through this socket, even if the mount is read-only.
constexpr std::array<std::string_view, 2> kSystemBus{"/run/dbus/", "/var/run/dbus/"};

bool reaches_network_settings(const Mount& mount) {
  if (mount.type != MountType::kBind) return false;
  const std::string source = mount.source.ends_with('/') ? mount.source : mount.source + "/";
  const auto overlaps = [&](std::string_view path) {
    return path.starts_with(source) || source.starts_with(path);
  };
  return std::ranges::any_of(kSystemBus, overlaps) ||
         (!mount.read_only && std::ranges::any_of(kNetworkSettings, overlaps));
}

std::vector<ReleaseRef> unchecked_releases(const state::Draft& draft, const std::string& series) {
  std::vector<ReleaseRef> found;
  for (const auto& [stack, release] : newest_releases(draft)) {
    if (!release->trial.network_services.empty() && release->origin.bundle->series == series)
      found.push_back(release);
  }
  return found;
}

// A shutdown stops a task only until its node is back. After a power cut, a task is still `running` while
// its node starts the container again.
bool has_starting_task(const state::Draft& draft, const StackRelease& release, NodeId node) {
  return std::ranges::any_of(draft.tasks_of_node(node), [&](const state::Ref<Task>& task) {
    if (!release.trial.is_network_service(task->service_name)) return false;
    if (task->may_resume()) return true;
    return task->desired_state <= TaskState::kRunning &&
           (task->status.state < TaskState::kRunning || is_starting_again(task->status));
  });
}

}  // namespace

bool can_affect_board_network(const ServiceSpec& spec) {
  const ContainerSpec& container = spec.task->container;
  const bool serves_names =
      spec.endpoint &&
      std::ranges::count(spec.endpoint->ports, kNameServerPort, &PublishedPort::published) > 0;
  return serves_names || is_attached_to(*spec.task, kHostNetwork) ||
         task_settings_of(container.labels).privileged ||
         std::ranges::any_of(container.mounts, reaches_network_settings);
}

std::vector<std::string> network_services_of(const state::Draft& draft,
                                             const StackRelease& release) {
  std::vector<std::string> names;
  if (!release.origin.bundle || !release.origin.bundle->is_from_server) return names;
  const Releases earlier = releases_of(draft, release.stack);
  const auto did_affect = [&](const std::string& name) {
    const state::Ref<Service> old = draft.service_by_name(name);
    return old && can_affect_board_network(old->spec);
  };
  for (size_t i = 0; i < release.plans.size(); ++i) {
    const ServiceSpec& spec = release.services[i];
    const ServicePlan& plan = release.plans[i];
    if (plan.is_step) continue;  // What it has done cannot go back.
    const bool is_changed = plan.has_new_version() || plan.change == ServiceChange::kKnownVersion;
    // The release that this one replaces may have changed it.
    const bool is_inherited =
        !earlier.empty() && earlier.back()->trial.is_network_service(spec.name);
    if (is_inherited || (is_changed && (can_affect_board_network(spec) || did_affect(spec.name))))
      names.push_back(spec.name);
  }
  std::ranges::copy_if(release.pruned, std::back_inserter(names), did_affect);
  return names;
}

CheckPhase check_phase_of(const state::Draft& draft, const std::string& series) {
  CheckPhase phase = CheckPhase::kNone;
  for (const ReleaseRef& release : unchecked_releases(draft, series)) {
    if (release->phase == ReleasePhase::kSucceeded) return CheckPhase::kDeployed;
    phase = CheckPhase::kDeploying;
  }
  return phase;
}

void pass_channel_check(state::Draft& draft, const std::string& series, NodeId manager) {
  for (const ReleaseRef& stored : unchecked_releases(draft, series)) {
    if (stored->phase != ReleasePhase::kSucceeded || has_starting_task(draft, *stored, manager))
      continue;
    StackRelease release = *stored;
    release.trial.network_services.clear();
    // A first release has no other reason to go back.
    if (release.is_first) keep_other_services(release);
    draft.put(std::move(release));
  }
}

void keep_other_services(StackRelease& release) {
  ReleaseTrial& trial = release.trial;
  for (size_t i = 0; i < trial.rollouts.size(); ++i) {
    if (!trial.is_network_service(release.services[i].name))
      trial.rollouts[i] = Rollout{.stage = RolloutStage::kUntouched};
  }
  std::erase_if(trial.pruned,
                [&](const PrunedService& one) { return !trial.is_network_service(one.spec.name); });
}

}  // namespace es::orchestrator
