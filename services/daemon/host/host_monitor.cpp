#include "services/daemon/host/host_monitor.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/identity/node_validation.h"
#include "platform/linux/board/health_conditions.h"
#include "platform/linux/cgroup/host.h"
#include "platform/linux/os/card.h"
#include "platform/linux/os/file.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/host/reboot.h"
#include "services/daemon/membership/network_address.h"
#include "services/shared/json/time_text.h"
#include "services/shared/upgrade/boot_card.h"
#include "services/shared/version/version.h"

namespace es::daemon {

namespace {

// Allocatable = board total - system reserve - edgeswarm's own memory. The reserve is an eighth of
// the total, within these bounds.
constexpr int64_t kMinSystemReserveBytes = 32 << 20;
constexpr int64_t kMaxSystemReserveBytes = 256 << 20;

int64_t allocatable_memory(int64_t total_bytes) {
  const int64_t reserve =
      std::clamp(total_bytes / 8, kMinSystemReserveBytes, kMaxSystemReserveBytes);
  return std::max<int64_t>(0, total_bytes - reserve - kOwnMemoryBytes);
}

std::string machine_name() {
  char name[256] = {};
  if (gethostname(name, sizeof name - 1) != 0) return "localhost";
  // The kernel accepts any host name, but a cluster does not.
  return identity::check_hostname(name).ok() ? name : "board";
}

}  // namespace

HostMonitor::HostMonitor(const config::Settings& settings, std::unique_ptr<ports::Board> hardware,
                         const dataplane::NetworkSupport& networks, loop::Post post, Logger log)
    : log_(std::move(log)),
      hardware_(std::move(hardware)),
      info_(hardware_->host_info()),
      jobs_(std::move(post), 1) {
  read_board();
  description_.hostname = settings.hostname.empty() ? machine_name() : settings.hostname;
  description_.platform = info_.platform;
  description_.engine_version = version::kVersion;
  description_.commit_time = json::parse_rfc3339(version::kCommitTime).value_or({});
  if (const auto card = upgrade::BootCard::find()) description_.system = card->description();
  description_.boot.id = current_boot_id(settings.run_dir);
  description_.engine_labels = settings.engine_labels;
  description_.memory_controller = info_.memory_controller;
  description_.cpu_controller = info_.cpu_controller;
  description_.pids_controller = info_.pids_controller;
  description_.task_networks = networks.tasks.ok();
  description_.overlay_networks = networks.overlay.ok();
  description_.ipv6_networks = networks.ipv6.ok();
  description_.lacks_policy_routing = !networks.policy_routing.ok();
  read_addresses();
  if (std::string warning = networks.warning(); !warning.empty()) warn(std::move(warning));
  description_.resources.cpu_nano =
      settings.offered_cpu_nano.value_or(info_.cpu_count * 1'000'000'000);
  description_.resources.memory_bytes =
      settings.offered_memory_bytes.value_or(allocatable_memory(info_.memory_bytes));
  description_.resources.generic = settings.generic_resources;
  // Without any cgroups, the runtime gives a more detailed warning.
  if (!info_.memory_controller && cgroup::detect().layout != cgroup::Layout::kNone)
    warn(board::memory_condition(info_));
  if (settings.shortens_card_queues) shorten_card_queues(settings.card_device);
}

void HostMonitor::shorten_card_queues(const std::string& named) {
  if (!named.empty() && !os::exists("/sys/block/" + named))
    warn("card-queue names /dev/" + named +
         ", which is no whole disk of this board; see `lsblk -d`");
  for (const std::string& card : os::cards(named)) {
    jobs_.start([card](const loop::Job&) { return os::shorten_queue(card); },
                [this](const Status& status) {
                  if (!status.ok())
                    log_.warn("cannot shorten the queue of a card", {{"error", status.error()}});
                });
  }
}

BoardReadings HostMonitor::read_board() {
  const BoardReadings readings = hardware_->read();
  const BoardDescription before = std::exchange(description_.board, hardware_->description());
  for (const auto check : board::kHealthConditions) {
    const std::string message = check(description_.board);
    if (!message.empty() && message != check(before))
      log_.warn("board health condition", {{"reason", message}});
  }
  return readings;
}

void HostMonitor::read_addresses() {
  description_.connected_ranges = connected_ranges();
  description_.own_addresses = own_addresses();
}

void HostMonitor::warn(std::string message) {
  if (std::ranges::find(warnings_, message) != warnings_.end()) return;
  log_.warn("problem on this node", {{"reason", message}});
  warnings_.push_back(std::move(message));
}

// With a slow SD card, running the program takes longer than the loop may block.
void HostMonitor::query_runtime_version(std::string path) {
  jobs_.start<std::string>(
      [path = std::move(path)](const loop::Job&) -> Result<std::string> {
        ES_TRY(const auto engine, runtime::find_oci_runtime(path));
        return runtime::query_version(engine);
      },
      [this](Result<std::string> found) { runtime_version_ = std::move(found).value_or(""); });
}

}  // namespace es::daemon
