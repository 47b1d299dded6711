#pragma once
// NodeVolumes: the named volumes and the mirrors on this node's disk. It reports them, and changes
// them as the leader's assignments say (docs/internals/design/volumes.md#bindings and #mirrors).

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/agent/mirror_passes.h"
#include "core/agent/node_paths.h"
#include "core/wire/readings.h"
#include "core/wire/session.h"

namespace es::agent {

// How often a change is requested again if it has failed, for example on a full disk.
constexpr Duration kSetAsideInterval = seconds(30);

class NodeVolumes {
 public:
  // Both take all of their kind, as the host has found them.
  void set_inventory(std::vector<VolumeSummary> volumes);
  void set_mirrors(Instant now, std::vector<MirrorSummary> mirrors);
  // See MirrorPasses::changed(). Logs a failure.
  void pass_changed(Instant now, VolumeMirrorId mirror, const std::optional<Status>& result,
                    std::vector<Effect>& effects);
  NodePaths& paths() { return paths_; }
  const NodePaths& paths() const { return paths_; }

  // The volumes and mirrors; nothing until the host has listed the volumes.
  std::optional<wire::VolumeInventory> listed() const;
  // Makes take_inventory() return the inventory again.
  void mark_unreported() { is_reported_ = false; }
  bool has_unreported() const { return volumes_ && !is_reported_; }
  // Returns the inventory if it is known, and has_unreported().
  std::optional<wire::VolumeInventory> take_inventory(Instant now);
  // Returns the failed passes from this node, and the age of each mirror on it.
  std::vector<wire::MirrorReadings> readings(Instant now) const;

  // They stay in force without a leader.
  void set_assignments(const wire::VolumeAssignments& assignments);
  // Nothing until a leader has sent them to this daemon.
  const std::optional<wire::VolumeAssignments>& assignments() const { return assignments_; }
  // See node::OwnershipCheck.
  void set_unconfirmed(std::set<std::string> names) { unconfirmed_ = std::move(names); }
  void set_behind_mirror(std::set<std::string> names) { behind_mirror_ = std::move(names); }
  MirrorPasses& passes() { return passes_; }
  const MirrorPasses& passes() const { return passes_; }
  // Marks the volumes that count as lost, given the fault that their disk has now. Returns when to
  // call it again.
  Instant apply_faults(Instant now, DiskFault fault);
  // Returns the volume if it is absent, or else such a one of its group; null if there is none.
  const VolumeSummary* lost_in_group(const std::string& name) const;
  // See node::LeaseHolder: no container may open these.
  void set_without_lease(std::set<std::string> names) { without_lease_ = std::move(names); }
  // See node::LeaseGranter: these are not promoted yet.
  void set_leased(std::set<VolumeMirrorId> mirrors) { leased_ = std::move(mirrors); }
  void set_lease_reports(std::vector<LeaseReport> reports);
  // See node::MirrorHold.
  void set_holds(std::vector<wire::HoldReport> holds);
  void set_findings(const wire::FindingsReport& report);
  bool is_listed() const { return volumes_.has_value(); }
  const VolumeSummary* find_volume(const std::string& name) const;
  bool has_mirror(VolumeMirrorId id) const;
  // Null unless the mirror is on this node, and has one.
  const MirrorDamage* damage_of(VolumeMirrorId id) const;
  // Nothing unless it is complete, and its age is known.
  std::optional<Duration> mirror_age(Instant now, VolumeMirrorId id) const;
  // Returns true if the mirror has become the volume `name` here, or is about to.
  bool was_promoted(VolumeMirrorId id, const std::string& name) const;
  // Returns a named or anonymous volume of the task that is absent; null if there is none.
  const VolumeSummary* absent_volume_of(const LocalTask& local) const;
  // Adds the anonymous volumes that the task's slot keeps to `local.volumes`, as far as they are known.
  void add_kept_volumes(LocalTask& local) const;
  // Returns true if the task may write to storage that other nodes reach, too, and nothing ties it to this
  // node. If this node is cut off, another one then starts a second writer.
  bool is_only_shared_writer(const LocalTask& local) const;
  // See node::IsolationFence.
  void set_isolated(bool is_isolated) { is_isolated_ = is_isolated; }
  bool is_isolated() const { return is_isolated_; }
  // See wire::VolumeInventory for both.
  void set_unfenced_writers(std::vector<TaskId> tasks);
  void set_disk_low(bool is_low);
  bool is_disk_low() const { return self_report_.is_disk_low; }
  // Returns why no container may open the volume now; nothing if one may. `all` has the volumes of the
  // task, for the advice.
  std::optional<std::string> obstacle_to_open(const std::string& name,
                                              const std::vector<std::string>& all = {}) const;

  // Returns when to call it again.
  Instant tick(Instant now, const IsVolumeOpen& is_open, std::vector<Effect>& effects);

 private:
  // Identifies a change by the name of its volume or the ID of its mirror, and by its outcome.
  using Requests = std::map<std::string, Effect>;

  // It stays closed until the leader knows that it was set aside.
  bool is_abandoned(const std::string& name) const;
  // It is being handed over, or a mirror is about to become it.
  bool is_in_transit(const std::string& name) const;
  // Returns the volumes that wait for a failover because of a proven damage. Lowers `next` to the
  // time at which that ends.
  std::set<std::string> find_damaged(Instant now, Instant& next);
  // Returns true if the leader may still promote a mirror with this damage.
  bool may_fail_over(const MirrorDamage& damage) const;
  void add_abandonments(const IsVolumeOpen& is_open, Requests& requests) const;
  void add_volume_changes(const IsVolumeOpen& is_open, Requests& requests) const;
  void add_mirror_changes(Requests& requests) const;
  // Adds a line for the log if the request deletes data.
  void log_deletion(const Effect& request, std::vector<Effect>& effects) const;
  std::vector<MirrorSummary> mirrors_at(Instant now) const;

  const MirrorSummary* find_mirror(VolumeMirrorId id) const;

  std::optional<std::vector<VolumeSummary>> volumes_;  // sorted by name
  std::optional<std::vector<MirrorSummary>> mirrors_;  // sorted by ID
  Instant mirrors_seen_at_;                            // their ages count from this time
  bool is_reported_ = false;
  bool is_isolated_ = false;
  std::optional<wire::VolumeAssignments> assignments_;
  MirrorRequest::Accept accepted_;
  std::map<std::string, Instant> requested_at_;  // by the keys of Requests
  MirrorPasses passes_;
  NodePaths paths_;
  std::set<std::string> unconfirmed_;
  std::set<std::string> behind_mirror_;
  // When a pass has found a proven damage, by its first mirror.
  std::map<VolumeMirrorId, Instant> damaged_since_;
  Instant faulty_since_ = kNever;
  std::set<std::string> without_lease_;
  std::set<VolumeMirrorId> leased_;
  // This has the parts of the inventory that the setters give. The findings are those of assigned mirrors.
  wire::VolumeInventory self_report_;
};

}  // namespace es::agent
