#pragma once
// SystemSlots: changes the system of the card image so that a power cut at any step leaves a board
// that boots a system that works (docs/internals/formats/upgrade.md). It keeps a record in the data
// directory, which tells the daemon after the reboot what is on trial, and for whom. All functions
// block. Errors of all: kIo, kNotFound.

#include <optional>
#include <string>

#include "services/shared/bundle/bundle_file.h"
#include "services/shared/upgrade/boot_card.h"

namespace es::upgrade {

// What a board has of its network. A new system must have all that the old one had.
struct NetworkReach {
  bool has_link = false;
  bool has_address = false;
  bool has_peer = false;
  bool has_leader = false;
  bool has_ssh = false;                    // without it, nobody could ask for a rollback
  std::vector<std::string> channels = {};  // the names of those whose server answers, sorted

  static constexpr auto kFields = field_list(
      field(1, "Link", &NetworkReach::has_link), field(2, "Address", &NetworkReach::has_address),
      field(3, "Peer", &NetworkReach::has_peer), field(4, "Leader", &NetworkReach::has_leader),
      field(5, "SSH", &NetworkReach::has_ssh), field(6, "Channels", &NetworkReach::channels));
};

struct SystemChange {
  uint32_t slot = 0;   // of the new system
  uint64_t order = 0;  // UpgradeOrder::id; 0: from `bundle apply`
  std::string bundle;  // its digest; empty for a rollback
  // For write_series_record() after the trial; empty: nothing is recorded.
  std::string series;
  std::string series_record;
  std::optional<NetworkReach> before;  // set when the trial is requested
  std::string error;                   // why the new system has given up
  bool is_retryable = false;           // see UpgradeReport

  static constexpr auto kFields = field_list(
      field(1, "Slot", &SystemChange::slot), field(2, "Order", &SystemChange::order),
      field(3, "Bundle", &SystemChange::bundle), field(4, "Series", &SystemChange::series),
      field(5, "SeriesRecord", &SystemChange::series_record),
      field(6, "Before", &SystemChange::before), field(7, "Error", &SystemChange::error),
      field(8, "Retryable", &SystemChange::is_retryable));
};

struct SystemRecord {
  std::optional<SystemChange> change;  // in progress
  std::string error;  // why the last change from `bundle apply` has failed; empty: it has not
  // As in the last SystemChange that has passed.
  uint32_t slot = 0;
  std::string bundle;
  bool has_previous = false;  // the other slot still has the system from before that change

  static constexpr auto kFields =
      field_list(field(1, "Change", &SystemRecord::change), field(2, "Error", &SystemRecord::error),
                 field(3, "Slot", &SystemRecord::slot), field(4, "Bundle", &SystemRecord::bundle),
                 field(5, "HasPrevious", &SystemRecord::has_previous));
};

class SystemSlots {
 public:
  // A record that is missing or damaged counts as empty.
  SystemSlots(std::string data_dir, BootCard card);

  const SystemRecord& record() const { return record_; }
  // True if the running system is from the bundle with this digest.
  bool runs_system_of(const std::string& bundle) const;

  // Errors: kNotFound if the other slot no longer has the system from before the last change.
  Status check_previous() const;

  // Both begin a change, in place of one that has not come to its trial. Pre: the caller holds
  // lock_installation(). Errors: kUnavailable during a trial; those of BootCard::write_idle_slot().
  Status stage(const bundle::BundleFile& bundle, const bundle::Part& system, uint64_t order,
               const os::Cancellation& cancellation);
  Status stage_previous(uint64_t order);

  // The rest needs a change in progress. After an error, each can be repeated.
  // Makes the next boot a trial.
  Status request_trial(const NetworkReach& before);
  // Both are for the new system. They make it the good one, or have the next boot return to the old.
  Status commit();
  Status give_up(const std::string& reason, bool is_retryable = false);
  // Leaves the running system as the good one. `error`: see SystemRecord.
  Status end_change(const std::string& error);

 private:
  Status check_no_trial() const;
  Status keep_running_slot() const { return card_.write_state({card_.running_slot(), 0, 0}); }
  Status save() const;

  const std::string data_dir_;
  const BootCard card_;
  SystemRecord record_;
};

}  // namespace es::upgrade
