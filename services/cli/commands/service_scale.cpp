
#include "core/base/printable.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/values.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/for_each_name.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

struct ScaleRequest {
  std::string service;
  uint64_t replicas = 0;
};

// As in Docker, the number sets the replicas of a service, or the completions of a job.
Status set_replicas(Json& service, const ScaleRequest& request) {
  Json& mode = service["Spec"]["Mode"];
  if (mode.contains("Replicated"))
    mode["Replicated"]["Replicas"] = request.replicas;
  else if (mode.contains("ReplicatedJob"))
    mode["ReplicatedJob"]["TotalCompletions"] = request.replicas;
  else
    return invalid(request.service +
                   ": scale can only be used with replicated or replicated-job mode");
  return {};
}

Result<std::vector<ScaleRequest>> parse_scale_requests(const std::vector<std::string>& words) {
  std::vector<ScaleRequest> requests;
  for (const std::string& word : words) {
    const KeyValue pair = split_key_value(word);
    if (pair.key.empty() || !pair.has_value)
      return invalid("\"" + word + "\": must be SERVICE=REPLICAS");
    const auto count = parse_count(pair.value);
    if (!count.ok()) return invalid("\"" + word + "\": REPLICAS " + count.error().message);
    requests.push_back({pair.key, *count});
  }
  return requests;
}

}  // namespace

Result<int> service_scale(Call& call) {
  WaitOptions options;
  std::vector<std::string> words;
  Syntax syntax(call, {"service scale web=5", "service scale web=5 db=1"});
  options.declare(syntax);
  syntax.arguments(words, 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  const auto requests = parse_scale_requests(words);
  if (!requests.ok()) return syntax.usage_error(requests.error().message);

  EngineClient engine(call.endpoint);
  std::vector<std::string> scaled;
  std::vector<std::string> names;
  for (const ScaleRequest& request : *requests) names.push_back(request.service);
  auto next = requests->begin();  // a name can occur twice
  const int code = for_each_name(call.console, names, [&](const std::string& name) -> Status {
    const ScaleRequest& request = *next++;
    ES_TRY(const UpdateResult changed,
           update_object(engine, "/services/" + path_escape(name),
                         [&](Json& service) { return set_replicas(service, request); }));
    for (const std::string& warning : changed.warnings) call.console.err(one_line(warning) + "\n");
    call.console.out(name + " scaled to " + std::to_string(request.replicas) + "\n");
    scaled.push_back(changed.id);
    return {};
  });
  for (const std::string& id : scaled) {
    if (!options.detach) ES_CHECK(wait_until_converged(call.console, engine, id, options.quiet));
  }
  return code;
}

}  // namespace es::cli
