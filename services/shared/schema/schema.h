#pragma once
// What all documents of /edgeswarm/v1 have in common. docs/internals/formats/api.md is made from
// this directory.

#include <array>
#include <cstdint>

#include "core/base/fields.h"

namespace es::schema {

// Unlike Docker's documents, these have every member that is not optional (services/shared/json/write.h).
template <class Document>
void writes_defaults(const Document&);

// Docker's names for the local state of a node.
enum class SwarmState : uint8_t { kInactive, kPending, kActive, kError, kLocked };
constexpr auto enum_names(SwarmState) {
  using enum SwarmState;
  return std::array{EnumName{kInactive, "inactive"}, EnumName{kPending, "pending"},
                    EnumName{kActive, "active"}, EnumName{kError, "error"},
                    EnumName{kLocked, "locked"}};
}

}  // namespace es::schema
