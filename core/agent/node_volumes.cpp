#include "core/agent/node_volumes.h"

#include <algorithm>
#include <utility>

namespace es::agent {

void NodeVolumes::set_inventory(std::vector<VolumeSummary> volumes) {
  if (inventory_ && inventory_->volumes == volumes) return;
  inventory_ = {std::move(volumes)};
  mark_unreported();
}

std::optional<wire::VolumeInventory> NodeVolumes::take_inventory() {
  return std::exchange(is_reported_, true) ? std::nullopt : inventory_;
}

void NodeVolumes::set_released(const wire::ReleasedVolumes& released) {
  const std::map<std::string, Release> before = std::exchange(released_, {});
  for (const wire::ReleasedVolume& volume : released.volumes) {
    const auto known = before.find(volume.name);
    const bool is_known = known != before.end() && known->second.new_name == volume.new_name;
    released_[volume.name] = is_known ? known->second : Release{volume.new_name};
    if (!is_known) mark_unreported();  // this node may not have it, and nothing else would say so
  }
}

Instant NodeVolumes::tick(Instant now, const IsOpen& is_open, std::vector<Effect>& effects) {
  Instant next = kNever;
  for (auto& [name, release] : released_) {
    const auto has = [&](const std::string& one) {
      return inventory_ && std::ranges::count(inventory_->volumes, one, &VolumeSummary::name) > 0;
    };
    if (!has(name) || has(release.new_name) || is_open(name)) continue;
    if (!release.requested_at || now >= *release.requested_at + kSetAsideInterval) {
      release.requested_at = now;
      effects.emplace_back(SetVolumeAside{name, release.new_name});
    }
    next = earlier(next, *release.requested_at + kSetAsideInterval);
  }
  return next;
}

}  // namespace es::agent
