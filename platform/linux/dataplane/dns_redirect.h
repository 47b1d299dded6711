#pragma once
// Redirects port 53 to the name server of a task (platform/linux/dns/name_server.h).

#include "core/base/result.h"

namespace es::dataplane {

// Lets programs in the network namespace of the calling thread reach the name server at port 53,
// while a program of the task can still bind this port. Errors: kIo.
Status redirect_dns_port();

}  // namespace es::dataplane
