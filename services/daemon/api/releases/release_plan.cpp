#include "services/daemon/api/releases/release_plan.h"

#include <algorithm>

#include "core/base/text.h"
#include "core/model/container_name.h"
#include "core/model/feature_level.h"
#include "core/model/static_address.h"
#include "core/orchestrator/commands/warnings.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/releases/history.h"
#include "core/scheduler/forecast.h"
#include "core/state/constraint.h"
#include "core/state/volume_bindings.h"
#include "platform/linux/layers/byte_source.h"
#include "services/daemon/api/documents/changes.h"
#include "services/daemon/api/documents/network_request.h"
#include "services/daemon/api/documents/release_documents.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/releases/withheld_builds.h"
#include "services/daemon/api/routes/files.h"
#include "services/daemon/api/routes/networks.h"
#include "services/daemon/api/routes/registries.h"
#include "services/daemon/api/routes/services.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/lenient.h"

namespace es::daemon::api {

namespace {

using schema::StackObject;
using state::Ref;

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

// Returns only the keys, because a value may be sealed in its bundle, and errors go into reports.
std::vector<std::string> changed_option_keys(const Labels& before, const Labels& after) {
  Labels all = before;
  all.insert(after.begin(), after.end());
  std::vector<std::string> keys;
  for (const auto& [key, value] : all) {
    const auto now = after.find(key);
    if (!before.contains(key) || now == after.end() || now->second != value) keys.push_back(key);
  }
  return keys;
}

// A reference to a file differs in its ID if the file has a new version.
std::vector<std::string> service_changes(const ServiceSpec& before, const ServiceSpec& after) {
  std::vector<std::string> changes;
  const std::vector<FileUse> old_files = files_of(before.task->container);
  for (const FileUse& use : files_of(after.task->container)) {
    if (std::ranges::count(old_files, use.id, &FileUse::id) == 0)
      changes.push_back(file_title(use.kind, use.name));
  }
  const auto document_of = [has_new_files = !changes.empty()](const ServiceSpec& spec) {
    Service service;
    service.spec = spec;
    Json document = service_document(service)["Spec"];
    document["TaskTemplate"].erase("ForceUpdate");
    for (const char* list : {"Secrets", "Configs"}) {
      if (has_new_files) document["TaskTemplate"]["ContainerSpec"].erase(list);
    }
    return document;
  };
  std::ranges::move(changes_between(document_of(before), document_of(after)),
                    std::back_inserter(changes));
  return changes;
}

class ReleasePlanner {
 public:
  ReleasePlanner(const Call& call, const ReleaseInputs& inputs)
      : call_(call), inputs_(inputs), draft_(*call.cluster.tables()) {
    plan_.response = inputs.response;
    plan_.release.prunes = inputs.request.prunes;
    for (const std::string& name : inputs.request.spared) {
      if (inputs.request.prunes && draft_.service_by_name(name))
        plan_.release.spared.push_back(name);
    }
  }

  Result<ReleasePlan> run() && {
    for (const auto& [stack, objects] : inputs_.request.stacks) {
      StackRelease& release = plan_.release.releases.emplace_back();
      release.stack = stack;
      release.origin = inputs_.request.origin;
    }
    for (const Pass pass :
         {Pass::kDefinitions, Pass::kExternals, Pass::kServices, Pass::kVolumes}) {
      for (StackRelease& release : plan_.release.releases) {
        for (const StackObject& one : inputs_.request.stacks.at(release.stack)) {
          if (pass_of(one) != pass) continue;
          if (const Status added = add(one, release); !added.ok())
            return prefixed(one.location, added.error());
        }
      }
    }
    for (StackRelease& release : plan_.release.releases) name_images(release);
    ES_CHECK(try_command(plan_.release));
    for (const StackRelease& requested : plan_.release.releases)
      describe(*state::releases_of(draft_, requested.stack).back());
    for (const auto& [stack, release] : orchestrator::newest_releases(draft_)) {
      if (release->is_removal()) describe(*release);
    }
    return std::move(plan_);
  }

 private:
  // Each pass covers all stacks of the request, so that one may use what another defines.
  enum class Pass { kDefinitions, kExternals, kServices, kVolumes };

  static Pass pass_of(const StackObject& one) {
    if (one.kind == "service") return Pass::kServices;
    if (one.kind == "volume") return Pass::kVolumes;
    return one.spec.is_null() ? Pass::kExternals : Pass::kDefinitions;
  }

  Status add(const StackObject& one, StackRelease& release) {
    if (one.kind == "service") return add_service(one, release);
    if (one.kind == "network") return add_network(one, release.stack);
    return one.kind == "volume" ? check_volume_origin(one, release) : add_file(one);
  }

  Status try_command(const orchestrator::Command& command) {
    size_t state_bytes = 0;  // only the leader checks the size of the tables
    ES_CHECK(orchestrator::execute(command, draft_,
                                   {liveness_, call_.system.now(), prng_, state_bytes}));
    return {};
  }

  Status prepare(orchestrator::Command command) {
    ES_CHECK(try_command(command));
    plan_.preparations.push_back(std::move(command));
    return {};
  }

  // `verb`: "create", "update" or "remove". Only a dry run lists the changes.
  void tell(std::vector<std::string>& lines, const std::string& verb, const std::string& subject,
            const std::vector<std::string>& changes = {}) const {
    if (!inputs_.request.is_dry_run)
      return lines.push_back(static_cast<char>(verb[0] - 'a' + 'A') + verb.substr(1, 4) + "ing " +
                             subject);
    lines.push_back("Would " + verb + " " + subject);
    for (const std::string& change : changes) lines.push_back("  " + change);
  }

  static Error missing_external(const StackObject& one) {
    return invalid(one.kind + " " + one.name +
                   " not found; it is external, so create it with `edgeswarm " + one.kind +
                   " create`");
  }

  // A worker that the constraints keep from the volume's data must not be able to refuse a release.
  bool may_have_volume(NodeId id, const std::string& volume, const StackRelease& release) const {
    const Ref<Node> node = draft_.node(id);
    if (!node || node->spec.role == NodeRole::kManager) return true;
    return std::ranges::any_of(release.services, [&](const ServiceSpec& spec) {
      return std::ranges::count(spec.task->container.mounts, volume, &Mount::source) > 0 &&
             state::may_hold_bytes(spec.task->placement.constraints, *node, draft_.managers());
    });
  }

  bool is_defined_in_request(const StackObject& external) const {
    for (const auto& [stack, objects] : inputs_.request.stacks) {
      for (const StackObject& one : objects) {
        if (one.kind == external.kind && one.name == external.name && !one.spec.is_null())
          return true;
      }
    }
    return false;
  }

  // A task creates a missing volume, and would start empty beside its real data.
  Status check_volume_origin(const StackObject& one, const StackRelease& release) {
    if (!draft_.copies_named(one.name).empty() ||
        std::ranges::count(inputs_.volumes, one.name, &Volume::name) > 0)
      return {};
    for (const Json& name :
         one.spec.is_null() ? Json::array({one.name}) : json::member(one.spec, "DockerNames")) {
      for (const auto& [volume, node] : inputs_.docker_volumes) {
        if (volume != json::text_of(name)) continue;
        const std::string found =
            "Docker has volume " + volume + " on " + state::hostname_of(draft_, node);
        if (may_have_volume(node, one.name, release))
          return precondition(
              found +
              "; to take its data over, deploy there with --adopt; to start empty, run "
              "`edgeswarm volume create " +
              one.name + "` on the node that is to have it");
        plan_.response.warnings.push_back(one.location + found +
                                          ", which the constraints exclude; " + one.name +
                                          " starts empty");
      }
    }
    return one.spec.is_null() && !is_defined_in_request(one) ? missing_external(one) : Status();
  }

  // A release that fails returns to the last good one, which names its networks by ID.
  bool is_needed_for_rollback(const Network& network, const std::string& stack) const {
    const ReleaseRef good = last_good_release(state::releases_of(draft_, stack));
    return good && std::ranges::any_of(good->services, [&](const ServiceSpec& spec) {
             return is_attached_to(*spec.task, network.id.to_string());
           });
  }

  Status add_network(const StackObject& one, const std::string& stack) {
    if (one.spec.is_null()) {
      ServiceSpec user;
      user.task.own().networks = {{one.name, {}}};
      if (const Ref<Network> external = draft_.network_by_name(one.name))
        warn_of_clear_traffic(external->spec);
      return resolve_networks(draft_, user).ok() ? Status() : missing_external(one);
    }
    json::UnknownNames unknown;
    ES_TRY(NetworkSpec spec, read_network_spec(one.spec, unknown));
    const std::string subject = "network " + one.name;
    Ref<Network> existing = draft_.network_by_name(one.name);
    // A `docker compose up` that was refused has created the networks of the project.
    if (existing && existing->spec.labels.contains("com.docker.compose.network") &&
        !existing->spec.labels.contains(kStackLabel) &&
        prepare(orchestrator::RemoveNetwork{existing->id}).ok()) {
      tell(plan_.preparation_lines, "remove", subject + ", which Docker Compose has left");
      existing = nullptr;
    }
    const std::string dropped = drop_default_encryption(draft_.base().feature_level(), spec);
    if (!existing) warn_once(dropped);
    warn_of_clear_traffic(existing ? existing->spec : spec);
    if (!existing) {
      tell(plan_.preparation_lines, "create", subject);
      return prepare(orchestrator::CreateNetwork{std::move(spec)});
    }
    if (label_value(existing->spec.labels, kStackLabel) != stack)
      return invalid(
          subject + " exists, but not in this stack; mark it as external, or give it another name");
    const std::vector<std::string> keys = network_differences(*existing, spec);
    if (keys.empty()) return {};
    // A release that has gone back leaves its new networks, which must not refuse their correction.
    if (!is_needed_for_rollback(*existing, stack) &&
        prepare(orchestrator::RemoveNetwork{existing->id}).ok()) {
      tell(plan_.preparation_lines, "update", subject, keys);
      return prepare(orchestrator::CreateNetwork{std::move(spec)});
    }
    return invalid(
        subject + " exists, and differs in " + joined_with(keys, ", ") +
        "; a network in use cannot change, so give it another name, or run `edgeswarm stack rm " +
        stack + "` first");
  }

  void warn_once(const std::string& warning) {
    if (!warning.empty() && std::ranges::count(plan_.response.warnings, warning) == 0)
      plan_.response.warnings.push_back(warning);
  }

  void warn_of_clear_traffic(const NetworkSpec& network) {
    if (network.default_encryption == DefaultEncryption::kOn)
      warn_once(orchestrator::clear_traffic_warning(draft_));
  }

  // Returns false if no version of the file has this content. The digest then stands in for it.
  bool find_content(const std::string& digest, FileSpec& spec) const {
    spec.data = digest;
    for (const Ref<StoredFile>& file : draft_.all<StoredFile>()) {
      const FileSpec& known = file->spec;
      if (known.kind == spec.kind &&
          (known.name == spec.name || label_value(known.labels, kFormerNameLabel) == spec.name) &&
          layers::digest_of(known.data) == digest)
        spec.data = known.data;
    }
    return spec.data != digest;
  }

  Status add_file(const StackObject& one) {
    FileKind kind{};
    if (!from_string(one.kind, kind)) return invalid("a stack has no objects of this kind");
    const Ref<StoredFile> existing = file_named(draft_, kind, one.name);
    if (one.spec.is_null()) return existing ? Status() : missing_external(one);
    ES_TRY(FileSpec spec, read_file_spec(one.spec, kind));
    const std::string digest = json::text_at(one.spec, "/Digest");
    const bool has_content = digest.empty() || find_content(digest, spec);
    if (spec.data.empty()) return invalid("a " + one.kind + " cannot be empty");
    std::vector<orchestrator::Command> commands{orchestrator::CreateFile{spec}};
    std::vector<std::string> changes;
    if (existing) {
      // Several stacks may define a file with the same name and content.
      const bool is_own =
          label_value(existing->spec.labels, kStackLabel) == label_value(spec.labels, kStackLabel);
      if (is_own)
        changes = changes_between({{"Labels", existing->spec.labels}}, {{"Labels", spec.labels}});
      ES_TRY(commands, file_update(draft_.base(), *existing, existing->meta.version, spec));
      if (commands.size() > 1) changes.emplace_back("new content");
      if (changes.empty()) return {};
    }
    if (has_content || inputs_.request.is_dry_run)
      tell(plan_.preparation_lines, existing ? "update" : "create", one.kind + " " + one.name,
           changes);
    else
      plan_.response.missing.push_back(one.kind + " " + one.name);
    for (orchestrator::Command& command : commands)
      ES_CHECK(has_content ? prepare(std::move(command)) : try_command(command));
    return {};
  }

  // Returns the driver options that the volume has: on this node, or where a task has mounted it.
  std::optional<Labels> options_of(const Mount& wanted, const std::string& stack) const {
    const Labels& options = wanted.volume.driver.options;
    const auto here = std::ranges::find(inputs_.volumes, wanted.source, &Volume::name);
    const auto has_placeholder = [](const auto& one) {
      return one.second.find("{{") != std::string::npos;
    };
    if (here != inputs_.volumes.end() && std::ranges::none_of(options, has_placeholder)) {
      // A volume that the stack has not made satisfies a definition without options.
      return options.empty() && label_value(here->labels, kStackLabel) != stack ? options
                                                                                : here->options;
    }
    for (const Ref<Service>& service : orchestrator::services_of(draft_, stack)) {
      for (const Ref<Task>& task : draft_.tasks_of_service(service->id)) {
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

  // A service of the same stack counts as the release has it, since the name may be moving.
  void warn_of_shared_name(const StackObject& one, const ServiceSpec& spec,
                           const StackRelease& release) {
    const auto name_of = [](const ServiceSpec& any) {
      return container_name_in_slot(container_name_pattern(*any.task), 1);
    };
    const std::string name = name_of(spec);
    const auto compare_with = [&](const ServiceSpec& other) {
      if (name.empty() || name_of(other) != name) return;
      plan_.response.warnings.push_back(one.location + "service " + other.name +
                                        " has the container name " + name +
                                        ", too; commands refuse that name until you change one");
    };
    for (const ServiceSpec& other : release.services) compare_with(other);
    for (const Ref<Service>& other : draft_.all<Service>()) {
      if (label_value(other->spec.labels, kStackLabel) != release.stack) compare_with(other->spec);
    }
  }

  // The client gives a service this label together with Compose's defaults.
  void warn_of_other_defaults(const StackObject& one, const ServiceSpec& before,
                              const ServiceSpec& after) {
    const auto follows_compose = [](const ServiceSpec& spec) {
      return spec.task->container.labels.contains("com.docker.compose.service");
    };
    if (follows_compose(before) == follows_compose(after)) return;
    plan_.response.warnings.push_back(
        one.location + "service " + one.name +
        (follows_compose(after)
             ? " had Swarm's defaults, and gets Compose's; to keep Swarm's, add"
             : " had Compose's defaults, and gets Swarm's; to keep Compose's, remove") +
        " the line `x-edgeswarm: {defaults: swarm}`");
  }

  // The anonymous volumes that an earlier version has made begin to tie the service with this deploy.
  void note_first_data_rule(const Service& service) {
    if (service.data_rule != DataRule::kUnset || !state::has_anonymous_data(service) ||
        draft_.cluster()->feature_level < kAllDataLevel)
      return;
    const auto copies = draft_.copies_with_prefix(service.id.to_string());
    std::set<std::string> paths;
    for (const Ref<VolumeCopy>& copy : copies) paths.insert(copy->traits.target);
    paths.erase("");
    if (!copies.empty())
      plan_.response.lines.push_back(anonymous_data_note(service.spec.name, paths));
  }

  Status add_service(const StackObject& one, StackRelease& release) {
    const Ref<Service> existing = draft_.service_by_name(one.name);
    json::UnknownNames unknown;
    ES_TRY(ServiceSpec spec, read_requested_spec(call_, draft_, one.spec, existing.get(), unknown));
    ContainerSpec& container = spec.task.own().container;
    if (draft_.count<Node>() > 1 && label_value(container.labels, "traefik.enable") == "true" &&
        !container.labels.contains(kAffinityLabel))
      plan_.response.warnings.push_back(
          one.location + "Traefik's Docker provider sees only its own node; add the label " +
          kAffinityLabel + " with the name of Traefik's stack");
    const std::string name(cut_at(container.image, '@').first);
    ES_TRY(container.login,
           decode_login(label_value(inputs_.request.logins, name.c_str()), container.image));
    for (const Mount& mount : container.mounts) {
      const auto options = mount.volume.labels.contains(kStackLabel)
                               ? options_of(mount, release.stack)
                               : std::nullopt;
      if (!options || *options == mount.volume.driver.options) continue;
      return invalid("volume " + mount.source + " exists with other driver_opts (" +
                     joined_with(changed_option_keys(*options, mount.volume.driver.options), ", ") +
                     "); a volume cannot change, so give it another name, or remove the stack and "
                     "run `edgeswarm volume rm " +
                     mount.source + "` on each node that has it");
    }
    for (const std::string& warning :
         warnings_of(call_, unknown, existing ? &existing->spec : nullptr, spec))
      plan_.response.warnings.push_back(one.location + warning);
    warn_of_shared_name(one, spec, release);
    if (existing) warn_of_other_defaults(one, existing->spec, spec);
    if (existing) note_first_data_rule(*existing);
    const auto sets = [&](const char* at) { return !json::text_at(one.spec, at).empty(); };
    ServicePlan& plan = release.plans.emplace_back();
    plan.is_spread =
        inputs_.spread.contains(one.name) && draft_.cluster()->feature_level >= kAllDataLevel;
    plan.pin_rule = pin_rule_for(one, existing.get());
    if (spec.update && sets("/UpdateConfig/FailureAction"))
      plan.failure_action = spec.update->failure_action;
    if (spec.rollback && sets("/RollbackConfig/Order")) plan.rollback_order = spec.rollback->order;
    plan_.release.locations[spec.name] = one.location;
    release.services.push_back(std::move(spec));
    return {};
  }

  // Warns if the replicas of a service without a digest differ, because it then gets none.
  PinRule pin_rule_for(const schema::StackObject& one, const Service* existing) {
    const auto rule = inputs_.pin_rules.find(one.name);
    if (rule == inputs_.pin_rules.end() || draft_.cluster()->feature_level < kSlotVersionLevel)
      return PinRule::kUnset;
    if (rule->second != PinRule::kIfAlike || existing == nullptr) return rule->second;
    const auto build = orchestrator::find_running_build(draft_, *existing, inputs_.readings);
    if (build && !build->pin.others.empty())
      plan_.response.warnings.push_back(
          one.location + "the replicas of service " + one.name + " run different builds of " +
          build->pin.image + ", so it is not pinned; --pull gives all of them the newest");
    return rule->second;
  }

  // Withholds builds, and says which loaded images the services get. A forgotten load shows there.
  void name_images(StackRelease& release) {
    std::vector<std::string>& lines = plan_.response.lines;
    std::ranges::move(withhold_builds(draft_, inputs_, release), std::back_inserter(lines));
    for (const ServiceSpec& spec : release.services) {
      const ImagePin pin = ImagePin::parse(spec.task->container.image);
      const auto build = inputs_.builds.find(spec.name);
      const std::string line = label_value(inputs_.origin_lines, pin.name.c_str());
      if (!line.empty() && build != inputs_.builds.end() && build->second.digest == pin.digest &&
          std::ranges::count(lines, line) == 0)
        lines.push_back(line);
    }
  }

  // `release`: the newest of its stack in the draft, which is an old one if nothing changes.
  void describe(const StackRelease& release) {
    const bool is_new = release.meta.version.index == 0;
    std::vector<std::string>& lines = plan_.response.lines;
    for (size_t i = 0; i < release.plans.size(); ++i) {
      const ServiceSpec& spec = release.services[i];
      const Ref<Service> service = draft_.base().service_by_name(spec.name);
      // The same files again only continue a release that is under way.
      const bool continues = service && service->rollout && !release.plans[i].is_step &&
                             is_same_version(spec, service->spec);
      const ServiceChange change =
          is_new && !continues ? release.plans[i].change : ServiceChange::kNone;
      if (release.plans[i].is_orphan && change == ServiceChange::kNone) continue;
      std::vector<std::string> changes =
          service ? service_changes(service->spec, spec) : std::vector<std::string>();
      // For a new specification, the differences say more than the name of the reason.
      const bool is_explained = !service || (change == ServiceChange::kNewSpec && !changes.empty());
      if (change != ServiceChange::kNone && !is_explained) changes.emplace_back(to_string(change));
      if (change == ServiceChange::kStep || change == ServiceChange::kAwaitedStep ||
          change == ServiceChange::kEnded)
        lines.push_back("Service " + spec.name + " is unchanged; " +
                        std::string(to_string(change)));
      else if (!service || !changes.empty())
        tell(lines, service ? "update" : "create", "service " + spec.name, changes);
      else if (!inputs_.request.is_dry_run)
        lines.push_back("Service " + spec.name + " is unchanged");
    }
    if (is_new && release.restored_number != 0)
      lines.push_back("Stack " + release.stack + " returns to release " +
                      std::to_string(release.restored_number) + ", so no step runs");
    for (const std::string& name : release.pruned) {
      if (is_new) tell(lines, "remove", "service " + name);
    }
    if (!is_new || !inputs_.request.is_dry_run) return;
    for (const scheduler::Misfit& one : scheduler::forecast_misfits(draft_, liveness_, release))
      lines.push_back(std::to_string(one.task_count) + (one.task_count == 1 ? " task" : " tasks") +
                      " of service " + one.service + " would not fit: " + one.reason);
  }

  const Call& call_;
  const ReleaseInputs& inputs_;
  state::Draft draft_;
  const state::Liveness liveness_ = liveness_of(call_.cluster, inputs_.readings);
  Prng prng_{0x7e57};  // for IDs that are never stored
  ReleasePlan plan_;
};

}  // namespace

Result<ReleasePlan> plan_release(const Call& call, const ReleaseInputs& inputs) {
  return ReleasePlanner(call, inputs).run();
}

}  // namespace es::daemon::api
