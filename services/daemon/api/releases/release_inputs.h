#pragma once
// ReleaseInputs: a request for a release, with the answers for which the daemon must wait.

#include "services/daemon/api/call.h"
#include "services/shared/schema/stack.h"

namespace es::daemon::api {

struct ReleaseInputs {
  schema::ReleaseRequest request;    // its services have their images, pinned as far as possible
  schema::ReleaseResponse response;  // what the client is told about the images
  std::vector<Volume> volumes;       // of this node, if a service has a mount
  std::multimap<std::string, NodeId> docker_volumes;  // by name; only if a stack has a new volume
  // By the name of the service: the loaded image that it is offered.
  std::map<std::string, OfferedBuild> builds;
  Labels origin_lines;  // By the name of a loaded image: the line that says when it was loaded.
  std::set<std::string> spread;              // the services with schema::kSpreadsMember
  std::map<std::string, PinRule> pin_rules;  // By the name of a service that gets no digest.
  wire::ReadingsByNode readings;  // Only if the plan needs the nodes' volumes, paths or builds.
};

// Chooses and resolves the images, and lists the volumes. Then calls `done`, unless it has responded
// with an error. Pre: this node is a manager.
void gather_inputs(const CallPtr& call, schema::ReleaseRequest request,
                   std::function<void(const std::shared_ptr<ReleaseInputs>&)> done);

}  // namespace es::daemon::api
