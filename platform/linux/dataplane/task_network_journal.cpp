// Keeps the network state for a next daemon that is locked, and applies it there
// (docs/internals/design/tasks.md#shutdown).

#include "platform/linux/dataplane/task_network.h"

namespace es::dataplane {

void TaskNetwork::keep_journal(bool is_wanted) {
  if (journal_.set_enabled(is_wanted) && has_state_) write_journal({}, {});
}

JournalRecord TaskNetwork::snapshot() const {
  const std::set<NodeId>& lost = names_.names().lost_nodes();
  JournalRecord all{names_.names().state(), {}, {lost.begin(), lost.end()}};
  for (wire::PeerRecord& node : overlay_.nodes()) all.put.emplace_back(std::move(node));
  return all;
}

void TaskNetwork::write_journal(const std::vector<wire::NetworkState>& state,
                                const std::vector<wire::NetworkStateId>& removed) {
  if (!journal_.is_enabled()) return;
  const std::set<NodeId>& lost = names_.names().lost_nodes();
  const Status written = journal_.write({state, removed, {lost.begin(), lost.end()}});
  if (!written.ok())
    log_.warn("cannot keep the network state for a locked daemon", {{"error", written.error()}});
}

// The kernel gets only the result, which it usually has already.
void TaskNetwork::replay_journal() {
  const std::vector<JournalRecord> records = journal_.read();
  if (records.empty()) return;
  for (const JournalRecord& record : records)
    static_cast<void>(update(record.put, record.removed, wire::NetworkStateScope::kDnsOnly).ok());
  for (const NodeId node : records.back().lost_nodes) mark_node(node, true);
  if (const Status applied = update({}, {}, wire::NetworkStateScope::kRestored); !applied.ok())
    log_.error("cannot apply the network state", {{"error", applied.error()}});
}

}  // namespace es::dataplane
