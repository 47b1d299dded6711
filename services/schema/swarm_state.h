#pragma once

#include <array>
#include <cstdint>

#include "core/base/fields.h"

namespace es::schema {

// Docker's names for the local state of a node.
enum class SwarmState : uint8_t { kInactive, kPending, kActive, kError, kLocked };
constexpr auto enum_names(SwarmState) {
  using enum SwarmState;
  return std::array{EnumName{kInactive, "inactive"}, EnumName{kPending, "pending"},
                    EnumName{kActive, "active"}, EnumName{kError, "error"},
                    EnumName{kLocked, "locked"}};
}

}  // namespace es::schema
