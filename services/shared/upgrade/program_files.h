#pragma once
// ProgramFiles: changes the files of edgeswarm and crun so that a power cut at any step leaves a
// board with a program that works. A new program waits as PATH.next until it has passed its trial;
// the old one is then kept as PATH.previous. All functions block. Errors of all: kIo.

#include <string>

#include "platform/linux/os/cancellation.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/config/settings.h"
#include "services/shared/upgrade/program_record.h"
#include "services/shared/upgrade/programs.h"

namespace es::upgrade {

// Serializes the installation of bundles on a node, which could otherwise both pass the check of
// the sequence. Errors: kUnavailable if it is taken and `waits` is not set; kNotFound, kIo.
Result<os::FileHandle> lock_installation(const std::string& data_dir, bool waits);

// If the program `installed` is `shipped`, the one of the card image's system, this copies it to the
// data partition, where it has precedence. So the same program runs whichever slot boots.
Status pin_program(const std::string& installed, const std::string& shipped);

class ProgramFiles {
 public:
  // A record that is missing or damaged counts as empty.
  explicit ProgramFiles(std::string data_dir);

  const ProgramRecord& record() const { return record_; }
  // Of the last bundle of `edgeswarm upgrade`.
  std::string bundle_path() const { return directory() + "/bundle"; }
  Status make_directory() const;
  // Writes nothing if the record has this report.
  Status set_report(const UpgradeReport& report);

  // Returns the feature level of the program that is being replaced; nothing if there is no change,
  // or if that program cannot be read.
  std::optional<uint32_t> replaced_feature_level() const;

  // Records that an order has ended; `error` is empty for a success.
  Status set_outcome(uint64_t order, const std::string& error, bool is_retryable = false,
                     UpgradeFault fault = UpgradeFault::kBroken);

  // The supervisor of a trial holds this lock. Errors: kUnavailable if it is taken; kNotFound.
  Result<os::FileHandle> lock_trial() const;
  bool is_supervised() const;

  // These begin a change of the program at the path `installed`, in place of one that has not come
  // to its trial. `order`: as in ProgramChange. Pre: the caller holds lock_installation(). Errors:
  // kUnavailable during a trial; kInvalid if the program does not run, or cannot use the channels of
  // `settings`; kCorrupt.
  Status stage(const bundle::BundleFile& bundle, const Programs& programs,
               const std::string& installed, uint64_t order, const config::Settings& settings,
               const os::Cancellation& cancellation);
  // Returns false, and does nothing, unless the program is from the bundle with this digest.
  Result<bool> stage_previous(const std::string& bundle, const std::string& installed,
                              uint64_t order);

  // Stages the program at the path `shipped`, which has come with the system of the bundle with
  // this digest. Returns false, and does nothing, unless it is from a later commit.
  Result<bool> stage_shipped(const std::string& shipped, const std::string& bundle,
                             const std::string& installed, uint64_t order,
                             const config::Settings& settings,
                             const os::Cancellation& cancellation);

  // The rest needs a change in progress, and follows its phases.
  Status mark_partial();  // see ProgramChange::is_partial
  Status request_trial(bool needs_leader);
  // Replaces the old program now. For a board on which it does not run, and so cannot supervise.
  Status request_trial_in_place();
  // Returns the path of the program to try.
  Result<std::string> begin_trial();
  // Both end the change. After an error, they can be repeated.
  Status keep_new();
  Status go_back(const std::string& reason, UpgradeFault fault = UpgradeFault::kBroken);

 private:
  std::string directory() const { return data_dir_ + "/upgrade"; }
  Result<ProgramChange> begin_change(const std::string& installed, uint64_t order);
  Status save_staged(ProgramChange change);
  void note_outcome(uint64_t order, const std::string& error);
  Status put_in_place() const;
  Status end_change(const std::string& error);
  Status save() const;

  const std::string data_dir_;
  ProgramRecord record_;
};

}  // namespace es::upgrade
