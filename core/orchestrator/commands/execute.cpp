#include <algorithm>
#include <utility>

#include "core/allocator/ports.h"
#include "core/allocator/subnet.h"
#include "core/base/ascii.h"
#include "core/model/label_registry.h"
#include "core/model/limits.h"
#include "core/model/manager_policy.h"
#include "core/model/removed_nodes.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/commands/dependency_rules.h"
#include "core/orchestrator/commands/file_rules.h"
#include "core/orchestrator/commands/floating_address_rules.h"
#include "core/orchestrator/commands/label_rules.h"
#include "core/orchestrator/commands/restore.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/commands/volume_commands.h"
#include "core/orchestrator/commands/volume_release.h"
#include "core/orchestrator/commands/warnings.h"
#include "core/orchestrator/image_inventory.h"
#include "core/orchestrator/scheduled_job.h"
#include "core/orchestrator/slot.h"
#include "core/orchestrator/upgrade.h"
#include "core/state/bounds.h"
#include "core/state/growth.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;
using Outcome = Result<CommandResult>;

constexpr size_t kSecretBytes = 16;  // of a join secret
// Limit for all services together. With the history of each slot, the tables contain several times
// as many tasks, which must stay below state::kMaxRows.
constexpr uint64_t kMaxClusterReplicas = 10'000;
// Limit for the tables after a rollback or scaling, which must also work in a full cluster.
constexpr size_t kMaxStateBytesWithReserve = state::kMaxStateBytes + state::kReservedStateBytes;

Error out_of_sequence() { return {Errc::kOutOfSequence, "update out of sequence"}; }
Error precondition(std::string message) { return {Errc::kPrecondition, std::move(message)}; }
Error unsupported(std::string message) { return {Errc::kUnsupported, std::move(message)}; }
// Swarm's message.
Error name_conflict(const char* kind, const std::string& name) {
  return {Errc::kConflict, std::string("name conflicts with an existing object: ") + kind + " " +
                               name + " already exists"};
}

// The version must be current, and no earlier command of the same draft may have changed the
// object.
template <class T>
bool is_current(const Draft& draft, const Ref<T>& object, Version version) {
  return object->meta.version == version &&
         state::find_row<T>(draft.base().rows<T>(), object->id) == object;
}

bool same_mode(const ServiceMode& a, const ServiceMode& b) {
  return a.replicated.has_value() == b.replicated.has_value() &&
         a.global.has_value() == b.global.has_value() &&
         a.replicated_job.has_value() == b.replicated_job.has_value() &&
         a.global_job.has_value() == b.global_job.has_value();
}

uint64_t replicas_of(const ServiceSpec& spec) {
  if (spec.mode.replicated) return spec.mode.replicated->replicas.value_or(1);
  if (!spec.mode.replicated_job) return 0;
  const ReplicatedJobMode& job = *spec.mode.replicated_job;
  return job.total_completions.value_or(job.max_concurrent.value_or(1));
}

// Adds the growth to the size of the tables, or returns kLimit above `bound_bytes`. A new or
// lagging manager receives the tables as one snapshot, which has a limited size. Commands that
// shrink the tables are never refused.
Status reserve_state_bytes(const CommandContext& context, int64_t growth_bytes,
                           size_t bound_bytes) {
  if (growth_bytes <= 0) return {};
  const size_t grown = context.state_bytes + static_cast<size_t>(growth_bytes);
  if (grown > bound_bytes) {
    return Error{Errc::kLimit, "the cluster's state would have " + std::to_string(grown) +
                                   " bytes; the limit is " + std::to_string(bound_bytes) +
                                   ": remove services that you do not need"};
  }
  context.state_bytes = grown;
  return {};
}

// Returns the size of the parts that can have any length. The other parts are small, and must stay
// changeable in a full cluster: drains, promotions, limits, scaling.
size_t unbounded_bytes(NodeSpec spec) {
  spec.role = {};
  spec.availability = {};
  return wire::encoded_size(spec);
}

size_t unbounded_bytes(ClusterSpec spec) {
  spec.task_history = {};
  spec.node_certificate_validity = {};
  return wire::encoded_size(spec);
}

size_t unbounded_bytes(ServiceSpec spec) {
  spec.mode = {};
  spec.update = {};
  spec.rollback = {};
  return wire::encoded_size(spec);
}

size_t unbounded_bytes(const FileSpec& spec) { return wire::encoded_size(spec); }

template <class Spec>
Status reserve_state_bytes(const CommandContext& context, const Spec& before, const Spec& after) {
  return reserve_state_bytes(
      context,
      static_cast<int64_t>(unbounded_bytes(after)) - static_cast<int64_t>(unbounded_bytes(before)),
      state::kMaxStateBytes);
}

// Checks the size of the changed service, and reserves the growth of the tables.
Status reserve_for_service(const CommandContext& context, const Draft& draft, const Service& before,
                           const Service& after, size_t bound_bytes) {
  ES_CHECK(checked_size(after));
  return reserve_state_bytes(context, state::growth_bytes(draft.base(), before, after),
                             bound_bytes);
}

// The tables are limited, and a service that does not fit must not block other requests. If an
// automatic rollback has led to too many replicas, their number may still be reduced.
Status check_replica_limit(const Draft& draft, ServiceId id, const ServiceSpec& spec) {
  uint64_t replicas = replicas_of(spec);
  const Ref<Service> before = draft.service(id);
  if (before && replicas <= replicas_of(before->spec)) return {};
  for (const Ref<Service>& other : draft.services()) {
    if (other->id != id) replicas += replicas_of(other->spec);
  }
  if (replicas <= kMaxClusterReplicas) return {};
  return Error{Errc::kLimit, "all services together would have " + std::to_string(replicas) +
                                 " replicas; the limit is " + std::to_string(kMaxClusterReplicas)};
}

Status check_networks(const Draft& draft, const ServiceSpec& spec) {
  for (const NetworkAttachmentConfig& one : spec.task->networks) {
    const auto id = NetworkId::parse(one.target);
    if (!id) continue;  // a predefined one
    const Ref<Network> network = draft.find<Network>(*id);
    if (!network) return not_found("network " + one.target + " not found");
    if (network->spec.ingress) {
      return precondition("Service cannot be explicitly attached to the ingress network \"" +
                          network->spec.name + "\"");
    }
  }
  return {};
}

Outcome run(const CreateService& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(validate(command.spec));
  ES_CHECK(check_service_labels(draft, command.spec, nullptr));
  ES_CHECK(check_networks(draft, command.spec));
  ES_CHECK(check_files(draft, command.spec));
  ES_CHECK(check_dependencies(draft, command.spec));
  if (command.spec.endpoint) ES_CHECK(allocator::check_ports(draft, {}, *command.spec.endpoint));
  for (const Ref<Service>& other : draft.services()) {
    const bool is_taken = equal_ignoring_case(other->spec.name, command.spec.name);
    if (is_taken) return name_conflict("service", other->spec.name);
  }
  if (state::is_full<Service>(draft)) {
    return Error{Errc::kLimit, "the cluster has reached its limit of " +
                                   std::to_string(state::kMaxRows) + " services"};
  }
  ES_CHECK(check_replica_limit(draft, ServiceId(), command.spec));
  Service service;
  service.id = ServiceId::draw(context.prng);
  service.spec = command.spec;
  if (is_job(service)) on_job_changed(draft, nullptr, service, context.wall);
  ES_TRY(const size_t bytes, checked_size(service));
  ES_CHECK(reserve_state_bytes(context, static_cast<int64_t>(bytes), state::kMaxStateBytes));
  CommandResult result{service.id.to_string(), warnings_about(*service.spec.task, draft)};
  apply_mirror_labels(draft, nullptr, service);
  draft.put(std::move(service));
  return result;
}

Outcome roll_back(const Service& before, Draft& draft, const CommandContext& context) {
  if (!before.previous_spec)
    return precondition("service " + before.spec.name + " does not have a previous spec");
  ES_CHECK(check_replica_limit(draft, before.id, *before.previous_spec));
  ES_CHECK(check_files(draft, *before.previous_spec));
  ES_CHECK(check_dependencies(draft, *before.previous_spec));
  if (before.previous_spec->endpoint)
    ES_CHECK(allocator::check_ports(draft, before.id, *before.previous_spec->endpoint));
  Service after = before;
  std::swap(after.spec, *after.previous_spec);
  std::swap(after.spec_version, after.previous_spec_version);
  after.is_spec_repeated = false;
  if (after.job_status) {
    on_job_changed(draft, &before, after, context.wall);
  } else {
    after.update_status = UpdateStatus{.state = UpdateState::kRollbackStarted,
                                       .started_at = context.wall,
                                       .completed_at = {},
                                       .message = "manually requested rollback"};
  }
  ES_CHECK(reserve_for_service(context, draft, before, after, kMaxStateBytesWithReserve));
  CommandResult result{before.id.to_string(), warnings_about(*after.spec.task, draft)};
  apply_mirror_labels(draft, &before, after);
  draft.put(std::move(after));
  return result;
}

// Continues a paused update, like Docker.
void resume_update(Service& service) {
  if (!is_update_paused(service)) return;
  UpdateStatus& status = *service.update_status;
  const bool rolls_back = status.state == UpdateState::kRollbackPaused;
  status.state = rolls_back ? UpdateState::kRollbackStarted : UpdateState::kUpdating;
  status.message = rolls_back ? "rollback in progress" : "update in progress";
}

// A new spec starts an update, and the old one is kept for a rollback. The kept one stays if an
// update that may roll back is in progress, because the current spec may not work, or if the same
// spec is sent again (docs/decisions/0009).
void apply_spec(Service& service, const ServiceSpec& spec) {
  const bool keeps_previous = may_roll_back(service);
  const bool keeps_task = spec.task == service.spec.task;
  if (keeps_previous) service.previous_spec->mode = spec.mode;
  if (keeps_previous && keeps_task) {
    service.spec = spec;
    return;
  }
  if (spec == service.spec) return resume_update(service);
  service.update_status.reset();
  if (!keeps_task) service.is_rebalancing = false;  // the update places all tasks anew
  ServiceSpec before = std::exchange(service.spec, spec);
  const Version before_version = std::exchange(service.spec_version, service.meta.version);
  if (keeps_previous) return;
  service.previous_spec = std::move(before);
  service.previous_spec_version = before_version;
}

Outcome run(const UpdateService& command, Draft& draft, const CommandContext& context) {
  const Ref<Service> before = draft.service(command.id);
  if (!before) return not_found("service " + command.id.to_string() + " not found");
  if (!command.rollback) ES_CHECK(validate(command.spec));
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  if (command.rollback) return roll_back(*before, draft, context);
  if (command.spec.name != before->spec.name)
    return unsupported("renaming services is not supported");
  if (!same_mode(command.spec.mode, before->spec.mode))
    return unsupported("service mode change is not allowed");
  ES_CHECK(check_service_labels(draft, command.spec, &before->spec));
  ES_CHECK(check_networks(draft, command.spec));
  ES_CHECK(check_files(draft, command.spec));
  ES_CHECK(check_dependencies(draft, command.spec));
  if (command.spec.endpoint)
    ES_CHECK(allocator::check_ports(draft, command.id, *command.spec.endpoint));
  ES_CHECK(check_replica_limit(draft, command.id, command.spec));

  Service after = *before;
  apply_spec(after, command.spec);
  after.is_spec_repeated =
      command.spec == before->spec && draft.has_feature_level(Service::kSpecRepeatedLevel);
  if (after.job_status) on_job_changed(draft, before.get(), after, context.wall);
  const bool scales = after.spec.task == before->spec.task &&
                      unbounded_bytes(after.spec) <= unbounded_bytes(before->spec);
  ES_CHECK(reserve_for_service(context, draft, *before, after,
                               scales ? kMaxStateBytesWithReserve : state::kMaxStateBytes));
  CommandResult result{command.id.to_string(), warnings_about(*after.spec.task, draft)};
  apply_mirror_labels(draft, before.get(), after);
  mark_superseded_images(draft, *before, after);
  draft.put_update(std::move(after));
  remove_unused_versions(draft);
  return result;
}

Outcome run(const RemoveService& command, Draft& draft, const CommandContext&) {
  if (!draft.service(command.id))
    return not_found("service " + command.id.to_string() + " not found");
  draft.remove(command.id);
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const RunJob& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(start_run_now(draft, command.id, context.wall));
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const StartUpgrade& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(start_upgrade(command, draft, context));
  return CommandResult{std::to_string(draft.cluster()->upgrade.order.id), {}};
}

size_t count_managers(const Draft& draft) {
  const auto nodes = draft.nodes();
  return static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(), [](const Ref<Node>& node) {
    return node->spec.role == NodeRole::kManager;
  }));
}

Outcome run(const UpdateNode& command, Draft& draft, const CommandContext& context) {
  const Ref<Node> before = draft.node(command.id);
  if (!before) return not_found("node " + command.id.to_string() + " not found");
  ES_CHECK(validate(command.spec));
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  ES_CHECK(check_labels(LabelPlace::kNode, command.spec.labels, before->spec.labels));
  const bool demotes =
      before->spec.role == NodeRole::kManager && command.spec.role == NodeRole::kWorker;
  if (demotes && count_managers(draft) == 1)
    return precondition("attempting to demote the last manager of the swarm");
  const bool promotes = command.spec.role > before->spec.role;
  const size_t kept =
      promotes && draft.cluster() ? manager_policy_of(draft.cluster()->spec.labels).count : 0;
  if (kept > 0 && count_managers(draft) >= kept)
    return precondition(
        "the cluster keeps " + std::to_string(kept) +
        " managers, and has them; demote one first, or run `edgeswarm swarm update --managers 0`");
  if (!command.spec.name.empty()) {
    for (const Ref<Node>& other : draft.nodes()) {
      if (other->id != command.id && equal_ignoring_case(other->spec.name, command.spec.name)) {
        return name_conflict("node", other->spec.name);
      }
    }
  }
  Node after = *before;
  after.spec = command.spec;
  // Otherwise the leader would undo a demotion at once.
  if ((promotes || demotes) && is_manager_candidate(before->spec.labels))
    after.spec.labels.erase(kManagerCandidateLabel);
  ES_CHECK(checked_size(after));
  ES_CHECK(reserve_state_bytes(context, before->spec, after.spec));
  CommandResult result{command.id.to_string(), {}};
  draft.put_update(std::move(after));
  if (command.spec.availability == before->spec.availability) return result;
  retry_drain(draft, command.id, context);
  if (command.spec.availability == NodeAvailability::kDrain)
    result.warnings = stranded_volumes(draft, command.id);
  return result;
}

Outcome run(const RemoveNode& command, Draft& draft, const CommandContext& context) {
  const Ref<Node> node = draft.node(command.id);
  const std::string name = "node " + command.id.to_string();
  if (!node) return not_found(name + " not found");
  if (node->spec.role == NodeRole::kManager || node->manager) {
    return precondition(name +
                        " is a cluster manager and is a member of the raft cluster. It must be "
                        "demoted to worker before removal");
  }
  if (!command.force && context.liveness.of(command.id) == NodeState::kReady) {
    return precondition(name + " is not down and can't be removed");
  }
  if (const Ref<Cluster> before = draft.cluster()) {
    Cluster after = *before;
    add_removed(after.removed_nodes, command.id);
    draft.put(std::move(after));
  }
  forget_unbound_copies(draft, command.id);
  draft.remove(command.id);
  return CommandResult{command.id.to_string(), stranded_volumes(draft, command.id)};
}

bool is_secret_or_empty(const std::string& secret) {
  return secret.empty() || secret.size() == kSecretBytes;
}

Status begin_ca_rotation(const Draft& draft, const RootCa& fresh, Cluster& cluster) {
  if (fresh.certificate.empty() || fresh.key.empty()) return out_of_sequence();
  if (cluster.is_rotating_ca)
    return precondition(
        "the certificate authority is already being replaced; this waits for all nodes, so start "
        "or remove those that are down");
  for (const Ref<Node>& node : draft.nodes()) {
    if (node->feature_level < kCaRotationLevel)
      return precondition("node " + node->description.hostname +
                          " runs an older version of edgeswarm; update it first");
  }
  cluster.other_ca = fresh;
  cluster.is_rotating_ca = true;
  return {};
}

Outcome run(const UpdateCluster& command, Draft& draft, const CommandContext& context) {
  const Ref<Cluster> before = draft.cluster();
  if (!before) return not_found("this node is not part of a cluster");
  const auto& fresh = command.fresh_secrets;
  if (!is_secret_or_empty(fresh.worker) || !is_secret_or_empty(fresh.manager)) {
    return invalid("a join secret must have 16 bytes");
  }
  ES_CHECK(validate(command.spec));
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  if (command.spec.name != before->spec.name)
    return unsupported("renaming the cluster is not supported");
  ES_CHECK(check_floating_address(draft, command.spec));
  ES_CHECK(check_labels(LabelPlace::kCluster, command.spec.labels, before->spec.labels));
  Cluster after = *before;
  after.spec = command.spec;
  if (!fresh.worker.empty()) after.join_secrets.worker = fresh.worker;
  if (!fresh.manager.empty()) after.join_secrets.manager = fresh.manager;
  if (!command.fresh_unlock_key.empty()) after.unlock_key = command.fresh_unlock_key;
  if (!after.spec.auto_lock) after.unlock_key.clear();
  if (after.spec.auto_lock && after.unlock_key.size() != kUnlockKeyBytes) return out_of_sequence();
  if (after.spec.force_rotate != before->spec.force_rotate)
    ES_CHECK(begin_ca_rotation(draft, command.fresh_ca, after));
  ES_CHECK(checked_size(after));
  ES_CHECK(reserve_state_bytes(context, before->spec, after.spec));
  draft.put_update(std::move(after));
  return CommandResult{before->id.to_string(), {}};
}

Outcome run(const CreateNetwork& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(validate(command.spec));
  ES_CHECK(check_labels(LabelPlace::kNetwork, command.spec.labels));
  if (draft.network_by_name(command.spec.name)) {
    return Error{Errc::kConflict, "network with name " + command.spec.name + " already exists"};
  }
  if (draft.count<Network>() >= kMaxNetworksPerCluster) {
    return Error{Errc::kLimit, "the cluster has reached its limit of " +
                                   std::to_string(kMaxNetworksPerCluster) +
                                   " networks; remove unused ones with `network prune`"};
  }
  Network network;
  network.id = NetworkId::draw(context.prng);
  network.spec = command.spec;
  ES_TRY(network.subnet, allocator::choose_subnet(draft, command.spec.subnet));
  ES_TRY(network.ipv6_prefix, allocator::choose_ipv6_prefix(draft, network));
  ES_CHECK(reserve_state_bytes(context, static_cast<int64_t>(wire::encoded_size(network)),
                               state::kMaxStateBytes));
  CommandResult result{network.id.to_string(), {}};
  draft.put(std::move(network));
  return result;
}

Outcome run(const RemoveNetwork& command, Draft& draft, const CommandContext&) {
  const Ref<Network> network = draft.find<Network>(command.id);
  const std::string id = command.id.to_string();
  if (!network) return not_found("network " + id + " not found");
  if (network->spec.ingress)
    return unsupported("the ingress network cannot be removed; edgeswarm needs it");
  for (const Ref<Service>& service : draft.services()) {
    if (is_attached_to(*service->spec.task, id))
      return precondition("network " + network->spec.name + " is in use by service " +
                          service->spec.name);
  }
  draft.remove<Network>(command.id);
  return CommandResult{id, {}};
}

Outcome run(const CreateFile& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(validate(command.spec));
  ES_CHECK(check_labels(LabelPlace::kFile, command.spec.labels));
  ES_CHECK(check_new_file(draft, command.spec));
  ES_CHECK(reserve_state_bytes(context, FileSpec{}, command.spec));
  const FileId id = FileId::draw(context.prng);
  draft.put(StoredFile{id, {}, command.spec});
  return CommandResult{id.to_string(), {}};
}

Outcome run(const LabelFile& command, Draft& draft, const CommandContext& context) {
  const Ref<StoredFile> before = draft.find<StoredFile>(command.id);
  if (!before) return not_found("secret or config " + command.id.to_string() + " not found");
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  StoredFile after = *before;
  after.spec.labels = command.labels;
  ES_CHECK(check_labels(LabelPlace::kFile, command.labels, before->spec.labels));
  ES_CHECK(validate(after.spec));
  ES_CHECK(reserve_state_bytes(context, before->spec, after.spec));
  // Each `stack deploy` sends the same labels again. That must not write the content to all disks.
  draft.put(std::move(after));
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const RenameFile& command, Draft& draft, const CommandContext& context) {
  const Ref<StoredFile> before = draft.find<StoredFile>(command.id);
  if (!before) return not_found("secret or config " + command.id.to_string() + " not found");
  if (!is_current(draft, before, command.version)) return out_of_sequence();
  StoredFile after = *before;
  after.spec.name = command.name;
  after.spec.labels = command.labels;
  ES_CHECK(check_labels(LabelPlace::kFile, command.labels, before->spec.labels));
  ES_CHECK(validate(after.spec));
  // This also checks the limit of files, so that the next version will fit.
  ES_CHECK(check_new_file(draft, after.spec));
  ES_CHECK(reserve_state_bytes(context, before->spec, after.spec));
  draft.put(std::move(after));
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const RemoveFile& command, Draft& draft, const CommandContext&) {
  const Ref<StoredFile> file = draft.find<StoredFile>(command.id);
  if (!file) return not_found("secret or config " + command.id.to_string() + " not found");
  ES_CHECK(check_unused(draft, *file));
  draft.remove<StoredFile>(command.id);
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const ReleaseVolume& command, Draft& draft, const CommandContext& context) {
  return release_volume(command, draft, context.liveness);
}

Outcome run(const MoveVolume& command, Draft& draft, const CommandContext& context) {
  return move_volume(command, draft, context);
}

Outcome run(const PromoteVolume& command, Draft& draft, const CommandContext& context) {
  return promote_volume(command, draft, context);
}

Outcome run(const UpdateVolume& command, Draft& draft, const CommandContext&) {
  return update_volume(command, draft);
}

Outcome run(const RestoreVolume& command, Draft& draft, const CommandContext&) {
  return restore_volume(command, draft);
}

Outcome run(const FinishRestore&, Draft& draft, const CommandContext&) {
  return finish_restore(draft);
}

// Returns why the tasks of the service do not move; null: they can.
const char* why_immovable(const Draft& draft, const Service& service) {
  if (is_job(service)) return "it is a job";
  if (is_global(service)) return "it is global";
  if (is_update_in_progress(service)) return "it is being updated; try again afterwards";
  if (is_update_paused(service)) return "its update is paused; finish or roll back that first";
  if (service.spec.task->restart.condition == RestartCondition::kNone)
    return "its restart condition is none";
  const bool has_state = std::ranges::any_of(
      draft.tasks_of_service(service.id),
      [](const Ref<Task>& task) { return is_serving(task->status) && is_stateful(*task); });
  return has_state ? "its tasks write to a volume or to a directory of their node" : nullptr;
}

Outcome run(const RebalanceService& command, Draft& draft, const CommandContext&) {
  std::vector<Ref<Service>> services{draft.service(command.id)};
  if (command.id.empty()) {
    services = draft.services();
    std::erase_if(services, [&](const Ref<Service>& one) { return why_immovable(draft, *one); });
  } else if (!services.front()) {
    return not_found("service " + command.id.to_string() + " not found");
  } else if (const char* why = why_immovable(draft, *services.front())) {
    return precondition("service " + services.front()->spec.name + " cannot be rebalanced: " + why);
  }
  for (const Ref<Service>& service : services) {
    Service requested = *service;
    requested.is_rebalancing = true;
    draft.put(std::move(requested));
  }
  return CommandResult{command.id.to_string(), {}};
}

#ifdef ES_SAMPLE_OBJECTS
Outcome run(const CreateSample& command, Draft& draft, const CommandContext& context) {
  Sample sample;
  sample.id = Id<SampleTag>::draw(context.prng);
  sample.text = command.text;
  CommandResult result{sample.id.to_string(), {}};
  draft.put(std::move(sample));
  return result;
}
#endif

}  // namespace

Result<CommandResult> execute(const Command& command, state::Draft& draft,
                              const CommandContext& context) {
  return std::visit([&](const auto& one) { return run(one, draft, context); }, command);
}

}  // namespace es::orchestrator
