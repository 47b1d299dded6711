#pragma once
// Checks specifications independently of the cluster's state. For whole services, see command.h.

#include <string>

#include "core/base/result.h"
#include "core/base/time.h"
#include "core/model/cluster.h"
#include "core/model/container_spec.h"
#include "core/model/node.h"

namespace es::orchestrator {

// Each checks the whole specification. Errors: kInvalid.
Status validate(const NodeSpec& spec);
Status validate(const ClusterSpec& spec);
// `on_host_network`: the tasks use the network of their node. Errors: kInvalid.
Status validate_container(const ContainerSpec& container, bool on_host_network);
// Checks that a service's labels are small enough to be sent with each task, for its placeholders.
// Errors: kInvalid.
Status check_template_labels(const Labels& labels);
// Checks that `value` is between 0 and the longest duration. `what` names the setting in the
// message. Errors: kInvalid.
Status check_duration(const std::string& what, Duration value);

}  // namespace es::orchestrator
