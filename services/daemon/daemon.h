#pragma once
// Daemon: creates and connects the components of a node's process.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "platform/linux/loop/mailbox.h"
#include "services/daemon/api_server.h"
#include "services/daemon/backup/backup_runner.h"
#include "services/daemon/distribution/image_converter.h"
#include "services/daemon/host/network_keeper.h"
#include "services/daemon/host/status_led.h"
#include "services/daemon/host/watchdog.h"
#include "services/daemon/membership/enrollment.h"
#include "services/daemon/membership/membership_steps.h"
#include "services/daemon/upgrade/upgrade_sender.h"

namespace es::daemon {

class Daemon {
 public:
  struct Process {
    std::string_view shim;        // the bytes of the shim's executable file
    std::string_view unlock_key;  // from the daemon before an upgrade; may be empty
    std::function<void(std::string_view unlock_key)> restart;  // see Upgrader::Ports
  };

  Daemon(loop::Loop& loop, config::Settings settings, const Logger& log);
  // Call it first. Errors: kIo, kCorrupt, kPrecondition; one sentence for the operator.
  Status start(loop::Loop& loop, const Process& process, const Logger& log);

  // Has failovers disarmed, and closes the API's socket, but leaves the cluster's containers running. Calls `done` in a later
  // turn of the loop; the daemon may be destroyed after it.
  void stop(std::function<void()> done);

 private:
  // What a manager does for the cluster outside its core.
  struct ManagerJobs {
    explicit ManagerJobs(const Resources& resources) : upgrades(resources), backups(resources) {}

    UpgradeSender upgrades;
    BackupRunner backups;
  };

  Status open_services(std::string_view unlock_key);
  bool may_return_to_first_level() const;

  // Each one uses only those above it, except in calls from the loop. The loop does not run during
  // the destruction, and functions that are still in the mailbox are dropped.
  const config::Settings settings_;
  loop::Mailbox mailbox_;
  const loop::Post post_;
  DataDirectory data_;
  CurrentMember member_;
  MemberLink link_;
  std::optional<HostMonitor> host_;
  std::unique_ptr<images::LocalImages> images_;
  std::optional<distribution::ImageDistribution> image_distribution_;
  std::optional<Containers> containers_;
  std::optional<Upgrader> upgrader_;
  std::optional<TimeSync> time_;
  std::optional<Resources> resources_;
  std::optional<ManagerJobs> manager_jobs_;
  std::optional<MembershipController> membership_;
  std::optional<ApiServer> api_;
  // Its destructor stops the member, which fails the API's waiting requests; these use `api_`
  std::optional<MembershipSteps> steps_;
  // The work that no client waits for.
  struct {
    std::optional<Watchdog> watchdog;
    std::optional<StatusLed> status_led;
    std::optional<NetworkKeeper> network_keeper;
    std::optional<Enrollment> enrollment;
    std::optional<distribution::ImageConverter> image_converter;
  } background_;
  std::optional<loop::Timer> disarm_timer_;
};

}  // namespace es::daemon
