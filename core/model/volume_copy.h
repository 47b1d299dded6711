#pragma once
// VolumeCopy: the cluster's record that a node holds a named local volume. Nodes report their
// volumes, and the leader binds a copy when it places a task that mounts it
// (docs/decisions/0026).

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"
#include "core/base/id.h"
#include "core/base/time.h"
#include "core/model/feature_level.h"
#include "core/model/meta.h"

namespace es {

using VolumeCopyId = Id<struct VolumeCopyTag>;

using VolumeMoveId = Id<struct VolumeMoveTag>;

// What a node reports about one of its named volumes.
struct VolumeSummary {
  std::string name;
  WallTime created_at = {};  // identifies the copy after its board has joined again
  bool is_bindable = true;   // see is_bindable() in volume.h
  // The move for which the node has given the volume up; nil: none. No container can open it then.
  VolumeMoveId handed_over = {};

  static constexpr auto fields() {
    using V = VolumeSummary;
    return field_list(field(1, "Name", &V::name), field(2, "CreatedAt", &V::created_at),
                      field(3, "Bindable", &V::is_bindable),
                      field(4, "HandedOver", &V::handed_over));
  }
  bool operator==(const VolumeSummary&) const = default;
};

enum class CopyState : uint8_t {
  kUnbound = 0,   // the node has it, and no task was placed for it yet
  kBound = 1,     // tasks that mount this name run on a node with a bound copy
  kReleased = 2,  // the node must set it aside
  kExempt = 3,    // not bindable on this node: NFS, tmpfs or disposable
};
constexpr auto enum_names(CopyState) {
  using enum CopyState;
  return std::array{EnumName{kUnbound, "unbound"}, EnumName{kBound, "bound"},
                    EnumName{kReleased, "released"}, EnumName{kExempt, "exempt"}};
}

// A slot whose tasks use a copy. It has the service's name, so that it outlasts `stack rm`.
struct VolumeClaim {
  std::string service;
  uint64_t slot = 0;

  static constexpr auto fields() {
    return field_list(field(1, "Service", &VolumeClaim::service),
                      field(2, "Slot", &VolumeClaim::slot));
  }
  bool operator==(const VolumeClaim&) const = default;
};

struct VolumeCopy {
  static constexpr uint32_t kSince = kFailoverLevel;
  VolumeCopyId id;
  Meta meta;
  std::string name;
  NodeId node_id;
  std::string hostname;  // of the node, for messages after it was removed
  CopyState state = CopyState::kUnbound;
  std::vector<VolumeClaim> claims;  // oldest first, at most kMaxTasksPerNode
  bool exists = false;              // the node has reported it; a binding comes before that
  WallTime created_at;              // as in VolumeSummary

  bool has_claim(const VolumeClaim& claim) const { return std::ranges::count(claims, claim) > 0; }

  static constexpr auto fields() {
    using V = VolumeCopy;
    return field_list(field(1, "ID", &V::id), field(2, "Meta", &V::meta),
                      field(3, "Name", &V::name), field(4, "NodeID", &V::node_id),
                      field(5, "Hostname", &V::hostname), field(6, "State", &V::state),
                      field(7, "Claims", &V::claims), field(8, "Exists", &V::exists),
                      field(9, "CreatedAt", &V::created_at));
  }
  bool operator==(const VolumeCopy&) const = default;
};

// The name that a released copy gets on its node: "shop_db.released-4fjq8c1x". At most 255 bytes.
inline std::string set_aside_name(const VolumeCopy& copy) {
  constexpr size_t kMaxPrefixBytes = 200;
  constexpr size_t kSuffixDigits = 8;
  return copy.name.substr(0, kMaxPrefixBytes) + ".released-" +
         copy.id.to_string().substr(kIdLength - kSuffixDigits);
}

}  // namespace es
