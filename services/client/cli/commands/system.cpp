// The commands about the daemon itself.

#include <unistd.h>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/failover.h"
#include "services/client/console/document.h"
#include "services/client/console/human.h"
#include "services/client/console/inspect.h"
#include "services/client/engine/endpoint.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/pump.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

std::string event_line(const Json& event) {
  std::vector<std::string> attributes;
  for (const auto& [name, value] : value_at(event, "/Actor/Attributes").items())
    attributes.push_back(name + "=" + text_of(value));
  std::string line = json::rfc3339({number_at(event, "/timeNano")});
  for (const char* pointer : {"/Type", "/Action", "/Actor/ID"})
    line += " " + text_at(event, pointer);
  return one_line(line + " (" + joined_with(attributes, ", ") + ")") + "\n";
}

}  // namespace

Result<int> system_events(Call& call) {
  std::vector<std::string> filters;
  std::string format;
  std::string since;
  std::string until;
  Syntax syntax(call, {"events", "events --since 1h --until 0s --filter type=service"});
  syntax.texts(filters, "f,filter", "KEY=VALUE", "Show only events that match");
  syntax.text(format, "format", "FORMAT",
              "Output format: json, or a template such as '{{.Action}}'");
  syntax.text(since, "since", "TIME", "Show events since a timestamp or duration, such as 42m");
  syntax.text(until, "until", "TIME", "Show events until a timestamp or duration, such as 10m");
  if (const auto code = syntax.parse()) return *code;
  for (std::string* time : {&since, &until}) {
    const auto parameter = time_parameter(*time, call.console.now());
    if (!parameter.ok()) return syntax.usage_error(*time + ": " + parameter.error().message);
    *time = *parameter;
  }

  // Another manager has seen the same events of the cluster, at about the same times.
  use_any_manager(call);
  std::string resume_at = since;
  if (!call.failover_context.empty() && since.empty()) {
    ES_TRY(const Json info, EngineClient(call.endpoint).get("/info"));
    resume_at = text_at(info, "/SystemTime");
  }
  const auto print = [&](const Json& event) {
    resume_at = json::rfc3339({number_at(event, "/timeNano") + 1});
    if (!format.empty()) return print_document(call.console, event, format);
    call.console.out(event_line(event));
    return Status();
  };
  ES_CHECK(follow_across_managers(call, [&] {
    const Status ended = EngineClient(call.endpoint)
                             .follow("GET",
                                     "/events" + query({{"since", resume_at},
                                                        {"until", until},
                                                        {"filters", filters_document(filters)}}),
                                     print);
    const bool is_early = ended.ok() && until.empty() && !call.failover_context.empty();
    return is_early ? unavailable("the daemon has stopped") : ended;
  }));
  return kExitSuccess;
}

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

// `edgeswarm system dial-stdio`: the end on the board of a connection over ssh, for our client and
// for Docker's.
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

}  // namespace es::client::cli
