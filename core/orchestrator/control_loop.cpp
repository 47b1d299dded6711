#include "core/orchestrator/control_loop.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "core/model/task_devices.h"
#include "core/model/task_volumes.h"
#include "core/orchestrator/device_rules.h"
#include "core/orchestrator/enforcer.h"
#include "core/orchestrator/one_off.h"
#include "core/orchestrator/orphans.h"
#include "core/orchestrator/reaper.h"
#include "core/orchestrator/reconcile.h"
#include "core/orchestrator/reconnect.h"
#include "core/orchestrator/releases/image_pulls.h"
#include "core/orchestrator/releases/release_supervisor.h"
#include "core/orchestrator/restart.h"
#include "core/orchestrator/round.h"
#include "core/orchestrator/scheduled_job.h"
#include "core/orchestrator/slot_versions.h"
#include "core/orchestrator/updater.h"
#include "core/orchestrator/work_queue.h"
#include "core/placement/candidate.h"
#include "core/state/reservations.h"
#include "core/volumes/inventory.h"
#include "core/volumes/supervisor.h"

namespace es::orchestrator {

struct ControlLoop::Impl {
  Prng prng;
  RestartSupervisor restarts;
  UpdateSupervisor updates;
  OrphanTracker orphans;
  volumes::VolumeSupervisor volumes;
  ReleaseSupervisor releases;
  OneOffSupervisor one_offs;

  WorkQueue<ServiceId> services;
  WorkQueue<NodeId> nodes;
  std::set<ServiceId> global_services;             // they depend on every node
  std::set<ServiceId> device_users;                // so do these: a device may appear on any
  std::set<ServiceId> scheduled_jobs;              // they depend on the wall clock
  std::vector<RestartDecision> restart_decisions;  // of the last run
  std::set<std::string> names_of_removed;  // a new service with such a name may wait for its tasks
  bool started = false;
  bool needs_resync = true;
  bool has_freed_room = false;  // A waiting successor may now fit in the place of its predecessor.
  bool above_high_water = false;
  uint64_t seen_liveness_changes = 0;
  uint64_t seen_digest_changes = 0;

  explicit Impl(uint64_t seed) : prng(seed) {}

  void track(const state::Altered<Cluster>& cluster) {
    needs_resync = needs_resync || cluster.created() || cluster.removed() ||
                   cluster.before->spec.task_history != cluster.after->spec.task_history ||
                   cluster.before->spec.labels != cluster.after->spec.labels ||
                   cluster.before->feature_level != cluster.after->feature_level;
  }
  void track(const state::Altered<Node>& node) { nodes.add(node.object().id); }
  void track(const state::Altered<Service>& service) {
    services.add(service.object().id);
    if (placement::may_change_kept_room(service)) has_freed_room = true;
    const TaskSpec& spec = *service.object().spec.task;
    if (mounts_named_volume(spec) || has_compose_defaults(spec)) volumes.mark_dirty();
  }
  void track(const state::Altered<VolumeCopy>& copy) {
    volumes.track(copy.object());
    // A single file that is no longer exempt must be bound.
    if (copy.before && (copy.before->move != copy.object().move ||
                        copy.before->replacement != copy.object().replacement ||
                        copy.before->state == CopyState::kExempt))
      nodes.add(copy.object().node_id);
    if (const auto owner = owner_of_kept_volume(copy.object().name); owner && copy.created())
      services.add(owner->service);
  }
  void track(const state::Altered<Task>& task) {
    services.add(task.object().service_id);
    if (task.before && state::holds_reservation(*task.before) &&
        !(task.after && state::holds_reservation(*task.after)))
      has_freed_room = true;
    // A move may wait for the task, and a copy is in use once the task runs.
    if (mounts_data(*task.object().spec) || has_compose_defaults(*task.object().spec))
      volumes.mark_dirty();
    if (task.before && task.before->desired_state == TaskState::kRemove &&
        is_stateful(*task.before))
      names_of_removed.insert(task.before->service_name);
    // It may be orphaned now, or its node may have changed while it was disconnected.
    if (task.before && task.after && task.before->may_resume() && !task.after->may_resume())
      nodes.add(task.after->node_id);
  }
  void track(const state::Altered<StackRelease>& release) {
    releases.mark_dirty();
    services.add(pull_owner(release.object()));
  }
  template <class T>
  void track(const state::Altered<T>&) {}

  void add_everything(const state::Draft& draft) {
    releases.mark_dirty();
    for (const state::Ref<VolumeCopy>& copy : draft.all<VolumeCopy>()) volumes.track(*copy);
    for (const state::Ref<Node>& node : draft.nodes()) nodes.add(node->id);
    for (const state::Ref<Service>& service : draft.services()) services.add(service->id);
    for (const state::Ref<Task>& task : draft.tasks()) {  // their service or node may be gone
      services.add(task->service_id);
      if (!task->node_id.empty()) nodes.add(task->node_id);
    }
  }

  void reconcile_node(Round& round, NodeId id) {
    round.wake = kNever;
    orphans.orphan(round, id);
    enforce_on_node(round, restarts, id);
    nodes.set_deadline(id, round.wake);
    for (const state::Ref<Task>& task : round.draft.tasks_of_node(id)) {
      services.add(task->service_id);
      if (task->desired_state != TaskState::kRemove) continue;
      if (const auto next = round.draft.service_by_name(task->service_name)) services.add(next->id);
    }
  }

  void reconcile_service(Round& round, ServiceId id) {
    round.wake = kNever;
    one_offs.supervise(round, id);
    record_slot_versions(round, id);
    const state::Ref<Service> service = round.draft.service(id);
    const bool is_active = service && !is_suspended(*service);
    if (service) reconcile_disconnected(round, *service);
    if (service && !is_active) suspend_tasks(round, id);
    if (is_active) {
      volumes::bind_volumes_in_use(round.draft, *service);
      enforce_on_service(round, restarts, id);
      reconcile_devices(round, restarts, id);
      if (!releases.data().stopped().contains(id)) reconcile_mode(round, *service);
    }
    if (service && names_devices(*service->spec.task))
      device_users.insert(id);
    else
      device_users.erase(id);
    if (const auto schedule = is_active ? schedule_of(service->spec) : std::nullopt) {
      scheduled_jobs.insert(id);
      if (start_due_run(round, id, *schedule)) reconcile_mode(round, *service);
    } else {
      scheduled_jobs.erase(id);
    }
    if (service && is_global(*service))
      global_services.insert(id);
    else
      global_services.erase(id);
    releases.data().mark_new_tasks(round.draft, id);
    reap(round, id, above_high_water);
    restarts.prune(round, id);
    updates.prune(round, id);
    services.set_deadline(id, round.wake);
  }

  // The tasks stay in the history of their slots, which says where their data is.
  static void suspend_tasks(Round& round, ServiceId id) {
    for (const state::Ref<Task>& task : round.draft.tasks_of_service(id)) {
      if (!may_still_complete(*task)) continue;
      Task suspended = *task;
      suspended.desired_state = TaskState::kShutdown;
      suspended.is_suspended = !is_terminal(task->status.state);
      round.draft.put(std::move(suspended));
    }
  }

  void reconcile_mode(Round& round, const Service& service) {
    const ServiceMode& mode = service.spec.mode;
    if (mode.replicated) {
      reconcile_replicated(round, restarts, updates, service.id);
    } else if (mode.global) {
      reconcile_global(round, restarts, updates, service.id);
    } else if (mode.replicated_job) {
      reconcile_replicated_job(round, restarts, service.id);
    } else if (mode.global_job) {
      reconcile_global_job(round, restarts, service.id);
    }
    const state::Ref<Service> current = round.draft.service(service.id);
    restarts.start_ready(round, *current,
                         slots_of(*current, round.draft.tasks_of_service(service.id)));
  }
};

ControlLoop::ControlLoop(uint64_t seed) : impl_(std::make_unique<Impl>(seed)) {}
ControlLoop::~ControlLoop() = default;

const state::Successors& ControlLoop::successors() const { return impl_->updates.successors(); }

std::vector<RestartDecision> ControlLoop::take_restart_decisions() {
  return std::exchange(impl_->restart_decisions, {});
}

void ControlLoop::on_event(const state::Event& event) {
  std::visit([&](const auto& altered) { impl_->track(altered); }, event);
}

bool ControlLoop::has_scheduled_jobs() const { return !impl_->scheduled_jobs.empty(); }

void ControlLoop::resync() { impl_->needs_resync = true; }

Instant ControlLoop::run(state::Draft& draft, const state::Liveness& liveness, Instant now,
                         WallTime wall) {
  Impl& impl = *impl_;
  Round round{{draft, liveness, now, wall, impl.prng}};
  round.policy = draft.reschedule_policy();
  round.down_times = &impl.orphans.down_times();
  if (!std::exchange(impl.started, true)) impl.restarts.restore(round);
  draft.each_change([&](const auto& altered) { impl.track(altered); });
  const uint64_t passes = liveness.digest_changes() - impl.seen_digest_changes;
  impl.seen_digest_changes = liveness.digest_changes();
  if (passes != 0) impl.volumes.note_pass();
  if (impl.seen_liveness_changes + passes != liveness.changes()) impl.volumes.mark_dirty();
  for (const NodeId id :
       liveness.changed_since(std::exchange(impl.seen_liveness_changes, liveness.changes())))
    impl.nodes.add(id);
  const bool above_high_water = draft.base().rows<Task>().size() > kHighWaterTasks;
  if (std::exchange(impl.above_high_water, above_high_water) != above_high_water)
    impl.needs_resync = true;
  if (std::exchange(impl.needs_resync, false)) impl.add_everything(draft);

  for (const std::string& name : std::exchange(impl.names_of_removed, {})) {
    if (const auto service = draft.service_by_name(name)) impl.services.add(service->id);
  }
  // Nodes first, so that the services see their orphaned and evicted tasks.
  const std::set<NodeId> nodes = impl.nodes.take(now);
  for (const NodeId id : nodes) impl.reconcile_node(round, id);
  if (!nodes.empty()) impl.volumes.mark_dirty();
  for (const ServiceId id : impl.releases.data().stopped()) impl.services.add(id);
  if (impl.releases.run(round))
    draft.each_change([&](const auto& altered) { impl.track(altered); });
  if (impl.has_freed_room) impl.volumes.mark_dirty();  // A drain may wait for that room.
  // Before the services: the tasks of a drained node stay while their volumes are copied.
  for (const NodeId id : impl.volumes.run(round)) {
    for (const state::Ref<Task>& task : draft.tasks_of_node(id))
      impl.services.add(task->service_id);
  }
  if (!nodes.empty()) {
    for (const ServiceId id : impl.global_services) impl.services.add(id);
    for (const ServiceId id : impl.device_users) impl.services.add(id);
    for (const ServiceId id : impl.updates.in_progress()) impl.services.add(id);
  }
  if (std::exchange(impl.has_freed_room, false)) {
    for (const auto& [service, task] : impl.updates.successors()) impl.services.add(service);
  }
  for (const ServiceId id : impl.services.take(now)) impl.reconcile_service(round, id);
  impl.restart_decisions = std::move(round.restart_decisions);
  return std::min({impl.nodes.next_deadline(), impl.services.next_deadline(),
                   impl.volumes.next_deadline(), impl.releases.next_deadline()});
}

}  // namespace es::orchestrator
