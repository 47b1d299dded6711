// context create, update, ls, use and rm

#include <algorithm>
#include <cstdlib>

#include "core/base/text.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/for_each_name.h"
#include "services/client/console/listing.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"

namespace es::client::cli {

namespace {

Result<int> store_context(Call& call, Syntax& syntax, bool is_new) {
  bool resets = false;
  if (!is_new)
    syntax.flag(resets, "reset", "Trust the cluster and the managers that its boards have now");
  auto& words = syntax.arguments(is_new ? 2 : 1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;
  if (words.size() == 1 && !resets) return syntax.usage_error("name its boards, or use --reset");
  const std::string& name = words.front();
  if (const Status valid = check_context_name(name); !valid.ok())
    return syntax.usage_error("\"" + name + "\": " + valid.error().message);
  std::vector<std::string> endpoints;
  for (size_t i = 1; i < words.size(); ++i) {
    const auto endpoint = parse_endpoint(words[i]);
    if (!endpoint.ok())
      return syntax.usage_error("\"" + words[i] + "\": " + endpoint.error().message);
    if (std::ranges::count(endpoints, *endpoint) == 0) endpoints.push_back(*endpoint);
  }

  ES_TRY(Contexts contexts, Contexts::load());
  if (!is_new) ES_CHECK(contexts.endpoints_of(name));
  if (is_new && contexts.endpoints.contains(name))
    return invalid("the context " + name + " exists; `edgeswarm context update` changes it");
  if (!endpoints.empty()) contexts.endpoints[name] = std::move(endpoints);
  ClusterPin& pin = contexts.pins[name];
  std::erase_if(pin.nodes, [&](const auto& one) {
    return std::ranges::count(contexts.endpoints[name], one.first) == 0;
  });
  std::erase_if(pin.proven, [&](const std::string& one) { return !pin.nodes.contains(one); });
  // The proof stays, so that the boards at new addresses must be those of the same site.
  if (pin.nodes.empty()) pin = {{}, {}, {}, pin.has_new_boards, pin.proof, {}, pin.unasked};
  if (resets) pin = {};
  ES_CHECK(contexts.save());
  call.console.out(name + "\n");
  return kExitSuccess;
}

void warn_of_overriding_variables(const Console& console) {
  for (const char* name : {"EDGESWARM_HOST", "EDGESWARM_CONTEXT"}) {
    if (const char* value = std::getenv(name); value != nullptr && *value != '\0')
      return console.warn("WARNING: $" + std::string(name) + " overrides the current context\n");
  }
}

}  // namespace

Result<int> context_create(Call& call) {
  Syntax syntax(call, {"context create home ssh://pi@pi-1 ssh://pi@pi-2 ssh://pi@pi-3"});
  return store_context(call, syntax, true);
}

Result<int> context_update(Call& call) {
  Syntax syntax(call,
                {"context update home ssh://pi@pi-1 ssh://pi@pi-4", "context update --reset home"});
  return store_context(call, syntax, false);
}

Result<int> context_ls(Call& call) {
  bool quiet = false;
  std::string format;
  Syntax syntax(call, {"context ls"});
  syntax.flag(quiet, "q,quiet", "Show only names");
  declare_format(syntax, format);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(Contexts contexts, Contexts::load());
  ES_TRY(contexts.endpoints[kDefaultContext], contexts.endpoints_of(kDefaultContext));
  Listing listing;
  listing.columns = {{"Name", "NAME", false},
                     {"MarkedName", "NAME"},
                     {"Endpoints", "ENDPOINTS", true, 20},
                     {"Current", "CURRENT", false}};
  for (auto& [name, endpoints] : contexts.endpoints) {
    for (std::string& endpoint : endpoints) endpoint = endpoint_url(endpoint);
    const bool is_current = name == contexts.current;
    listing.rows.push_back({name, name + (is_current ? " *" : ""), joined_with(endpoints, " "),
                            is_current ? "true" : "false"});
  }
  if (quiet)
    call.console.out(listing.ids());
  else
    ES_CHECK(listing.print(call.console, format));
  if (!quiet && format.empty()) warn_of_overriding_variables(call.console);
  return kExitSuccess;
}

Result<int> context_use(Call& call) {
  Syntax syntax(call, {"context use home", "context use default"});
  auto& names = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(Contexts contexts, Contexts::load());
  ES_CHECK(contexts.endpoints_of(names[0]));
  contexts.current = names[0];
  ES_CHECK(contexts.save());
  call.console.out(names[0] + "\n");
  warn_of_overriding_variables(call.console);
  return kExitSuccess;
}

Result<int> context_rm(Call& call) {
  Syntax syntax(call, {"context rm home"});
  auto& names = syntax.arguments(1, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(Contexts contexts, Contexts::load());
  return for_each_name(call.console, names, [&](const std::string& name) -> Status {
    ES_CHECK(contexts.endpoints_of(name));
    ES_CHECK(check_context_name(name));
    contexts.endpoints.erase(name);
    const bool was_current = contexts.current == name;
    if (was_current) contexts.current = kDefaultContext;
    ES_CHECK(contexts.save());
    call.console.out(name + "\n");
    if (was_current) call.console.err("The current context is now default.\n");
    return {};
  });
}

}  // namespace es::client::cli
