#include "services/daemon/host/network_keeper.h"

#include <algorithm>

#include "platform/linux/board/network_profiles.h"
#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr Duration kWifiCheckInterval = seconds(15);
// NetworkManager logs each retry, and a board with a cable may never see its Wi-Fi again.
constexpr Duration kMaxWifiRetryInterval = minutes(5);
// NetworkManager may start after this daemon.
constexpr int kConversionAttempts = 4;

}  // namespace

NetworkKeeper::NetworkKeeper(loop::Loop& loop, loop::Post post, Logger log)
    : loop_(loop), log_(std::move(log)), jobs_(std::move(post), 1) {
  if (os::exists("/etc/NetworkManager")) check();
}

void NetworkKeeper::convert_profiles(const loop::Job& job) const {
  for (const std::string& path : board::fragile_netplan_files()) {
    if (board::make_profile_durable(path).ok())
      job.post([this, path] { log_.info("network profile made durable", {{"replaces", path}}); });
  }
}

// A link that was down at only one check is on its way.
void NetworkKeeper::check() {
  const bool converts = check_count_ < kConversionAttempts;
  check_count_ += converts ? 1 : 0;
  jobs_.start<bool>(
      [this, converts,
       was_unconnected = unconnected_since_.has_value()](const loop::Job& job) -> Result<bool> {
        if (converts) convert_profiles(job);
        const bool is_unconnected = board::has_unconnected_wifi();
        if (is_unconnected && was_unconnected)
          static_cast<void>(board::retry_failed_handshakes(job.cancellation()).ok());
        return is_unconnected;
      },
      [this](const Result<bool>& is_unconnected) {
        const Instant since = unconnected_since_.value_or(loop_.now());
        unconnected_since_ =
            is_unconnected.ok() && *is_unconnected ? std::optional(since) : std::nullopt;
        const Duration outage = unconnected_since_ ? loop_.now() - since : Duration();
        timer_.after(std::clamp(outage / 20, kWifiCheckInterval, kMaxWifiRetryInterval));
      });
}

}  // namespace es::daemon
