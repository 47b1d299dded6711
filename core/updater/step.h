#pragma once
// Step: one thing that the updater asks its host to do. Outcome: what has happened.

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "core/base/result.h"
#include "core/model/channel.h"
#include "core/model/upgrade.h"

namespace es::updater {

// Reads the header of a source, and takes a newer key list from it, whatever else is wrong with the file.
struct Ask {
  std::string source;
};

// The run goes on only if no other one on this board has the lock, and only after each other channel has
// come this far. The sticks are among the sources from now on.
struct Lock {};

struct Pause {
  Duration duration;
};

struct ChangeChannel {
  UpdateChannel command;
};

// The work on one bundle, in its order.
enum class Stage : uint8_t {
  kPrepare,        // Finds what would make a claim useless: a full disk, or a damaged file.
  kOpen,           // Fetches the stacks and the settings.
  kCheckBase,      // Checks that the node has the base of a delta bundle.
  kRemoveNodes,    // Removes those that are down, and returns the others.
  kCheckNodesFit,  // Refuses what `edgeswarm upgrade` refuses.
  kCompareNodes,   // Returns the versions of the cluster.
  kFetchUpgrade,
  kUploadUpgrade,  // Gives the manager the programs and the systems.
  kAwaitRollOut,
  kLockNode,     // Waits for any other installation on this node.
  kCompareHere,  // Returns the versions of this node.
  kInstallProgram,
  kRepairProgram,  // Installs the program in the place of a daemon that is dead.
  kRestart,        // Repeats the command with the new program, and so does not return.
  kCheckImages,    // Checks that they have one for this node.
  kSetAlerts,
  kSetBackupSchedule,
  kRepairVolumes,  // Runs the repairs that the cluster has not tried.
  kReadStacks,     // Returns whether any is to be deployed.
  kFetchImages,
  kLoadImages,  // Loads none if the cluster would refuse the stacks that were read.
  kDeploy,
  kAwaitStacks,
  kInstallSystem,
  kRecordOnNode,
};

struct Install {
  std::string source;
  Stage stage = Stage::kPrepare;
  bool keeps_existing = false;  // Alerts and a schedule that the cluster has stay as they are.
};

// Removes the download of the channel.
struct Discard {};

struct Done {
  Status status;
};

using Step = std::variant<Ask, Lock, Pause, ChangeChannel, Install, Discard, Done>;

struct Decision {
  Step step;
  // The host prints these before the step. Each is empty, or has whole lines.
  std::string output = {};
  std::string warnings = {};
};

enum class Fault : uint8_t {
  kNone,
  kOutage,       // A server, the daemon or the leader does not answer. The next run tries again.
  kNoRoom,       // The disk is full, or has failed.
  kOthersTurn,   // The leader has given the bundle to another manager.
  kRefused,      // The same step will fail again, unless the site or the bundle changes.
  kInterrupted,  // by Ctrl-C
};

enum class Age : uint8_t { kOlder, kSame, kNewer };

// How the program and the system of a bundle compare with those that run.
struct Versions {
  struct Node {
    bool is_manager = false;
    bool is_busy = false;  // It receives or tries an upgrade.
    // Whether the bundle has something newer for it, or why the bundle does not suit it.
    Result<bool> lacks_upgrade = false;
  };

  Age program = Age::kSame;  // of the bundle, against this node's; kSame if it has none
  // For kCompareHere.
  std::string program_digest = {};
  bool is_program_rejected = false;  // It has failed its trial on this node, or was rolled back.
  Result<bool> needs_system = false;
  // For kCompareNodes.
  UpgradeState roll_out = UpgradeState::kCompleted;
  std::string roll_out_name = {};
  std::vector<Node> nodes = {};  // only those that are not down
};

struct Outcome {
  Fault fault = Fault::kNone;
  Error error = {};
  // Each of these is the result of some stages.
  Versions versions = {};
  std::vector<NodeId> kept_nodes = {};
  bool has_stacks = true;

  // Returns the outcome that an error of the daemon, a server or the disk stands for.
  static Outcome of(const Status& status);
  bool ok() const { return fault == Fault::kNone; }
  Status status() const { return ok() ? Status() : Status(error); }
};

}  // namespace es::updater
