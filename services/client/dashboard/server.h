#pragma once
// The web server of the dashboard (docs/internals/design/operation.md#status).

#include "core/model/address.h"
#include "services/client/console/console.h"

namespace es::client {

// Prints the address of the page, and serves it until the process ends. Without a `token_file`, the
// address is a new one. Errors: those of the daemon at `endpoint`, of the file, and of listening.
Status serve_dashboard(const Console& console, const std::string& endpoint,
                       const SocketAddress& listen, const std::string& token_file);

}  // namespace es::client
