#pragma once
// DirectoryRecords: which slots have used each host directory of this node, and with which image. The
// directory belongs to the user, so its record lies in the store. Only a restore reads it
// (docs/internals/design/volumes.md#copies).

#include <vector>

#include "core/agent/agent.h"
#include "core/node/storage/write_queue.h"
#include "core/wire/restore.h"

namespace es::node {

class DirectoryRecords {
 public:
  // The referenced objects must outlive this one.
  DirectoryRecords(WriteQueue& writes, const agent::Agent& agent)
      : writes_(writes), agent_(agent) {}

  void start(const ports::Loaded& loaded);
  // Call this after the agent has acted. It writes only if a record changes.
  void advance();
  const std::vector<wire::DirectoryRecord>& all() const { return records_; }

 private:
  WriteQueue& writes_;
  const agent::Agent& agent_;
  std::vector<wire::DirectoryRecord> records_;
};

}  // namespace es::node
