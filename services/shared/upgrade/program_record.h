#pragma once
// What a node knows about changes of its program (docs/internals/formats/upgrade.md). The programs
// before and after a change both read this record, so a field must keep its meaning.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/model/upgrade.h"

namespace es::upgrade {

enum class TrialPhase : uint8_t {
  kStaged = 0,     // the new files are on the disk
  kRequested = 1,  // the next start of the daemon is the trial
  kRunning = 2,    // if a start finds this, the trial was interrupted
  kPassed = 3,     // the new files are being put in place
};
constexpr auto enum_names(TrialPhase) {
  using enum TrialPhase;
  return std::array{EnumName{kStaged, "staged"}, EnumName{kRequested, "requested"},
                    EnumName{kRunning, "running"}, EnumName{kPassed, "passed"}};
}

struct ProgramChange {
  TrialPhase phase = TrialPhase::kStaged;
  std::string installed;  // the path of the old program
  std::string target;     // that of the new one; differs if the old one is on a read-only disk
  bool has_crun = false;
  // The new program has replaced the old one before its trial, because no daemon was running.
  bool is_in_place = false;
  bool needs_leader = false;   // the old program had one
  uint32_t feature_level = 0;  // of the old program
  uint64_t order = 0;          // UpgradeOrder::id; 0: from `bundle apply`
  // The digests of the bundle, and of its program; empty for a rollback.
  std::string bundle;
  std::string program;
  // For write_series_record() after the trial; empty: nothing is recorded.
  std::string series;
  std::string series_record;
  bool is_partial = false;  // the order also changes the system, so a success does not complete it

  static constexpr auto kFields = field_list(
      field(1, "Phase", &ProgramChange::phase), field(2, "Installed", &ProgramChange::installed),
      field(3, "Target", &ProgramChange::target), field(4, "HasCrun", &ProgramChange::has_crun),
      field(5, "InPlace", &ProgramChange::is_in_place),
      field(6, "NeedsLeader", &ProgramChange::needs_leader),
      field(7, "FeatureLevel", &ProgramChange::feature_level),
      field(8, "Order", &ProgramChange::order), field(9, "Bundle", &ProgramChange::bundle),
      field(10, "Program", &ProgramChange::program), field(11, "Series", &ProgramChange::series),
      field(12, "SeriesRecord", &ProgramChange::series_record),
      field(13, "Partial", &ProgramChange::is_partial));
};

struct ProgramRecord {
  std::optional<ProgramChange> change;  // in progress
  std::string error;                    // why the last change was undone; empty: it was not
  UpgradeReport report;
  // As in the last ProgramChange that has passed.
  std::string bundle;
  std::string program;
  // The digests of the last programs that have failed their trial here, or were rolled back.
  std::vector<std::string> rejected_programs;

  static constexpr auto kFields = field_list(
      field(1, "Change", &ProgramRecord::change), field(2, "Error", &ProgramRecord::error),
      field(3, "Report", &ProgramRecord::report), field(4, "Bundle", &ProgramRecord::bundle),
      field(5, "Program", &ProgramRecord::program),
      field(6, "RejectedPrograms", &ProgramRecord::rejected_programs));
};

}  // namespace es::upgrade
