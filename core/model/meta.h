#pragma once
// Common data of all replicated objects: a version for optimistic writes, and timestamps for
// display.

#include <cstdint>
#include <map>
#include <string>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es {

using Labels = std::map<std::string, std::string>;

// The Raft index of the entry that last changed the object. An update contains the version that it
// is based on. If the object has another version, the update fails with "update out of sequence".
struct Version {
  uint64_t index = 0;

  static constexpr auto kFields = field_list(field(1, "Index", &Version::index));
  auto operator<=>(const Version&) const = default;
};

struct Meta {
  Version version;
  WallTime created_at;  // the leader's clock; for display only
  WallTime updated_at;
  // The entry that created the object. Shows the order of creation, even if clocks were wrong.
  uint64_t created_index = 0;

  static constexpr auto kFields = field_list(
      field(1, "Version", &Meta::version), field(2, "CreatedAt", &Meta::created_at),
      field(3, "UpdatedAt", &Meta::updated_at), field(4, "CreatedIndex", &Meta::created_index));
  bool operator==(const Meta&) const = default;
};

}  // namespace es
