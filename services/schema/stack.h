#pragma once
// What `stack deploy`, `stack history` and `stack rollback` ask the daemon for.

#include <string>
#include <vector>

#include "core/model/stack_release.h"
#include "services/schema/schema.h"

namespace es::schema {

// GET /stacks/{name}/releases returns a list of these, the oldest first. GET
// /stacks/{name}/releases/{number} returns a list of Docker's service specifications, and POST
// /stacks/{name}/releases takes one.
struct Release {
  uint64_t number = 0;
  WallTime created_at;
  DeployOutcome outcome = DeployOutcome::kIncomplete;
  // Of the release that this rollback has returned to; 0 for a deploy.
  uint64_t restored_number = 0;
  Labels images;                      // by the name of the service
  std::vector<std::string> missing;   // what a rollback needs, and the cluster no longer has
  std::vector<std::string> stateful;  // the services that have data, or may have

  static constexpr auto fields() {
    using R = Release;
    return field_list(field(1, "Number", &R::number), field(2, "CreatedAt", &R::created_at),
                      field(3, "Outcome", &R::outcome),
                      field(4, "RestoredNumber", &R::restored_number),
                      field(5, "Images", &R::images), field(6, "Missing", &R::missing),
                      field(7, "Stateful", &R::stateful));
  }
};

// The response to PUT /volumes/{name}/merge-preview, whose body lists the files of a project's
// directory. The counts include links, but no directories.
struct MergePreview {
  int64_t changed_files = 0;  // that would be added or replaced
  int64_t changed_bytes = 0;
  int64_t replaced_files = 0;
  int64_t obsolete_files = 0;  // that only an earlier deploy had, and that no container has changed
  // Files that stay as a container has left them, although they were edited.
  int64_t conflict_count = 0;
  std::vector<std::string> conflicts;  // the paths of the first 100
  bool is_written = false;  // a container has written to the volume; only looked at with ?written=1
  std::string replaced_directory;  // where the node keeps the files that it has replaced

  static constexpr auto fields() {
    using M = MergePreview;
    return field_list(
        field(1, "ChangedFiles", &M::changed_files), field(2, "ChangedBytes", &M::changed_bytes),
        field(3, "ReplacedFiles", &M::replaced_files),
        field(4, "ObsoleteFiles", &M::obsolete_files),
        field(5, "ConflictCount", &M::conflict_count), field(6, "Conflicts", &M::conflicts),
        field(7, "Written", &M::is_written), field(8, "ReplacedDirectory", &M::replaced_directory));
  }
};

// GET /loaded-images/{name}: the loaded image that a deploy would use.
struct LoadedImage {
  std::string digest;
  std::string node;    // the host name of the node on which it was loaded last; empty if unknown
  int64_t age_s = -1;  // since it got this name; -1 if unknown

  static constexpr auto fields() {
    using L = LoadedImage;
    return field_list(field(1, "Digest", &L::digest), field(2, "Node", &L::node),
                      field(3, "AgeSeconds", &L::age_s));
  }
};

}  // namespace es::schema
