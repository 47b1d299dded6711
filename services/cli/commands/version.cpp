#include "services/version/version.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/inspect.h"
#include "services/json/json.h"

namespace es::cli {

Result<int> version(Call& call) {
  InspectOptions options;
  Syntax syntax(call, {"version", "version --format '{{.Server.Version}}'"});
  options.declare(syntax, false);
  if (const auto code = syntax.parse()) return *code;

  // Client and daemon are the same program, unless it was replaced while the daemon ran.
  if (options.format.empty()) call.console.out(pretty_line(0, "Client", version::kVersion, 18));
  EngineClient engine(call.endpoint);
  ES_TRY(const Json document, engine.get("/version"));
  if (!options.format.empty()) {
    // Like Docker's client: one object for the client, and one for the server.
    Json both{{"Client", {{"Version", version::kVersion}}}, {"Server", document}};
    both["Server"]["APIVersion"] = document.value("ApiVersion", "");
    ES_CHECK(print_document(call.console, both, options.format));
    return kExitSuccess;
  }
  call.console.out(
      pretty_line(0, "Daemon", text_at(document, "/Version"), 18) +
      pretty_line(1, "API version",
                  text_at(document, "/ApiVersion") + " (minimum " +
                      text_at(document, "/MinAPIVersion") + ")",
                  18) +
      pretty_line(1, "Git commit", text_at(document, "/GitCommit"), 18) +
      pretty_line(1, "Built", text_at(document, "/BuildTime"), 18) +
      pretty_line(1, "OS/Arch", text_at(document, "/Os") + "/" + text_at(document, "/Arch"), 18) +
      pretty_line(1, "Kernel", text_at(document, "/KernelVersion"), 18));
  // The first component is the daemon itself.
  if (const Json& runtime = value_at(document, "/Components/1"); !runtime.is_null()) {
    call.console.out(pretty_line(
        1, "Runtime", text_at(runtime, "/Name") + " " + text_at(runtime, "/Version"), 18));
  }
  return kExitSuccess;
}

}  // namespace es::cli
