#pragma once
// What `stack deploy`, `stack history` and `stack rollback` ask the daemon for.

#include <string>
#include <vector>

#include <map>
#include "core/model/stack_release.h"
#include "services/shared/json/json.h"
#include "services/shared/schema/schema.h"
#include "services/shared/specs/stack_form.h"

namespace es::schema {

// The body of POST /releases.
struct ReleaseRequest {
  std::map<std::string, Stack> stacks;  // by name
  ReleaseOrigin origin;
  bool prunes = false;  // removes the services that a stack no longer has
  ResolveImage resolve = ResolveImage::kChanged;
  Labels pins;    // the digests of the images that the client has just loaded, by name
  Labels logins;  // as in the header X-Registry-Auth, by image
  bool is_dry_run = false;
  bool is_partial = false;  // stores the contents that the request has, although others are missing
  // The services of the profiles that are not active. None of them is pruned.
  std::vector<std::string> spared;
  // The only service is created without a release, for `stack run` to copy. So the history and the trial stay.
  bool is_template = false;

  static constexpr auto kFields = field_list(
      field(1, "Stacks", &ReleaseRequest::stacks), field(2, "Origin", &ReleaseRequest::origin),
      field(3, "Prune", &ReleaseRequest::prunes), field(4, "Resolve", &ReleaseRequest::resolve),
      field(5, "Pins", &ReleaseRequest::pins), field(6, "Logins", &ReleaseRequest::logins),
      field(7, "DryRun", &ReleaseRequest::is_dry_run),
      field(8, "Partial", &ReleaseRequest::is_partial), field(9, "Spared", &ReleaseRequest::spared),
      field(10, "Template", &ReleaseRequest::is_template));
};

// The response to POST /releases and POST /stacks/{name}/rollback.
struct ReleaseResponse {
  std::string request_id;               // for GET /release-progress
  std::vector<std::string> lines = {};  // what changes
  std::vector<std::string> warnings = {};
  // "config NAME" for each content that the cluster lacks. If there is one, no release has begun.
  std::vector<std::string> missing = {};

  static constexpr auto kFields = field_list(field(1, "RequestID", &ReleaseResponse::request_id),
                                             field(2, "Lines", &ReleaseResponse::lines),
                                             field(3, "Warnings", &ReleaseResponse::warnings),
                                             field(4, "Missing", &ReleaseResponse::missing));
};

struct ServiceLine {
  ServiceState state = ServiceState::kStarting;
  std::string text;                     // "1/2 running; preparing"
  std::vector<std::string> notes = {};  // sentences that the client prints once, at the end
  std::string warning = {};             // the same, for standard error

  static constexpr auto kFields = field_list(
      field(1, "State", &ServiceLine::state), field(2, "Text", &ServiceLine::text),
      field(3, "Notes", &ServiceLine::notes), field(4, "Warning", &ServiceLine::warning));
  bool operator==(const ServiceLine&) const = default;
};

// GET /release-progress?request=ID sends one of these in a line for each change, and an empty object
// each second. With ?stack=NAME and no request, it shows the services of that stack as they are.
struct ReleaseProgress {
  std::string title;  // "release 3 of stack shop"
  ReleasePhase phase = ReleasePhase::kSucceeded;
  std::string cause;  // why it has failed, was replaced, or waits
  TaskId failed_task;
  std::string aftermath;                        // what has gone back after a failure
  std::map<std::string, ServiceLine> services;  // by name; only those that have changed
  TrialState trial = TrialState::kNone;
  bool is_first = false;  // the stack has no release to go back to

  static constexpr auto kFields = field_list(
      field(1, "Title", &ReleaseProgress::title), field(2, "Phase", &ReleaseProgress::phase),
      field(3, "Cause", &ReleaseProgress::cause),
      field(4, "FailedTask", &ReleaseProgress::failed_task),
      field(5, "Aftermath", &ReleaseProgress::aftermath),
      field(6, "Services", &ReleaseProgress::services), field(7, "Trial", &ReleaseProgress::trial),
      field(8, "First", &ReleaseProgress::is_first));
  bool operator==(const ReleaseProgress&) const = default;
};

// GET /stacks/{name}/releases returns a list of these, the oldest first.
struct Release {
  uint64_t number = 0;
  WallTime created_at;
  ReleasePhase phase = ReleasePhase::kReplaced;
  bool was_rolled_back = false;  // after it had succeeded
  // Of the release that this rollback has returned to; 0 for a deploy.
  uint64_t restored_number = 0;
  ReleaseOrigin origin;
  std::string cause;                 // why it has failed, or was replaced
  std::vector<std::string> missing;  // what a rollback needs, and the cluster no longer has
  Labels images = {};                // by the name of the service
  TrialState trial = TrialState::kNone;
  // If the cluster has returned to the failed release `restored_number`: how the old version crashed.
  std::optional<std::string> forward_cause = {};

  static constexpr auto kFields = field_list(
      field(1, "Number", &Release::number), field(2, "CreatedAt", &Release::created_at),
      field(3, "Outcome", &Release::phase), field(4, "RestoredNumber", &Release::restored_number),
      field(5, "Images", &Release::images), field(6, "Missing", &Release::missing),
      field(7, "RolledBack", &Release::was_rolled_back), field(8, "Origin", &Release::origin),
      field(9, "Cause", &Release::cause), field(10, "Trial", &Release::trial),
      field(11, "ForwardCause", &Release::forward_cause));
};

// The response to PUT /volumes/{name}/merge-preview, whose body lists the files of a project's
// directory. The counts include links, but no directories.
struct MergePreview {
  int64_t changed_files = 0;  // that would be added or replaced
  // Data files that stay, although only an earlier deploy had them and no container has changed them.
  int64_t obsolete_files = 0;
  int64_t dropped_files = 0;   // other files of that kind, which go unless the deploy keeps them
  int64_t left_out_count = 0;  // files of the project that the merge did not write
  int64_t conflict_count = 0;  // those of them that are no data, and need a choice of the user
  std::vector<std::string> left_out;  // their paths, conflicts first
  // For an empty list, or with dropped files: the volume has only what deploys have brought.
  bool is_unwritten = false;
  // The paths of the dropped and of the obsolete files. Each list of paths ends after 512 KiB.
  std::vector<std::string> dropped;
  std::vector<std::string> obsolete;
  bool is_plain = false;  // no deploy has merged into the volume

  static constexpr auto kFields = field_list(
      field(1, "ChangedFiles", &MergePreview::changed_files),
      field(4, "ObsoleteFiles", &MergePreview::obsolete_files),
      field(5, "LeftOutCount", &MergePreview::left_out_count),
      field(6, "LeftOut", &MergePreview::left_out),
      field(9, "DroppedFiles", &MergePreview::dropped_files),
      field(10, "Conflicts", &MergePreview::conflict_count),
      field(11, "Unwritten", &MergePreview::is_unwritten),
      field(12, "Dropped", &MergePreview::dropped), field(13, "Obsolete", &MergePreview::obsolete),
      field(14, "Plain", &MergePreview::is_plain));
};

// GET /loaded-images?names=A,B returns a list of these: first the image that a deploy would use for
// each name that has one, and with ?all=1 then the images that were loaded on this node.
struct LoadedImage {
  std::string name;  // empty in the second part
  std::string digest;
  std::string content_digest;  // of its configuration and layers; empty if this node lacks them

  static constexpr auto kFields =
      field_list(field(1, "Name", &LoadedImage::name), field(2, "Digest", &LoadedImage::digest),
                 field(3, "ContentDigest", &LoadedImage::content_digest));
};

}  // namespace es::schema
