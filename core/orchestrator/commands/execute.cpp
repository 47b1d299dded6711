#include <algorithm>
#include <utility>

#include "core/allocator/subnet.h"
#include "core/base/ascii.h"
#include "core/base/overloaded.h"
#include "core/base/result.h"
#include "core/model/cluster.h"
#include "core/model/floating_address.h"
#include "core/model/label_registry.h"
#include "core/model/limits.h"
#include "core/model/manager_policy.h"
#include "core/model/removed_nodes.h"
#include "core/orchestrator/channels.h"
#include "core/orchestrator/commands/alert_commands.h"
#include "core/orchestrator/commands/command.h"
#include "core/orchestrator/commands/file_rules.h"
#include "core/orchestrator/commands/guest_rules.h"
#include "core/orchestrator/commands/label_rules.h"
#include "core/orchestrator/commands/preconditions.h"
#include "core/orchestrator/commands/release_commands.h"
#include "core/orchestrator/commands/restore.h"
#include "core/orchestrator/commands/service_commands.h"
#include "core/orchestrator/commands/site_commands.h"
#include "core/orchestrator/commands/size.h"
#include "core/orchestrator/commands/validate.h"
#include "core/orchestrator/commands/volume_abandon.h"
#include "core/orchestrator/commands/volume_commands.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/node_names.h"
#include "core/orchestrator/one_off.h"
#include "core/orchestrator/peaks.h"
#include "core/orchestrator/reboot.h"
#include "core/orchestrator/revocation.h"
#include "core/orchestrator/scheduled_job.h"
#include "core/orchestrator/upgrade.h"
#include "core/state/bounds.h"
#include "core/state/device_bindings.h"
#include "core/state/draft.h"
#include "core/wire/codec.h"

namespace es::orchestrator {

namespace {

using state::Draft;
using state::Ref;
using Outcome = Result<CommandResult>;

constexpr size_t kSecretBytes = 16;  // of a join secret

// Checks the floating address of `spec`, if it differs from that of the cluster. Pre: the draft has
// a cluster. Errors: kInvalid if it is malformed, belongs to a node, or is in the network of none;
// kPrecondition if a manager, or each node in that network, is too old.
Status check_floating_address(const state::Draft& draft, const ClusterSpec& spec) {
  const std::string text = floating_address_in(spec.labels);
  if (text.empty() || text == floating_address_in(draft.cluster()->spec.labels)) return {};
  ES_TRY(const FloatingAddress floating, parse_floating_address(text));
  const std::string subnet = floating.subnet.to_string();
  bool is_on_lan = false;
  for (const state::Ref<Node>& node : draft.nodes()) {
    std::vector<std::string> ips = node->description.own_addresses;
    ips.push_back(node->address.ip);
    ips.push_back(node->data_ip());
    // A node reports its ranges only some time after its start.
    const std::vector<std::string>& ranges = node->description.connected_ranges;
    const bool has_range = ranges.empty() || std::ranges::count(ranges, subnet) > 0;
    for (const std::string& own : ips) {
      const uint32_t ip = parse_ipv4(own).value_or(0);
      if (ip == floating.ip)
        return invalid("the floating address " + own + " is in use by node " +
                       node->description.hostname + "; choose a free address");
      if (has_range && floating.subnet.contains(ip)) is_on_lan = true;
    }
  }
  if (!is_on_lan)
    return invalid("the floating address " + text +
                   " is outside the boards' network: no node is in " + subnet +
                   "; choose a free address in their subnet, with its prefix length");
  return {};
}

// Returns the size of the parts that can have any length. The other parts are small, and must stay
// changeable in a full cluster: drains, promotions, limits.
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

size_t unbounded_bytes(const FileSpec& spec) { return wire::encoded_size(spec); }

template <class Spec>
Status reserve_for_spec(const CommandContext& context, const Spec& before, const Spec& after) {
  return reserve_state_bytes(
      context,
      static_cast<int64_t>(unbounded_bytes(after)) - static_cast<int64_t>(unbounded_bytes(before)),
      state::kMaxStateBytes);
}

Outcome run(const RunJob& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(start_run_now(draft, command.id, context.wall));
  return CommandResult{command.id.to_string(), {}};
}

Outcome run(const AdoptKeyList& command, Draft& draft, const CommandContext&) {
  ES_CHECK(adopt_key_list(command.list, draft));
  return CommandResult{std::to_string(draft.cluster()->key_list.version), {}};
}

Outcome run(const RebootNodes& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(start_reboot(command, draft, context));
  return CommandResult{std::to_string(draft.cluster()->reboot.id), {}};
}

Outcome run(const UpdateChannel& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(update_channel(command, draft, context));
  return CommandResult();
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
  // It may be an old manager that still leads its own group. The other nodes would trust it again.
  if (promotes && before->is_unconfirmed)
    return precondition("node " + before->description.hostname +
                        " has not reported since the restore; promote it when it is ready");
  const size_t kept =
      promotes && draft.cluster() ? manager_policy_of(draft.cluster()->spec.labels).count : 0;
  if (kept > 0 && count_managers(draft) >= kept)
    return precondition(
        "the cluster keeps " + std::to_string(kept) +
        " managers, and has them; demote one first, or run `edgeswarm swarm update --managers 0`");
  if (command.spec.name != before->spec.name &&
      holder_of_name(draft, command.spec.name, command.id))
    return name_conflict("node", command.spec.name);
  Node after = *before;
  after.spec = command.spec;
  // Otherwise the leader would undo a demotion at once.
  if ((promotes || demotes) && is_manager_candidate(before->spec.labels))
    after.spec.labels.erase(kManagerCandidateLabel);
  ES_CHECK(checked_size(after));
  ES_CHECK(reserve_for_spec(context, before->spec, after.spec));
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
  if (!command.force && context.liveness.of(command.id) == NodeState::kReady)
    return precondition(name + " is not down and can't be removed");
  if (const Ref<Cluster> before = draft.cluster()) {
    Cluster after = *before;
    add_removed(after.removed_nodes, command.id);
    draft.put(std::move(after));
  }
  forget_unbound_copies(draft, command.id);
  if (draft.base().feature_level() >= kSuccessionLevel)
    state::change_device_bindings(draft, command.id, [&](DeviceBinding& binding) {
      binding.former_name = node->description.hostname;
    });
  draft.remove(command.id);
  CommandResult result{command.id.to_string(), stranded_volumes(draft, command.id)};
  if (const auto cluster = draft.cluster();
      cluster && cluster->backup && cluster->backup->spec.node == node->id)
    result.warnings.push_back(
        node->description.hostname +
        " has the disk of the backups, so no more are made; choose another with "
        "`edgeswarm backup schedule`");
  if (node->description.has_cluster_secrets)
    result.warnings.push_back(
        node->description.hostname +
        " has been a manager, and has not confirmed that it has erased the cluster's secrets; if "
        "somebody else may get its card, replace them, and run `edgeswarm swarm ca --rotate`");
  return result;
}

bool is_secret_or_empty(const std::string& secret) {
  return secret.empty() || secret.size() == kSecretBytes;
}

Status begin_ca_rotation(const RootCa& fresh, Cluster& cluster) {
  if (fresh.certificate.empty() || fresh.key.empty()) return out_of_sequence();
  if (cluster.is_rotating_ca)
    return precondition(
        "the certificate authority is already being replaced; this waits for all nodes, so start "
        "or remove those that are down");
  cluster.other_ca = fresh;
  cluster.is_rotating_ca = true;
  return {};
}

Outcome run(const UpdateCluster& command, Draft& draft, const CommandContext& context) {
  const Ref<Cluster> before = draft.cluster();
  if (!before) return not_found("this node is not part of a cluster");
  const auto& fresh = command.fresh_secrets;
  if (!is_secret_or_empty(fresh.worker) || !is_secret_or_empty(fresh.manager))
    return invalid("a join secret must have 16 bytes");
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
    ES_CHECK(begin_ca_rotation(command.fresh_ca, after));
  ES_CHECK(checked_size(after));
  ES_CHECK(reserve_for_spec(context, before->spec, after.spec));
  draft.put_update(std::move(after));
  return CommandResult{before->id.to_string(), {}};
}

Outcome run(const CreateNetwork& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(validate(command.spec));
  ES_CHECK(check_labels(LabelPlace::kNetwork, command.spec.labels));
  if (draft.network_by_name(command.spec.name))
    return conflict("network with name " + command.spec.name + " already exists");
  if (draft.count<Network>() >= kMaxNetworksPerCluster) {
    return over_limit("the cluster has reached its limit of " +
                      std::to_string(kMaxNetworksPerCluster) +
                      " networks; remove unused ones with `network prune`");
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
  ES_CHECK(reserve_for_spec(context, FileSpec{}, command.spec));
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
  ES_CHECK(reserve_for_spec(context, before->spec, after.spec));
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
  ES_CHECK(reserve_for_spec(context, before->spec, after.spec));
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

Outcome run(const AbandonVolume& command, Draft& draft, const CommandContext& context) {
  return abandon_volume(command, draft, context.liveness);
}

Outcome run(const SetBackupSchedule& command, Draft& draft, const CommandContext& context) {
  ES_CHECK(set_backup_schedule(command, draft, context));
  return CommandResult();
}

Outcome run(const RequestBackup&, Draft& draft, const CommandContext& context) {
  ES_CHECK(request_backup(draft, context));
  return CommandResult();
}

Outcome run(const RecordBackup& command, Draft& draft, const CommandContext& context) {
  record_backup(command, draft, context);
  return CommandResult();
}

Outcome run(const FinishRestore&, Draft& draft, const CommandContext&) {
  return finish_restore(draft);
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

template <class C>
auto handler(Outcome (*function)(const C&, Draft&, const CommandContext&), Draft& draft,
             const CommandContext& context) {
  return
      [function, &draft, &context](const C& command) { return function(command, draft, context); };
}

template <class C>
auto handler(Outcome (*function)(const C&, Draft&), Draft& draft, const CommandContext&) {
  return [function, &draft](const C& command) { return function(command, draft); };
}

// A release also calls create_service(), but checks its services together.
Result<CommandResult> create_single_service(const CreateService& command, state::Draft& draft,
                                            const CommandContext& context) {
  ES_CHECK(check_shared_network(draft, command.spec));
  ES_CHECK(check_only_follower(draft, command.spec));
  ES_TRY(CommandResult result, create_service(command, draft, context));
  if (command.awaits_pin)
    await_pin(draft, *draft.service_by_name(command.spec.name), PinRule::kFirstTask);
  return result;
}

}  // namespace

Result<CommandResult> execute(const Command& command, state::Draft& draft,
                              const CommandContext& context) {
  const auto local = [&](const auto& one) -> Outcome { return run(one, draft, context); };
  const auto dispatch = [&](auto... functions) {
    return std::visit(Overloaded{local, handler(functions, draft, context)...}, command);
  };
  return dispatch(create_single_service, update_service, remove_service, submit_release,
                  roll_back_stack, stop_stack, run_one_off, move_volume, promote_volume,
                  update_volume, restore_volume, replace_lost_node, update_alerts, update_site,
                  rebalance_service, pin_image, record_peaks);
}

}  // namespace es::orchestrator
