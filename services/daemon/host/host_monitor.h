#pragma once
// HostMonitor: describes this machine to the cluster, reads its sensors, and collects the warnings
// that `docker info` shows.

#include <memory>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "core/model/node.h"
#include "core/ports/board.h"
#include "platform/linux/dataplane/kernel_support.h"
#include "platform/linux/loop/jobs.h"
#include "services/daemon/host/settings_check.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// What edgeswarm keeps for itself, and does not offer to tasks.
constexpr int64_t kOwnMemoryBytes = 16 << 20;

class HostMonitor {
 public:
  HostMonitor(const config::Settings& settings, std::unique_ptr<ports::Board> hardware,
              const dataplane::NetworkSupport& networks, loop::Post post, Logger log);

  const ports::HostInfo& info() const { return info_; }
  const NodeDescription& description() const { return description_; }
  void set_upgrade_report(const UpgradeReport& report) { description_.upgrade = report; }
  // Reads the board's sensors, and adds undervoltage and throttling to the description.
  BoardReadings read_board();
  // Updates the addresses and ranges in description().
  void read_addresses();

  // Logs and keeps one sentence for the operator, unless it is known already.
  void warn(std::string message);
  // The problem of an earlier warn() is gone.
  void withdraw_warning(const std::string& message) { std::erase(warnings_, message); }
  const std::vector<std::string>& warnings() const { return warnings_; }

  // Asks crun or runc for its version. `path`: as Settings::runtime.
  void query_runtime_version(std::string path);
  // "1.8.1"; empty until the program has reported it.
  const std::string& runtime_version() const { return runtime_version_; }
  SettingsCheck& settings_check() { return settings_check_; }

 private:
  void shorten_card_queues(const std::string& named);

  Logger log_;
  std::unique_ptr<ports::Board> hardware_;
  ports::HostInfo info_;
  NodeDescription description_;
  std::vector<std::string> warnings_;
  std::string runtime_version_;
  loop::Jobs jobs_;
  SettingsCheck settings_check_;
};

}  // namespace es::daemon
