#pragma once
// SystemTrial: reboots the board into a system that is staged, and judges it after the boot. U-Boot
// and the card image bring the old system back if this daemon never gets that far
// (docs/internals/design/boards.md#systems).

#include <functional>
#include <string>

#include "services/daemon/upgrade/upgrader.h"
#include "services/shared/upgrade/system_slots.h"

namespace es::daemon {

class SystemTrial {
 public:
  using Report = std::function<void(UpgradeReport)>;
  // The edgeswarm of the new system is staged, and needs a trial of its own.
  using OnProgram = std::function<void(uint64_t order, bool needs_leader)>;

  // `ports` outlives this object. Continues or ends a change that the record has. Pre: the host's
  // description has the report about the program.
  SystemTrial(const Upgrader::Ports& ports, upgrade::BootCard card, Report report,
              OnProgram on_program);

  // True if `bundle apply` has staged a system.
  bool is_staged() const;
  // Why the last system from `bundle apply` has failed; empty once another update has begun.
  std::string apply_error() const { return slots().record().error; }
  // Errors: kPrecondition with autolock, or if the cluster would lose its quorum.
  Status check_reboot() const;
  // Reports the trial, and then reboots. Pre: a system is staged for this order.
  void announce(uint64_t order, bool needs_leader);

 private:
  upgrade::SystemSlots slots() const { return {ports_.settings.data_dir, card_}; }
  upgrade::NetworkReach reach() const;
  void report_trial() const;
  void resume();
  void poll_after(Duration delay, void (SystemTrial::*step)());
  void request_when_safe();
  void watch();
  void check_channels(bool is_last_attempt);
  void give_up(const std::string& reason);
  // An empty `error` commits the running system.
  void end(const std::string& error, UpgradeFault fault = UpgradeFault::kBroken);

  const Upgrader::Ports& ports_;
  const upgrade::BootCard card_;
  const Report report_;
  const OnProgram on_program_;
  upgrade::SystemChange change_;
  bool needs_leader_ = false;  // of the trial that is announced
  bool is_waiting_ = false;    // its reboot has been put off
  Instant began_at_;           // of the announcement, or of the trial
  void (SystemTrial::*step_)() = nullptr;
  loop::Timer timer_{ports_.loop, [this] { (this->*step_)(); }};
  loop::Jobs jobs_{ports_.post, 1};
};

}  // namespace es::daemon
