#pragma once
// ClusterNodes: how a backup reaches the nodes of a cluster, through one manager.

#include <map>

#include "services/client/backup/part.h"
#include "services/client/console/console.h"
#include "services/client/engine/engine_client.h"

namespace es::client::backup {

class ClusterNodes {
 public:
  // The references outlive this object. `self` is the node of `endpoint`.
  ClusterNodes(const Console& console, const std::string& endpoint, NodeId self)
      : console_(console), endpoint_(endpoint), self_(self) {}

  NodeId self() const { return self_; }
  // For another node, it allows only the requests of wire::NodeAccess.
  EngineClient engine_of(NodeId node) const;
  // Returns true, after a pause, if the node of `part` was silent and has attempts left. A node that
  // is down gets none.
  bool should_retry(const Part& part, const Error& error);

 private:
  const Console& console_;
  const std::string& endpoint_;
  const NodeId self_;
  std::map<NodeId, int> failed_attempts_;
};

}  // namespace es::client::backup
