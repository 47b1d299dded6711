#include "services/cli/client/network_names.h"

#include "services/cli/client/document.h"

namespace es::cli {

Result<std::string> network_name(EngineClient& engine, const std::string& name_or_id) {
  ES_TRY(const json::Json network, engine.get("/networks/" + path_escape(name_or_id)));
  return text_at(network, "/Name");
}

Status use_network_names(EngineClient& engine, json::Json& spec) {
  if (value_at(spec, "/TaskTemplate/Networks").empty()) return {};
  for (json::Json& one : spec["TaskTemplate"]["Networks"]) {
    ES_TRY(one["Target"], network_name(engine, text_at(one, "/Target")));
  }
  return {};
}

}  // namespace es::cli
