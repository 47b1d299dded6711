#pragma once
// Converts a scenario's options to the specification of a service or the description of a node.

#include "core/model/node.h"
#include "core/model/service.h"
#include "tests/scenario/line.h"
#include "tests/sim/scripted_runtime.h"

namespace es::scenario {

// Takes the options of `service` and `update` out of the line. Missing options keep their value in
// `spec`; a list in the line replaces the old one. Errors: kInvalid.
Status take_service_options(Line& line, ServiceSpec& spec);

// Takes mode=, max_concurrent=, total= and replicas= out of the line. A service's mode cannot
// change.
Status take_mode(Line& line, ServiceMode& mode);

// Takes exits=, healthy=, their after=, and sickens= out of a line of `runtime`.
Status take_outcome(Line& line, sim::Behaviour& behaviour);

// Takes cpus=, memory=, arch=, os=, encrypts=, ipv6=, engine.KEY= and generic.KIND= out of the
// line.
Result<NodeDescription> take_description(Line& line);

// Takes availability=, role= and label.KEY= out of the line. Errors: kInvalid.
Status take_node_options(Line& line, NodeSpec& spec);

}  // namespace es::scenario
