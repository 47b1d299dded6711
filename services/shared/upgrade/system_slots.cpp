#include "services/shared/upgrade/system_slots.h"

#include "core/wire/codec.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/upgrade/series.h"

namespace es::upgrade {

namespace {

// So one power cut does not fail a trial.
constexpr uint32_t kTrialBootAttempts = 2;
constexpr const char* kSystemRecordPath = "/upgrade/system";

}  // namespace

SystemSlots::SystemSlots(std::string data_dir, BootCard card)
    : data_dir_(std::move(data_dir)), card_(std::move(card)) {
  const std::string bytes = os::read_small_file(data_dir_ + kSystemRecordPath).value_or("");
  record_ = wire::decode<SystemRecord>(bytes).value_or({});
}

Status SystemSlots::save() const {
  ES_CHECK(os::make_directories(data_dir_ + "/upgrade", 0700));
  return os::write_file_atomically(data_dir_ + kSystemRecordPath, wire::encode(record_), 0600);
}

bool SystemSlots::runs_system_of(const std::string& bundle) const {
  return !bundle.empty() && record_.bundle == bundle && record_.slot == card_.running_slot();
}

// In a trial, the idle slot has the only system that is known to work.
Status SystemSlots::check_no_trial() const {
  ES_TRY(const BootState state, card_.read_state());
  if ((record_.change && (record_.change->before || record_.change->order != 0)) ||
      (card_.is_trial_boot() && state.good_slot != card_.running_slot()))
    return unavailable("this node is trying another system; try again in some minutes");
  return {};
}

Status SystemSlots::stage(const bundle::BundleFile& bundle, const bundle::Part& system,
                          uint64_t order, const os::Cancellation& cancellation) {
  ES_CHECK(check_no_trial());
  ES_TRY(const auto bytes, bundle.read(system));
  // The idle slot is the good one if U-Boot could not load it.
  ES_CHECK(keep_running_slot());
  record_.change.reset();
  record_.error.clear();
  record_.has_previous = false;
  ES_CHECK(save());
  ES_CHECK(card_.write_idle_slot(system, *bytes, cancellation));
  const bundle::Header& header = bundle.header();
  // `bundle apply` records the series itself.
  record_.change = SystemChange{card_.idle_slot(),
                                order,
                                header.digest,
                                order != 0 && has_only_upgrade(header) ? header.manifest.name : "",
                                series_record(header),
                                {},
                                {}};
  return save();
}

Status SystemSlots::check_previous() const {
  if (record_.has_previous) return {};
  return not_found(
      "a later upgrade has overwritten its previous system; upgrade to a corrected one instead");
}

Status SystemSlots::stage_previous(uint64_t order) {
  ES_CHECK(check_no_trial());
  ES_CHECK(check_previous());
  record_.change = SystemChange{card_.idle_slot(), order, {}, {}, {}, {}, {}};
  return save();
}

Status SystemSlots::request_trial(const NetworkReach& before) {
  record_.change->before = before;
  ES_CHECK(save());
  return card_.write_state({card_.running_slot(), record_.change->slot, kTrialBootAttempts});
}

Status SystemSlots::commit() {
  ES_CHECK(keep_running_slot());
  ES_CHECK(card_.stop_guard());
  const SystemChange& change = *record_.change;
  record_.slot = change.slot;
  record_.bundle = change.bundle;
  record_.has_previous = true;
  if (change.series.empty()) return {};
  return write_series_record(data_dir_, change.series, change.series_record);
}

// The data partition may be what the new system cannot write.
Status SystemSlots::give_up(const std::string& reason, bool is_retryable) {
  record_.change->error = reason;
  record_.change->is_retryable = is_retryable;
  static_cast<void>(save().ok());
  return card_.write_state({card_.idle_slot(), card_.running_slot(), 0});
}

Status SystemSlots::end_change(const std::string& error) {
  ES_CHECK(keep_running_slot());
  record_.error = record_.change->order == 0 ? error : "";
  record_.change.reset();
  return save();
}

}  // namespace es::upgrade
