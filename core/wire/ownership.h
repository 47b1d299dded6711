#pragma once
// Messages with which a node that has booted asks whether it still owns its mirrored volumes
// (core/node/fencing/ownership_check.h).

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

  static constexpr auto fields() {
    using M = KnownMirror;
    return field_list(field(1, "ID", &M::id), field(2, "Volume", &M::volume),
                      field(3, "CreatedAt", &M::created_at), field(4, "Node", &M::node),
                      field(5, "Address", &M::address), field(6, "Replaced", &M::is_replaced));
  }
  bool operator==(const KnownMirror&) const = default;
};

// To the managers, and to the nodes of the mirrors. The owner also keeps this on its disk.
struct OwnershipQuery {
  std::vector<KnownMirror> mirrors;

  static constexpr auto fields() {
    return field_list(field(1, "Mirrors", &OwnershipQuery::mirrors));
  }
  bool operator==(const OwnershipQuery&) const = default;
};

// It leaves out what the sender cannot tell.
struct OwnershipReply {
  std::vector<VolumeMirrorId> confirmed;  // the sender has these, and they are still mirrors
  std::vector<VolumeMirrorId> replaced;   // their volume was promoted elsewhere, or released

  static constexpr auto fields() {
    return field_list(field(1, "Confirmed", &OwnershipReply::confirmed),
                      field(2, "Replaced", &OwnershipReply::replaced));
  }
  bool operator==(const OwnershipReply&) const = default;
};

}  // namespace es::wire
