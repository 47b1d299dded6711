#include "services/client/backup/cluster_nodes.h"

#include "core/base/printable.h"
#include "services/client/engine/upgrade.h"
#include "services/client/progress/wait.h"

namespace es::client::backup {

namespace {

// A manager waits only 2 s for another node, which suits a person at a terminal. A backup runs
// unattended, and must outlast a busy card or a hiccup of the link.
constexpr int kMaxBackupAttempts = 10;
constexpr Duration kBackupRetryInterval = seconds(1);

}  // namespace

EngineClient ClusterNodes::engine_of(NodeId node) const {
  if (node == self_) return EngineClient(endpoint_);
  return EngineClient(http::Client::Connect([this, node] {
    return upgrade(EngineClient(endpoint_),
                   "/edgeswarm/v1/nodes/" + node.to_string() + "/backup-stream", "");
  }));
}

bool ClusterNodes::should_retry(const Part& part, const Error& error) {
  if (error.reason != Reason::kNodeTimeout || ++failed_attempts_[part.node] >= kMaxBackupAttempts)
    return false;
  console_.err(one_line(part.hostname) + " does not answer; trying again\n");
  sleep_for(kBackupRetryInterval);
  return true;
}

}  // namespace es::client::backup
