#pragma once
// Command: a request by a user to change the cluster. Any manager can receive it and sends it to
// the leader, which executes it on a draft.

#include <string>
#include <variant>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/prng.h"
#include "core/base/result.h"
#include "core/model/cluster.h"
#include "core/model/network.h"
#include "core/model/node.h"
#include "core/model/service.h"
#include "core/orchestrator/commands/backup_commands.h"
#include "core/state/draft.h"
#include "core/state/liveness.h"

namespace es::orchestrator {

struct CreateService {
  ServiceSpec spec;
  bool awaits_pin = false;  // The client has asked for the image's digest, and got none.

  static constexpr auto kFields =
      field_list(field(1, "Spec", &CreateService::spec),
                 field(2, "AwaitsPin", &CreateService::awaits_pin, since(13)));
  bool operator==(const CreateService&) const = default;
};

struct UpdateService {
  ServiceId id;
  Version version;  // that the update is based on
  ServiceSpec spec;
  bool rollback = false;    // go back to the previous spec; `spec` is ignored
  bool awaits_pin = false;  // This is as in CreateService.

  static constexpr auto kFields = field_list(
      field(1, "ID", &UpdateService::id), field(2, "Version", &UpdateService::version),
      field(3, "Spec", &UpdateService::spec), field(4, "Rollback", &UpdateService::rollback),
      field(5, "AwaitsPin", &UpdateService::awaits_pin, since(13)));
  bool operator==(const UpdateService&) const = default;
};

struct RemoveService {
  ServiceId id;

  static constexpr auto kFields = field_list(field(1, "ID", &RemoveService::id));
  bool operator==(const RemoveService&) const = default;
};

struct UpdateNode {
  NodeId id;
  Version version;
  NodeSpec spec;

  static constexpr auto kFields =
      field_list(field(1, "ID", &UpdateNode::id), field(2, "Version", &UpdateNode::version),
                 field(3, "Spec", &UpdateNode::spec));
  bool operator==(const UpdateNode&) const = default;
};

struct RemoveNode {
  NodeId id;
  bool force = false;  // even if it is ready

  static constexpr auto kFields =
      field_list(field(1, "ID", &RemoveNode::id), field(2, "Force", &RemoveNode::force));
  bool operator==(const RemoveNode&) const = default;
};

struct UpdateCluster {
  Version version;
  ClusterSpec spec;
  JoinSecrets fresh_secrets;          // 16 random bytes replace the old secret; empty: keep it
  std::string fresh_unlock_key = {};  // empty: keep it; needed to turn autolock on
  RootCa fresh_ca = {};               // needed to change spec.force_rotate

  static constexpr auto kFields = field_list(
      field(1, "Version", &UpdateCluster::version), field(2, "Spec", &UpdateCluster::spec),
      field(3, "FreshSecrets", &UpdateCluster::fresh_secrets),
      field(4, "FreshUnlockKey", &UpdateCluster::fresh_unlock_key),
      field(5, "FreshCA", &UpdateCluster::fresh_ca));
  bool operator==(const UpdateCluster&) const = default;
};

struct CreateNetwork {
  NetworkSpec spec;

  static constexpr auto kFields = field_list(field(1, "Spec", &CreateNetwork::spec));
  bool operator==(const CreateNetwork&) const = default;
};

struct RemoveNetwork {
  NetworkId id;

  static constexpr auto kFields = field_list(field(1, "ID", &RemoveNetwork::id));
  bool operator==(const RemoveNetwork&) const = default;
};

struct CreateFile {
  FileSpec spec;

  static constexpr auto kFields = field_list(field(1, "Spec", &CreateFile::spec));
  bool operator==(const CreateFile&) const = default;
};

struct LabelFile {
  FileId id;
  Version version;
  Labels labels;

  static constexpr auto kFields =
      field_list(field(1, "ID", &LabelFile::id), field(2, "Version", &LabelFile::version),
                 field(3, "Labels", &LabelFile::labels));
  bool operator==(const LabelFile&) const = default;
};

// Gives a secret or config another name and other labels. Its users keep it by its ID.
struct RenameFile {
  FileId id;
  Version version;
  std::string name;
  Labels labels;

  static constexpr auto kFields =
      field_list(field(1, "ID", &RenameFile::id), field(2, "Version", &RenameFile::version),
                 field(3, "Name", &RenameFile::name), field(4, "Labels", &RenameFile::labels));
  bool operator==(const RenameFile&) const = default;
};

struct RemoveFile {
  FileId id;

  static constexpr auto kFields = field_list(field(1, "ID", &RemoveFile::id));
  bool operator==(const RemoveFile&) const = default;
};

// Ends the binding of a volume, and makes its node set the copy aside. The result's `id` is empty;
// its warnings say which copies were abandoned, and what follows from that.
struct AbandonVolume {
  std::string name;
  // The host name, name or ID of the node whose copy is abandoned. Empty: the only bound copy, or of
  // several, those on nodes that are down, drained or removed.
  std::string node;

  static constexpr auto kFields =
      field_list(field(1, "Name", &AbandonVolume::name), field(2, "Node", &AbandonVolume::node));
  bool operator==(const AbandonVolume&) const = default;
};

// Starts to move a volume, and those that are mounted together with it. If `to` has the volume, ends
// a move that is under way. Nodes are named as in AbandonVolume.
struct MoveVolume {
  std::string name;
  std::string to;
  std::string from = {};  // needed if there are several copies

  static constexpr auto kFields =
      field_list(field(1, "Name", &MoveVolume::name), field(2, "To", &MoveVolume::to),
                 field(3, "From", &MoveVolume::from));
  bool operator==(const MoveVolume&) const = default;
};

// Abandons a volume whose node is lost, and binds it to the node of its newest mirror.
struct PromoteVolume {
  std::string name;
  std::string node = {};  // the lost one; needed if there are several copies

  static constexpr auto kFields =
      field_list(field(1, "Name", &PromoteVolume::name), field(2, "Node", &PromoteVolume::node));
  bool operator==(const PromoteVolume&) const = default;
};

// Changes the MirrorSettings of all copies of a volume, or asks their nodes for some work.
struct UpdateVolume {
  std::string name;
  Labels labels;  // those of MirrorSettings; one that is missing stays as it is
  bool requests_pass = false;
  bool requests_comparison = false;
  bool accepts_loss = false;  // see MirrorSettings::accepted_losses
  // VolumeCopy::replacement for this volume and others, by their names. All begin, or none does.
  // Errors: kNotFound until their nodes have reported them.
  Labels replacements = {};
  bool discards = false;  // the volume was set aside, and is deleted

  static constexpr auto kFields =
      field_list(field(1, "Name", &UpdateVolume::name), field(2, "Labels", &UpdateVolume::labels),
                 field(3, "Pass", &UpdateVolume::requests_pass),
                 field(4, "Comparison", &UpdateVolume::requests_comparison),
                 field(5, "AcceptsLoss", &UpdateVolume::accepts_loss),
                 field(20, "Replacements", &UpdateVolume::replacements),
                 field(7, "Discards", &UpdateVolume::discards));
  bool operator==(const UpdateVolume&) const = default;
};

// Sets Service::is_rebalancing. Errors: kPrecondition if the tasks of the service cannot move.
struct RebalanceService {
  ServiceId id;  // empty: all services whose tasks can move

  static constexpr auto kFields = field_list(field(1, "ID", &RebalanceService::id));
  bool operator==(const RebalanceService&) const = default;
};

// Starts the next iteration of a job. Errors: kPrecondition if the service is not a job, or if it is
// still running.
struct RunJob {
  ServiceId id;

  static constexpr auto kFields = field_list(field(1, "ID", &RunJob::id));
  bool operator==(const RunJob&) const = default;
};

// The volume on node `to`, which has the backup's data, takes the place of that on
// `from`. Errors: kNotFound until `to` has reported it; kConflict if the data is no longer needed.
struct RestoreVolume {
  std::string name;
  NodeId from;
  NodeId to;
  bool is_requested = false;  // `volume restore` has asked for it, because `from` is lost

  static constexpr auto kFields =
      field_list(field(1, "Name", &RestoreVolume::name), field(2, "From", &RestoreVolume::from),
                 field(3, "To", &RestoreVolume::to),
                 field(4, "Requested", &RestoreVolume::is_requested, since(13)));
  bool operator==(const RestoreVolume&) const = default;
};

// After a restore: the board that has joined under the name of a lost node gets that name and its
// labels. The result's ID is that of its node. Errors: kNotFound if there is no such board.
struct ReplaceLostNode {
  static constexpr uint32_t kSince = 12;

  NodeId lost;
  std::string name;  // these two are those of the backup
  Labels labels;

  static constexpr auto kFields =
      field_list(field(1, "Lost", &ReplaceLostNode::lost), field(2, "Name", &ReplaceLostNode::name),
                 field(3, "Labels", &ReplaceLostNode::labels));
  bool operator==(const ReplaceLostNode&) const = default;
};

// Clears Cluster::is_restoring.
struct FinishRestore {
  static constexpr auto kFields = field_list();
  bool operator==(const FinishRestore&) const = default;
};

// Begins to roll out the programs of a bundle, or to undo the last roll-out
// (core/orchestrator/upgrade.h).
struct StartUpgrade {
  std::string bundle;        // its digest
  std::string name;          // for messages
  bool is_rollback = false;  // the other members are then ignored

  static constexpr auto kFields =
      field_list(field(1, "Bundle", &StartUpgrade::bundle), field(2, "Name", &StartUpgrade::name),
                 field(3, "Rollback", &StartUpgrade::is_rollback));
  bool operator==(const StartUpgrade&) const = default;
};

// Begins to reboot the nodes, one at a time and in this order (core/orchestrator/reboot.h).
struct RebootNodes {
  std::vector<NodeId> nodes;

  static constexpr auto kFields = field_list(field(1, "Nodes", &RebootNodes::nodes));
  bool operator==(const RebootNodes&) const = default;
};

// Begins a release of each of the stacks, or of none. Of a StackRelease, the client sets the stack,
// the services, their plans and the origin. The result's `id` is the request ID to watch: that of
// the last release if nothing changes.
struct SubmitRelease {
  std::vector<StackRelease> releases;
  bool prunes = false;    // remove the services that a release does not name
  Labels locations = {};  // the prefix for messages about a service, by its name
  std::vector<std::string> spared =
      {};  // the services of profiles that are not active; none is pruned
  Labels pulled_over =
      {};  // The digests of loaded images, by name; see StoredImage::is_pulled_over.

  static constexpr auto kFields = field_list(
      field(1, "Releases", &SubmitRelease::releases), field(2, "Prunes", &SubmitRelease::prunes),
      field(3, "Locations", &SubmitRelease::locations),
      field(4, "Spared", &SubmitRelease::spared, since(13)),
      field(5, "PulledOver", &SubmitRelease::pulled_over, since(14)));
  bool operator==(const SubmitRelease&) const = default;
};

// Begins a release with the services of an earlier one. The result is that of SubmitRelease.
struct RollBackStack {
  std::string stack;
  uint64_t number = 0;  // 0: see rollback_target()
  ReleaseOrigin origin = {};

  static constexpr auto kFields = field_list(field(1, "Stack", &RollBackStack::stack),
                                             field(2, "Number", &RollBackStack::number),
                                             field(3, "Origin", &RollBackStack::origin));
  bool operator==(const RollBackStack&) const = default;
};

// Stops all services of a stack, or starts them again. A release that is under way pauses meanwhile.
struct StopStack {
  std::string stack;
  bool starts = false;

  static constexpr auto kFields =
      field_list(field(1, "Stack", &StopStack::stack), field(2, "Starts", &StopStack::starts));
  bool operator==(const StopStack&) const = default;
};

// Creates the service `name` for `stack run`, as a copy of the service `id`. If `id` is such a copy
// itself, renews it for kOneOffTtl.
struct RunOneOff {
  ServiceId id;
  std::string name = {};
  std::vector<std::string> args = {};  // in place of those of the service; empty: these stay

  static constexpr auto kFields =
      field_list(field(1, "ID", &RunOneOff::id), field(2, "Name", &RunOneOff::name),
                 field(3, "Args", &RunOneOff::args));
  bool operator==(const RunOneOff&) const = default;
};

// Changes the cluster's AlertSettings. The API checks the URL, the headers and the template.
struct UpdateAlerts {
  std::optional<AlertReceiver> added = {};
  std::string removed = {};              // the name of a receiver
  std::optional<Duration> silence = {};  // from now; 0 ends it
  // Unless it is empty, `of_series` replaces the receivers that this series of bundles has brought.
  std::string series = {};
  std::vector<AlertReceiver> of_series = {};

  static constexpr auto kFields = field_list(
      field(1, "Added", &UpdateAlerts::added), field(2, "Removed", &UpdateAlerts::removed),
      field(3, "Silence", &UpdateAlerts::silence), field(4, "Series", &UpdateAlerts::series),
      field(5, "OfSeries", &UpdateAlerts::of_series));
  bool operator==(const UpdateAlerts&) const = default;
};

// Changes the cluster's SiteIdentity. An empty member changes nothing.
struct UpdateSite {
  std::string name = {};
  std::optional<SiteKey> fresh_key = {};  // becomes the current key
  // A bundle for this public key was opened, so earlier keys are erased.
  std::string used_key = {};

  static constexpr auto kFields =
      field_list(field(1, "Name", &UpdateSite::name), field(2, "FreshKey", &UpdateSite::fresh_key),
                 field(3, "UsedKey", &UpdateSite::used_key));
  bool operator==(const UpdateSite&) const = default;
};

// Makes a list that a manager has verified that of the cluster, unless it is not newer.
struct AdoptKeyList {
  SignedKeyList list;

  static constexpr auto kFields = field_list(field(1, "List", &AdoptKeyList::list));
  bool operator==(const AdoptKeyList&) const = default;
};

// Gives a service that awaits a pin the build that it runs. Errors: kNotFound, kInvalid; kPrecondition
// if it no longer awaits one for `image`.
struct PinImage {
  static constexpr uint32_t kSince = 13;

  ServiceId id;
  std::string image;
  std::string digest;
  std::vector<TaskId> others;  // These run another build, and are replaced as in an update.

  static constexpr auto kFields =
      field_list(field(1, "ID", &PinImage::id), field(2, "Image", &PinImage::image),
                 field(3, "Digest", &PinImage::digest), field(4, "Others", &PinImage::others));
  bool operator==(const PinImage&) const = default;
};

// Replaces Cluster::peaks. Errors: kPrecondition within kPeakWriteInterval of the last time.
struct RecordPeaks {
  static constexpr uint32_t kSince = 14;

  std::vector<ServicePeak> peaks;

  static constexpr auto kFields = field_list(field(1, "Peaks", &RecordPeaks::peaks));
  bool operator==(const RecordPeaks&) const = default;
};

// Commands of later feature levels. The order is that of the wire format, so new ones go last.
#ifdef ES_SAMPLE_OBJECTS
using LaterCommands =
    state::Kinds<CreateNetwork, RemoveNetwork, CreateFile, LabelFile, RemoveFile, AbandonVolume,
                 RebalanceService, RenameFile, RunJob, MoveVolume, PromoteVolume, UpdateVolume,
                 RestoreVolume, FinishRestore, StartUpgrade, SubmitRelease, UpdateAlerts,
                 SetBackupSchedule, RequestBackup, RecordBackup, RollBackStack, StopStack,
                 RunOneOff, RebootNodes, AdoptKeyList, UpdateSite, UpdateChannel, ReplaceLostNode,
                 PinImage, RecordPeaks, CreateSample>;
#else
using LaterCommands =
    state::Kinds<CreateNetwork, RemoveNetwork, CreateFile, LabelFile, RemoveFile, AbandonVolume,
                 RebalanceService, RenameFile, RunJob, MoveVolume, PromoteVolume, UpdateVolume,
                 RestoreVolume, FinishRestore, StartUpgrade, SubmitRelease, UpdateAlerts,
                 SetBackupSchedule, RequestBackup, RecordBackup, RollBackStack, StopStack,
                 RunOneOff, RebootNodes, AdoptKeyList, UpdateSite, UpdateChannel, ReplaceLostNode,
                 PinImage, RecordPeaks>;
#endif

using Command =
    state::MadeOf<std::variant, state::Itself, LaterCommands, CreateService, UpdateService,
                  RemoveService, UpdateNode, RemoveNode, UpdateCluster>::type;

struct CommandResult {
  std::string id;  // of the object that was created, changed or removed
  std::vector<std::string> warnings;

  static constexpr auto kFields = field_list(field(1, "ID", &CommandResult::id),
                                             field(2, "Warnings", &CommandResult::warnings));
  bool operator==(const CommandResult&) const = default;
};

struct CommandContext {
  const state::Liveness& liveness;
  WallTime wall;
  Prng& prng;  // draws ids
  // Approximate size of the tables as a snapshot; execute() adds the growth by the command
  size_t& state_bytes;
};

// Validates the command and writes its changes to the draft; writes nothing if it fails. Errors use
// Swarm's messages where users know them:
//   kInvalid        the specification is wrong
//   kNotFound       no such object
//   kConflict       the name is taken
//   kOutOfSequence  the version is not the current one, or another command of the same draft
//                   changed the object
//   kPrecondition   the cluster's state does not allow it (the last manager, a node that is not
//                   down, no previous spec)
//   kUnsupported    a change that Swarm refuses, too, such as another mode or name
//   kLimit          a limit on count or size would be exceeded (state/bounds.h)
Result<CommandResult> execute(const Command& command, state::Draft& draft,
                              const CommandContext& context);

// Finds errors that do not depend on the cluster's state. Used for dry runs of the API. Errors:
// kInvalid, kUnsupported.
Status validate(const ServiceSpec& spec);
Status validate(const NetworkSpec& spec);
Status validate(const FileSpec& spec);

}  // namespace es::orchestrator
