#pragma once
// VolumeRepair: a `volume promote`, `volume restore` or `volume move` that a bundle carries
// (docs/internals/design/bundles.md#repairs).

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/fields.h"
#include "core/base/result.h"
#include "core/base/time.h"

namespace es {

constexpr size_t kMaxBundleRepairs = 16;
constexpr size_t kMaxRepairBytes = 1'000;
// The cluster remembers so many for each channel. A repair that has worked has also voided its marks.
constexpr size_t kMaxRepairRecords = 2 * kMaxBundleRepairs;
// This stands for the newest backup of the schedule that has all the volumes whole.
constexpr std::string_view kLatestBackup = "latest";

// A volume as a report has shown it. The owner names it like this, so the cluster can tell whether the
// repair still means what the owner has decided.
struct MarkedVolume {
  std::string name;
  uint32_t copy = 0;          // see copy_mark()
  uint64_t outage_count = 0;  // as in VolumeCopy if it was stranded; otherwise 0
  // The repairs that the cluster had tried. So the marks of a later report make a new repair.
  uint64_t repair_count = 0;

  // Returns "shop_db@3fa9c1.1.0.7e". The last part is a checksum.
  std::string to_string() const;
  // Errors: kInvalid.
  static Result<MarkedVolume> parse(std::string_view text);
  bool operator==(const MarkedVolume&) const = default;
};

// A move, a promotion and a restore each give a volume another `created_at`, and a succession keeps it.
uint32_t copy_mark(WallTime created_at);

struct VolumeRepair {
  enum class Kind : uint8_t { kPromote, kRestore, kMove };

  Kind kind = Kind::kPromote;
  std::vector<MarkedVolume> volumes = {};  // only a restore has several
  std::string argument = {};               // the backup of a restore, or the target of a move

  // This text identifies the repair: "restore latest shop_db@3fa9c1.1.0.7e".
  std::string to_string() const;
  // It may begin with "volume". Errors: kInvalid.
  static Result<VolumeRepair> parse(std::string_view text);
  bool operator==(const VolumeRepair&) const = default;
};

enum class RepairOutcome : uint8_t { kBegun = 0, kDone = 1, kRefused = 2, kFailed = 3 };
constexpr auto enum_names(RepairOutcome) {
  using enum RepairOutcome;
  return std::array{EnumName{kBegun, "begun"}, EnumName{kDone, "done"},
                    EnumName{kRefused, "refused"}, EnumName{kFailed, "failed"}};
}

struct RepairRecord {
  std::string repair;   // VolumeRepair::to_string()
  uint64_t number = 0;  // among all repairs of its channel, from 1
  RepairOutcome outcome = RepairOutcome::kBegun;
  std::string cause = {};
  // The digest of the bundle that has brought it. Its problem ends with a later one; empty: dismissed.
  std::string bundle = {};

  static constexpr auto kFields = field_list(
      field(1, "Repair", &RepairRecord::repair), field(2, "Number", &RepairRecord::number),
      field(3, "Outcome", &RepairRecord::outcome), field(4, "Cause", &RepairRecord::cause),
      field(5, "Bundle", &RepairRecord::bundle));
  bool operator==(const RepairRecord&) const = default;
};

}  // namespace es
