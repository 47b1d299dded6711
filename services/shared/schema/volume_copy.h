#pragma once
// The copy of a volume on one node, for `volume ls`, `volume move` and `status`.

#include <optional>
#include <string>
#include <vector>

#include "core/model/volume_copy.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

struct MirrorOverview {
  VolumeMirrorId id;
  NodeId node_id;
  std::string node;  // the host name
  bool is_complete = false;
  // Why the last pass has read large files whole, and not only what was written.
  std::optional<std::string> full_read_reason = {};
  uint64_t comparison = 0;                     // the last requested comparison that has ended
  std::optional<std::string> difference = {};  // that the last comparison has found
  bool is_of_owner = false;  // otherwise, the difference was on the mirror's disk, and is repaired
  // If it does not fit on its node: some old copies there, which only a user removes.
  std::vector<std::string> copies_in_the_way = {};
  bool is_held = false;  // it gets no passes, because the tasks have failed since a power cut

  static constexpr auto kFields = field_list(
      field(1, "ID", &MirrorOverview::id), field(2, "NodeID", &MirrorOverview::node_id),
      field(3, "Node", &MirrorOverview::node), field(4, "Complete", &MirrorOverview::is_complete),
      field(5, "FullReadReason", &MirrorOverview::full_read_reason),
      field(6, "Comparison", &MirrorOverview::comparison),
      field(7, "Difference", &MirrorOverview::difference),
      field(8, "OfOwner", &MirrorOverview::is_of_owner),
      field(20, "CopiesInTheWay", &MirrorOverview::copies_in_the_way),
      field(21, "Held", &MirrorOverview::is_held));
};

// GET /volumes/{name}/copies returns a list of these.
struct VolumeOverview {
  std::string name;
  NodeId node_id;
  std::string node;  // the host name
  CopyState state = CopyState::kUnbound;
  bool exists = false;                       // the node has reported the volume's directory
  std::optional<SetAsideReason> set_aside;   // only for an old copy that no task has mounted
  std::optional<std::string> original_name;  // with that: the volume of which it is a copy
  bool is_absent = false;                  // its node had it and lacks it now, as without its disk
  std::optional<int64_t> max_age_s;        // only if the volume is to be mirrored
  std::optional<double> freeze_timeout_s;  // only if it is to be mirrored
  std::vector<MirrorOverview> mirrors;
  std::optional<std::string> moving_to;  // the host name of the target of a move
  std::optional<MovePhase> move_phase;
  std::optional<std::string> move_error;  // why the last move has failed
  // In the output of `status`: the node and the age of the newest mirror, as "pi-2, 42s old".
  std::optional<std::string> mirror;
  std::optional<bool> is_mirror_complete;        // in the output of `status`
  std::optional<std::string> mirror_error;       // in `status`: why the last sync has failed
  std::optional<int64_t> mirror_age_s;           // in `status`, if the age is known
  uint64_t requested_comparisons = 0;            // by `volume verify`
  std::optional<bool> is_failover_armed;         // only if it has the label
  std::optional<std::string> failover_obstacle;  // why it is not armed
  // The node that had the volume until a failover, while the old copy there is not set aside yet; and
  // on that copy, afterwards.
  std::optional<std::string> failed_over_from;
  // With that: the old copy has at most this much of newer writes.
  std::optional<int64_t> lost_span_s;
  // Of its disk, if it is absent for that; or of the disk from which it has failed over.
  std::optional<DiskFault> fault;
  std::optional<std::string> damage;  // for which this old copy was kept, and on which disk
  // Of the copy in use: its own data is damaged. This ends when the volume is restored, or when the
  // mirror that was kept for the damage is removed.
  std::optional<std::string> present_damage;
  // Of a mirror that was kept for a damage which its volume still has: for each volume of the group,
  // the old copy that brings it back.
  Labels sound_copies;
  std::optional<std::string> damaged_node;  // with that, if several nodes have the volume
  bool is_being_restored = false;
  bool has_options = false;   // it is a host directory or has driver options, and so has no mirror
  bool is_in_backup = false;  // the last scheduled backup that has succeeded has its data
  // Of an old copy that has lost to another one after a restore: what it is to that one.
  std::optional<Kinship> kinship;
  std::optional<std::string> not_saved;  // why no backup has it
  // A file of the project that has not arrived, because a container has changed it.
  std::optional<std::string> conflict;
  bool has_mirrors = false;          // also those that their nodes have yet to delete
  std::vector<NodeId> mirror_nodes;  // The nodes of all these.
  // Of an old copy: for each volume that is mounted together with its own, and for that one, the old
  // copy from the same event. It is empty if there is no other.
  Labels group_copies;
  // Of a bound copy: the volumes that are mounted together with it and can have a mirror, itself included.
  std::vector<std::string> group;

  static constexpr auto kFields = field_list(
      field(1, "Name", &VolumeOverview::name), field(2, "NodeID", &VolumeOverview::node_id),
      field(3, "Node", &VolumeOverview::node), field(4, "State", &VolumeOverview::state),
      field(5, "Exists", &VolumeOverview::exists),
      field(7, "MaxAgeSeconds", &VolumeOverview::max_age_s),
      field(8, "FreezeTimeoutSeconds", &VolumeOverview::freeze_timeout_s),
      field(9, "Mirrors", &VolumeOverview::mirrors),
      field(10, "MovingTo", &VolumeOverview::moving_to),
      field(11, "MovePhase", &VolumeOverview::move_phase),
      field(12, "MoveError", &VolumeOverview::move_error),
      field(13, "Mirror", &VolumeOverview::mirror),
      field(14, "MirrorComplete", &VolumeOverview::is_mirror_complete),
      field(15, "MirrorError", &VolumeOverview::mirror_error),
      field(16, "MirrorAgeSeconds", &VolumeOverview::mirror_age_s),
      field(18, "Absent", &VolumeOverview::is_absent),
      field(19, "RequestedComparisons", &VolumeOverview::requested_comparisons),
      field(20, "FailoverArmed", &VolumeOverview::is_failover_armed),
      field(21, "FailoverObstacle", &VolumeOverview::failover_obstacle),
      field(22, "FailedOverFrom", &VolumeOverview::failed_over_from),
      field(23, "LostSpanSeconds", &VolumeOverview::lost_span_s),
      field(24, "Fault", &VolumeOverview::fault), field(25, "Damage", &VolumeOverview::damage),
      field(26, "Restoring", &VolumeOverview::is_being_restored),
      field(40, "SetAside", &VolumeOverview::set_aside),
      field(41, "OriginalName", &VolumeOverview::original_name),
      field(42, "PresentDamage", &VolumeOverview::present_damage),
      field(43, "SoundCopies", &VolumeOverview::sound_copies),
      field(44, "DamagedNode", &VolumeOverview::damaged_node),
      field(45, "HasOptions", &VolumeOverview::has_options),
      field(46, "InBackup", &VolumeOverview::is_in_backup),
      field(47, "Kinship", &VolumeOverview::kinship),
      field(48, "NotSaved", &VolumeOverview::not_saved),
      field(49, "Conflict", &VolumeOverview::conflict),
      field(50, "HasMirrors", &VolumeOverview::has_mirrors),
      field(60, "MirrorNodes", &VolumeOverview::mirror_nodes),
      field(61, "GroupCopies", &VolumeOverview::group_copies),
      field(62, "Group", &VolumeOverview::group));
};

// The response to GET /volumes/{name}/size, for a host directory or a volume.
struct DirectorySize {
  std::string not_saved;  // why no backup has it; the other members then mean nothing
  uint64_t size_bytes = 0;
  bool is_file = false;
  std::string mount_point;          // of its disk; empty if it is on that of the system
  bool is_on_backups_disk = false;  // the directory ?backups= is on the same disk
  std::vector<std::string> network_mounts = {};  // the first few inside it, which no backup has

  static constexpr auto kFields = field_list(
      field(1, "NotSaved", &DirectorySize::not_saved),
      field(2, "SizeBytes", &DirectorySize::size_bytes), field(3, "File", &DirectorySize::is_file),
      field(4, "MountPoint", &DirectorySize::mount_point),
      field(5, "OnBackupsDisk", &DirectorySize::is_on_backups_disk),
      field(6, "NetworkMounts", &DirectorySize::network_mounts));
  bool operator==(const DirectorySize&) const = default;
};

// The parameter ?place= of PUT /volumes/{name}/import, which restores such a directory.
struct DirectoryPlace {
  Labels options;  // of the volume; empty for a host directory
  bool is_file = false;
  std::string mount_point;
  std::string beside;  // the volume that gets the data if the directory has files; empty: none
  bool is_from_manager = false;  // a manager has named the device

  static constexpr auto kFields = field_list(
      field(1, "Options", &DirectoryPlace::options), field(2, "File", &DirectoryPlace::is_file),
      field(3, "MountPoint", &DirectoryPlace::mount_point),
      field(4, "Beside", &DirectoryPlace::beside),
      field(5, "FromManager", &DirectoryPlace::is_from_manager));
};

}  // namespace es::schema
