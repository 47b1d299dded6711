// `edgeswarm system dial-stdio`: the end on the board of a connection over ssh, for our client and
// for Docker's.

#include <unistd.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/endpoint.h"
#include "services/cli/client/pump.h"
#include "services/cli/commands/all.h"

namespace es::cli {

Result<int> system_dial_stdio(Call& call) {
  Syntax syntax(call, {"system dial-stdio"});
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(const os::FileHandle daemon, connect_endpoint(call.endpoint));
  const auto print = [](std::string_view bytes) {
    return os::write_all(STDOUT_FILENO, bytes) ? Status()
                                               : os::os_error("cannot write to standard output");
  };
  ES_CHECK(pump({{STDIN_FILENO, daemon.get()}, {daemon.get(), -1, print}}, STDOUT_FILENO));
  return kExitSuccess;
}

}  // namespace es::cli
