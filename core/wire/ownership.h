#pragma once
// Messages with which a node asks whether it still owns its mirrored volumes: after a boot, and for
// each lease (core/node/fencing/volume_fencing.h).

#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/model/address.h"
#include "core/model/volume_mirror.h"

namespace es::wire {

// One mirror of a volume, as its owner knew it last.
struct KnownMirror {
  VolumeMirrorId id;
  std::string volume;
  WallTime created_at;  // of the volume
  NodeId node;
  SocketAddress address;     // of that node; may be empty
  bool is_replaced = false;  // the owner has been told that another node has the volume now

  static constexpr auto kFields = field_list(
      field(1, "ID", &KnownMirror::id), field(2, "Volume", &KnownMirror::volume),
      field(3, "CreatedAt", &KnownMirror::created_at), field(4, "Node", &KnownMirror::node),
      field(5, "Address", &KnownMirror::address), field(6, "Replaced", &KnownMirror::is_replaced));
  bool operator==(const KnownMirror&) const = default;
};

struct LeaseRequest {
  VolumeMirrorId mirror;
  uint64_t incarnation = 0;     // the grant repeats this
  int64_t requested_at_ns = 0;  // and this, the owner's monotonic time
  Duration max_age;             // that the mirror should have
  bool is_leaving = false;      // the owner shuts down in order
  bool is_age_excused = false;  // the passes fail with Reason::kMirrorIsSound

  static constexpr auto kFields = field_list(
      field(1, "Mirror", &LeaseRequest::mirror),
      field(2, "Incarnation", &LeaseRequest::incarnation),
      field(3, "RequestedAt", &LeaseRequest::requested_at_ns),
      field(4, "MaxAge", &LeaseRequest::max_age), field(5, "Leaving", &LeaseRequest::is_leaving),
      field(6, "AgeExcused", &LeaseRequest::is_age_excused));
  bool operator==(const LeaseRequest&) const = default;
};

struct LeaseGrant {
  VolumeMirrorId mirror;
  uint64_t incarnation = 0;
  int64_t requested_at_ns = 0;
  bool is_fresh = false;  // the mirror is fit for a failover

  static constexpr auto kFields = field_list(field(1, "Mirror", &LeaseGrant::mirror),
                                             field(2, "Incarnation", &LeaseGrant::incarnation),
                                             field(3, "RequestedAt", &LeaseGrant::requested_at_ns),
                                             field(4, "Fresh", &LeaseGrant::is_fresh));
  bool operator==(const LeaseGrant&) const = default;
};

// To the managers, and to the nodes of the mirrors. The owner also keeps this on its disk.
struct OwnershipQuery {
  std::vector<KnownMirror> mirrors;
  std::vector<LeaseRequest> leases = {};
  // The owner's disk has failed, so it renews no lease for these.
  std::vector<VolumeMirrorId> lost = {};

  static constexpr auto kFields = field_list(field(1, "Mirrors", &OwnershipQuery::mirrors),
                                             field(2, "Leases", &OwnershipQuery::leases),
                                             field(3, "Lost", &OwnershipQuery::lost));
  bool operator==(const OwnershipQuery&) const = default;
};

// It leaves out what the sender cannot tell.
struct OwnershipReply {
  std::vector<VolumeMirrorId> confirmed;  // the sender has these, and they are still mirrors
  std::vector<VolumeMirrorId> replaced;   // their volume was promoted elsewhere, or abandoned
  std::vector<LeaseGrant> grants = {};
  // One for each that the sender should have, for its stamp.
  std::vector<MirrorSummary> mirrors = {};

  static constexpr auto kFields = field_list(field(1, "Confirmed", &OwnershipReply::confirmed),
                                             field(2, "Replaced", &OwnershipReply::replaced),
                                             field(3, "Grants", &OwnershipReply::grants),
                                             field(4, "Mirrors", &OwnershipReply::mirrors));
  bool operator==(const OwnershipReply&) const = default;
};

}  // namespace es::wire
