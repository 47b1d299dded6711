#pragma once
// Checks specifications independently of the cluster's state. For whole services, see command.h.

#include <string>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/model/container_spec.h"
#include "core/model/node.h"

namespace es::orchestrator {

// Errors (of all functions below): kInvalid.
Status validate(const NodeSpec& spec);
Status validate(const ClusterSpec& spec);
// `on_host_network`: the tasks use the network of their node.
Status validate_container(const ContainerSpec& container, bool on_host_network);
// The labels of a service are small enough to be sent with each task, for its placeholders.
Status check_readable(const Labels& labels);
// `what` names the setting in the message.
Status check_duration(const std::string& what, Duration value);

}  // namespace es::orchestrator
