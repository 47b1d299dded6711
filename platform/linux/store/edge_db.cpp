#include "platform/linux/store/edge_db.h"

#include <algorithm>

#include "core/base/assert.h"
#include "platform/linux/store/snapshot_file.h"

namespace es::store {

namespace {

constexpr uint64_t kSnapshotSlots = 2;
// The first transactions store the node's identity, so each is followed by a checkpoint. Then a
// store that has lost edge.log is an older copy of a member. It never looks like that of a node
// that has not joined yet, which would stop all containers. Must cover the transaction that creates
// the tables, and those of an init or join.
constexpr uint64_t kEagerCheckpointTransactions = 5;

}  // namespace

Status EdgeDb::commit(const std::vector<const ports::Batch*>& batches) {
  ES_CHECK(schema_->begin());
  // The root on the medium names this slot until the transaction is durable. So this file must not
  // change, even if a batch resets the snapshot.
  const uint64_t durable_slot = root_.snapshot.slot;
  for (const ports::Batch* batch : batches) {
    // Two snapshots in one transaction would overwrite the file that the last durable root names.
    ES_ASSERT(!batch->snapshot || batch == batches.back());
    ES_CHECK(apply(*batch, durable_slot));
  }
  ES_CHECK(schema_->log().sweep(root_));
  ES_CHECK(end_transaction());
  const auto changes_snapshot = [](const ports::Batch* batch) {
    return batch->snapshot.has_value() || batch->reset_log;
  };
  return std::ranges::any_of(batches, changes_snapshot) ? remove_unreferenced_snapshots()
                                                        : Status();
}

Status EdgeDb::end_transaction() {
  ++root_.transactions;
  ES_TRY(std::string sealed_root, schema_->end(root_));
  return pages_.commit(std::move(sealed_root));
}

Status EdgeDb::apply(const ports::Batch& batch, uint64_t durable_slot) {
  if (batch.reset_log) {
    root_.term = 0;
    root_.vote = 0;
    root_.snapshot = {};
    root_.lost_index = root_.lost_term = 0;
    schema_->log().restart_after(root_, root_.snapshot);
  }
  if (batch.snapshot) ES_CHECK(install(*batch.snapshot, durable_slot));
  if (batch.truncate_from) ES_CHECK(schema_->log().truncate_from(root_, *batch.truncate_from));
  for (const auto& entry : batch.entries) ES_CHECK(schema_->log().append(root_, entry));
  if (batch.compact_to) ES_CHECK(schema_->log().compact_to(root_, *batch.compact_to));
  if (batch.hard_state) {
    root_.term = batch.hard_state->term;
    root_.vote = batch.hard_state->vote;
    root_.lost_index = root_.lost_term = 0;  // raft stores it with its hard state
  }
  RecordTable& records = schema_->records();
  for (const auto& [name, value] : batch.records) {
    ES_CHECK(value ? records.put(root_, name, *value) : records.remove(root_, name));
  }
  return {};
}

Status EdgeDb::install(const ports::StoredSnapshot& snapshot, uint64_t durable_slot) {
  if (snapshot.index < root_.snapshot.index)
    return invalid("the snapshot is older than the one that is there");
  const uint64_t slot = durable_slot % kSnapshotSlots + 1;
  ES_TRY(root_.snapshot, write_snapshot(disk_, slot, aead_, snapshot));
  if (snapshot.index > root_.last_index) schema_->log().restart_after(root_, root_.snapshot);
  return {};
}

Status EdgeDb::remove_unreferenced_snapshots() {
  for (uint64_t slot = 1; slot <= kSnapshotSlots; ++slot) {
    if (slot != root_.snapshot.slot) ES_CHECK(disk_.remove(snapshot_name(slot)));
  }
  return {};
}

bool EdgeDb::wants_checkpoint() const {
  return pages_.wants_checkpoint() || root_.transactions <= kEagerCheckpointTransactions;
}

}  // namespace es::store
