#pragma once
// Content for stores, and a model of what they must return. The fuzz target uses it, too.

#include <memory>
#include <string>
#include <vector>

#include "platform/linux/store/edge_db.h"
#include "tests/unit/linux_store/power_disk.h"

namespace es::store {

const crypto::Aead& key(int number);

// Entries `first` to `last`. Their data depends on index and term.
ports::Batch entries(uint64_t first, uint64_t last, uint64_t term, size_t bytes = 40);

// A random batch that fits `model`.
ports::Batch random_batch(const ports::Loaded& model, Prng& prng);

// The model: applies a batch as the port describes it.
void apply_to(ports::Loaded& model, const ports::Batch& batch);
bool same(const ports::Loaded& a, const ports::Loaded& b);
uint64_t last_index(const ports::Loaded& model);

// Opens the store and makes it writable, as the daemon does.
Result<std::unique_ptr<EdgeDb>> open_on(Disk& disk, ports::Loaded& loaded,
                                        const Geometry& geometry = {});

// A store with all kinds of content: entries 31 to 70, a snapshot, records and a vote.
struct Sample {
  Files files;
  ports::Loaded content;
};
// As a crash leaves it: entries 66 to 70, of `last_bytes` each, are only in the log.
Sample crashed_sample(size_t last_bytes = 300);

// True if Raft can heal `found`: it is the beginning of the log, and says how long the log was.
bool reports_loss(const ports::Loaded& found, const ports::Loaded& was);

}  // namespace es::store
