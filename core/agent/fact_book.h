#pragma once
// FactBook: what the leaders have said about networks (core/wire/network.h). It is also on disk, so
// that tasks find each other after a reboot, even without a manager.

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

// SD cards wear out, so changes are written together with the next record of a task, or after this
// time.
constexpr Duration kFactSaveDelay = seconds(60);
// Or when they take this much memory: some 10,000 changes.
constexpr size_t kMaxUnsavedFactBytes = 1 << 20;

// On disk under the name "network/<id>".
struct FactRecord {
  wire::NetworkFact fact;

  static constexpr auto fields() { return field_list(field(1, "Fact", &FactRecord::fact)); }
  bool operator==(const FactRecord&) const = default;
};

class FactBook {
 public:
  // Call this once, before anything else, with the records of an earlier run.
  void restore(std::vector<FactRecord> records);
  // Returns what an earlier run has saved, if no leader has sent a complete set since.
  std::optional<UpdateNetwork> recall();
  // The same for the name server alone, which cannot wait for a leader. Call it after restore().
  UpdateNetwork recall_names() const { return {of_earlier_run_, {}, wire::FactScope::kForNames}; }

  // Returns what the network of the containers must hear now. A complete set counts when all of it
  // has arrived, and replaces all earlier facts.
  std::optional<UpdateNetwork> learn(const wire::Assignments& assignments);
  // The rest of a complete set will not arrive.
  void drop_partial_set() { partial_set_.clear(); }
  // Returns what to tell the network of the containers, if anything.
  std::optional<UpdateNetwork> forget_all();

  // Adds everything that is not written yet.
  void save_all(std::vector<Effect>& effects);
  // Does this if it is due. Returns when to call it again.
  Instant save(Instant now, std::vector<Effect>& effects);

 private:
  UpdateNetwork take_set();
  void note(const UpdateNetwork& update);
  std::vector<std::pair<wire::FactId, uint64_t>>::iterator place_of(wire::FactId id);

  // Each with a hash of its record, in order. There may be thousands.
  std::vector<std::pair<wire::FactId, uint64_t>> known_;
  // Changes in their order, with the sizes of their records; 0: a removal. The records are in one
  // block. Single ones would lie between the facts that stay, and the system would never get their
  // memory back.
  std::vector<std::pair<wire::FactId, size_t>> unsaved_;
  std::string unsaved_records_;
  Instant save_at_ = kNever;
  std::vector<wire::NetworkFact> of_earlier_run_;
  std::map<wire::FactId, wire::NetworkFact> partial_set_;
};

}  // namespace es::agent
