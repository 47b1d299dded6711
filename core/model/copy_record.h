#pragma once
// CopyRecord: what a copy of a volume knows about itself (docs/internals/design/volumes.md#copies).
// It lies on the copy's board, and travels with moves, mirrors and backups, so it outlasts the
// cluster's tables.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/lineage.h"
#include "core/model/mirror_settings.h"

namespace es {

// A record names at most this many slots. After a restore, further slots find their copy only if their
// tasks still run.
constexpr size_t kMaxCopyUsers = 32;

// A slot whose tasks use a copy. It has the service's name, so that it outlasts `stack rm`.
struct VolumeClaim {
  std::string service;
  uint64_t slot = 0;

  static constexpr auto kFields =
      field_list(field(1, "Service", &VolumeClaim::service), field(2, "Slot", &VolumeClaim::slot));
  bool operator==(const VolumeClaim&) const = default;
};

struct CopyUser {
  VolumeClaim claim;   // The slot is 0 for a job and for a global service.
  uint64_t image = 0;  // This is the image_hash() of the last task that has opened the copy, or 0.

  static constexpr auto kFields =
      field_list(field(1, "Claim", &CopyUser::claim), field(2, "Image", &CopyUser::image));
  bool operator==(const CopyUser&) const = default;
};

struct CopyRecord {
  Lineage lineage = {};
  std::vector<CopyUser> users = {};
  std::optional<MirrorSettings> mirror = {};  // It has only the times, and none of the counters.

  static constexpr auto kFields =
      field_list(field(1, "Lineage", &CopyRecord::lineage), field(2, "Users", &CopyRecord::users),
                 field(3, "Mirror", &CopyRecord::mirror));
  bool operator==(const CopyRecord&) const = default;
};

// Turns random bits or a hash into a number that is not 0, and that JSON keeps exactly.
constexpr uint64_t record_number(uint64_t bits) { return (bits & ((uint64_t{1} << 53) - 1)) | 1; }
uint64_t image_hash(std::string_view reference);

// Returns the record that a copy must have before `user` opens it. `entropy` names the generation, if
// one begins. A user without a service, such as a one-off task, is not recorded.
CopyRecord opened_by(CopyRecord record, const CopyUser& user, uint64_t entropy);

// Returns the record with what only the leader knows: the mirror settings, and the lineage and the
// slots of a copy that an earlier version has made.
CopyRecord completed_by(CopyRecord record, const CopyRecord& from_leader);

}  // namespace es
