#pragma once
// DiskFault: how the disk of a node's volumes has failed while the node runs
// (docs/internals/design/volumes.md#damage).

#include <array>
#include <cstdint>

#include "core/base/fields.h"
#include "core/base/time.h"

namespace es {

// A card may pause for some seconds to collect its garbage.
constexpr Duration kHungDiskTimeout = seconds(20);

enum class DiskFault : uint8_t {
  kNone = 0,
  kReadOnly = 1,
  kHung = 2,        // it has had requests for kHungDiskTimeout, and has completed none
  kLostWrites = 3,  // a volume lacks what it had synced, and its mirror has that
  kDamaged = 4,     // a file at rest is blank, shorter or gone, and an armed mirror has it
};
constexpr auto enum_names(DiskFault) {
  using enum DiskFault;
  return std::array{EnumName{kNone, "none"}, EnumName{kReadOnly, "read-only"},
                    EnumName{kHung, "hung"}, EnumName{kLostWrites, "lost-writes"},
                    EnumName{kDamaged, "damaged"}};
}

// Returns what follows "the disk of pi-2 ". Pre: it has a fault.
constexpr const char* disk_fault_text(DiskFault fault) {
  return fault == DiskFault::kReadOnly  ? "is read-only"
         : fault == DiskFault::kHung    ? "does not respond"
         : fault == DiskFault::kDamaged ? "has damaged a file"
                                        : "has lost writes that it had confirmed";
}

}  // namespace es
