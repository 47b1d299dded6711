#pragma once
// NetworkCache: the network state that leaders have sent (core/wire/network.h). It is also on disk,
// so that tasks find each other after a reboot, even without a manager.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/agent/effects.h"
#include "core/base/time.h"
#include "core/wire/network.h"
#include "core/wire/session.h"

namespace es::agent {

// Changes are written together with the next task record, or after this delay. A shorter one wears
// the SD card more; after a power cut, the changes of this period are missing until a leader sends
// them again.
constexpr Duration kNetworkSaveDelay = seconds(60);
// Unsaved changes are written at once when they reach this size: some 10,000 changes.
constexpr size_t kMaxUnsavedNetworkBytes = 1 << 20;

// On disk under the key "network/<id>".
struct NetworkRecord {
  wire::NetworkState state;

  static constexpr auto kFields = field_list(field(1, "Fact", &NetworkRecord::state));
};

class NetworkCache {
 public:
  // Call this once, before anything else, with the records of an earlier run.
  void restore(std::vector<NetworkRecord> records);
  // Returns the restored state once, unless a leader has sent a complete set since.
  std::optional<UpdateNetwork> take_restored();
  // Returns the restored state for the DNS server only, which cannot wait for a leader. Call it
  // after restore().
  UpdateNetwork restored_for_dns() const {
    return {restored_, {}, wire::NetworkStateScope::kDnsOnly};
  }

  // Returns the update for the data plane, if there is one. A complete set applies when all of it
  // has arrived, and replaces all earlier state.
  std::optional<UpdateNetwork> apply(const wire::Assignments& assignments);
  // The rest of a complete set will not arrive.
  void drop_partial_set() { partial_set_.clear(); }
  // Clears the cache. Returns the update for the data plane, if there is one.
  std::optional<UpdateNetwork> forget_all();

  // Adds a SaveNetworkState to `effects` for each unsaved change.
  void save_all(std::vector<Effect>& effects);
  // Calls save_all() if kNetworkSaveDelay or kMaxUnsavedNetworkBytes is reached. Returns when to
  // call it again.
  Instant save_if_due(Instant now, std::vector<Effect>& effects);

 private:
  UpdateNetwork take_complete_set();
  void track_changes(const UpdateNetwork& update);
  std::vector<std::pair<wire::NetworkStateId, uint64_t>>::iterator position_of(
      wire::NetworkStateId id);

  // Sorted by ID, each with the hash of its record. There may be thousands.
  std::vector<std::pair<wire::NetworkStateId, uint64_t>> known_;
  // Changes in their order, with the sizes of their records; 0: a removal. The records share one
  // allocation. Separate ones would fragment the heap between long-lived objects, and the system
  // would never get their memory back.
  std::vector<std::pair<wire::NetworkStateId, size_t>> unsaved_;
  std::string unsaved_records_;
  Instant save_at_ = kNever;
  std::vector<wire::NetworkState> restored_;
  std::map<wire::NetworkStateId, wire::NetworkState> partial_set_;
};

}  // namespace es::agent
