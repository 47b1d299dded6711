#pragma once
// NodeVolumes: the named volumes of this node, and those that the cluster has released
// (docs/decisions/0026).

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/agent/effects.h"
#include "core/wire/session.h"

namespace es::agent {

// How often a released volume is set aside again if that has failed, for example on a full disk.
constexpr Duration kSetAsideInterval = seconds(30);

class NodeVolumes {
 public:
  // Takes all named volumes, as the host has found them.
  void set_inventory(std::vector<VolumeSummary> volumes);
  // Makes take_inventory() return the inventory again.
  void mark_unreported() { is_reported_ = false; }
  bool has_unreported() const { return inventory_ && !is_reported_; }
  // Returns the inventory if it is known, and has_unreported().
  std::optional<wire::VolumeInventory> take_inventory();

  // Takes all released volumes, as the leader has sent them.
  void set_released(const wire::ReleasedVolumes& released);
  // No container may open such a volume until the leader knows that it was set aside.
  bool is_released(const std::string& name) const { return released_.contains(name); }

  // Sets aside the released volumes that no container has open. Returns when to call it again.
  using IsOpen = std::function<bool(const std::string& name)>;
  Instant tick(Instant now, const IsOpen& is_open, std::vector<Effect>& effects);

 private:
  struct Release {
    std::string new_name;
    std::optional<Instant> requested_at = {};
  };

  std::optional<wire::VolumeInventory> inventory_;
  bool is_reported_ = false;
  std::map<std::string, Release> released_;
};

}  // namespace es::agent
