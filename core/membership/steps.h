#pragma once
// The inputs and actions of a Lifecycle.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "core/base/log.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace es::membership {

// Chosen by the host; unique among the requests that have not completed, and never 0.
using RequestId = uint64_t;

// Work that the host does for the lifecycle. Each step ends with kDone or with an outcome that is
// named here.
enum class Step : uint8_t {
  kUnlock,     // decrypts the data key with the request's key; kRefused
  kOpenStore,  // opens and loads the store; kFailed
  // Opens and loads the store, and retries while the disk has I/O errors; kFailed
  kAwaitStore,
  kAdoptContainers,  // opens the runtime, and finds the containers; kNoMembership, kFailed
  kCloseDisk,        // closes the store; the runtime only serves the containers that run
  kStartMember,      // starts the node from the content of the store; kFailed

  kCreateCluster,     // checks the request's options, and creates a cluster in memory; kRefused
  kRequestAdmission,  // checks the request's options, and asks the managers; kRefused
  kSaveMembership,    // saves the identity, and then the membership; kRefused, kFailed
  kAwaitLeader,       // waits until the new leader has completed its own node object; kTimedOut
  kRollBackJoin,      // asks the managers to remove this node; kFailed, with advice for the user

  kCheckForce,       // checks that this node can force a new cluster as requested; kRefused
  kForceNewCluster,  // stops the member, and rewrites its store; kRefused, kFailed
  kUnfence,          // stops the member, and removes the fence from its store; kRefused, kFailed

  kAnnounceLeave,  // tells the node to leave; ends with the input MemberEnded
  kFlush,          // does nothing while the last messages are sent; kTimedOut
  // Stops the member, sets the leave marker, removes identity and store, then the marker; kFailed
  kErase,
  kStopContainers,  // removes the networks, and stops and removes all containers; kTimedOut
  kKillContainers,  // kills and removes the remaining containers; kTimedOut
  kAwaitUnmounts,   // waits until the images of removed containers are unmounted
};

enum class Outcome : uint8_t {
  kDone,
  kNoMembership,  // done, and the store contains no membership
  kTimedOut,
  kRefused,  // an error that has left the disk as it was
  kFailed,   // an error after which the content of the disk is unknown
};

// The first input of a process. After an error, the process must end.
struct StartRequested {
  RequestId request = 0;
  bool has_leave_marker = false;  // an earlier process has not finished Step::kErase
  bool is_locked = false;
};
struct InitRequested {
  RequestId request = 0;
  bool force_new_cluster = false;
};
struct JoinRequested {
  RequestId request = 0;
};
struct LeaveRequested {
  RequestId request = 0;
  bool force = false;
  bool is_manager = false;
};
struct UnlockRequested {
  RequestId request = 0;
};
struct UnfenceRequested {
  RequestId request = 0;
  bool is_fenced = false;
};
// The node has left its cluster, or was removed. At most once for each Step::kStartMember.
struct MemberEnded {
  std::string reason;
};
// Ignored unless `step` is the current one.
struct StepEnded {
  Step step = Step::kUnlock;
  Outcome outcome = Outcome::kDone;
  Error error = {};  // for kRefused and kFailed
};
using Input = std::variant<StartRequested, InitRequested, JoinRequested, LeaveRequested,
                           UnlockRequested, UnfenceRequested, MemberEnded, StepEnded>;

// Replaces the previous step and its timeout.
struct RunStep {
  Step step = Step::kUnlock;
  RequestId request = 0;  // whose options the step needs; 0: it needs none
  // After this time, the host ends the step with kTimedOut
  std::optional<Duration> timeout;
};
// Exactly once for each request.
struct Complete {
  RequestId request = 0;
  Status status;
};
using Action = std::variant<RunStep, Complete, LogRecord>;

}  // namespace es::membership
