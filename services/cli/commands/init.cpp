#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "core/model/manager_policy.h"
#include "services/cli/args/cluster_settings.h"
#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/args/values.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/join_lines.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

void declare_network_plan(Syntax& syntax, Json& body) {
  const auto number = [&body](const char* name) {
    return [&body, name](const std::string& text) -> Status {
      ES_TRY(body[name], parse_count(text));
      return {};
    };
  };
  syntax.value("data-path-port", "PORT", "UDP port for overlay network traffic (default 4789)",
               number("DataPathPort"));
  syntax.value("default-addr-pool-mask-length", "N", "Prefix length of each network (default 24)",
               number("SubnetSize"));
  syntax.value("default-addr-pool", "RANGE",
               "Address pool for networks; can be repeated (default 10.0.0.0/8)",
               [&body](const std::string& text) -> Status {
                 body["DefaultAddrPool"].push_back(text);
                 return {};
               });
}

// Returns the ID of this node. `has_new_key`: the cluster gets an unlock key, which is printed
// first.
Result<Json> request_init(Call& call, EngineClient& engine, Json body, bool has_new_key) {
  if (!has_new_key) return engine.post("/swarm/init", body);
  // A member refuses the request, and its user must not take a new key for the valid one.
  ES_TRY(const Json node, engine.get("/info"));
  const std::string state = text_at(node, "/Swarm/LocalNodeState");
  if (state != "inactive" && state != "pending")
    return unavailable("this node is already part of a swarm; run `edgeswarm leave` first");
  Json node_id;
  const auto send = [&](const std::string& key) -> Status {
    body["UnlockKey"] = key;
    ES_TRY(node_id, engine.post("/swarm/init", body));
    return {};
  };
  ES_CHECK(set_new_unlock_key(call.console, engine, false, send));
  call.console.out("\n");
  return node_id;
}

// Says which address a board with several has chosen. The token of an only manager has them all.
std::string address_lines(const std::string& token) {
  const std::vector<SocketAddress> all = identity::JoinToken::parse(token).value_or({}).managers;
  if (all.size() < 2) return {};
  std::vector<std::string> others;
  for (size_t i = 1; i < all.size(); ++i) others.push_back(all[i].ip);
  return "It advertises " + all.front().ip + " (see --advertise-addr). Boards can also join at " +
         joined_with(others, ", ") + ".\n\n";
}

}  // namespace

Result<int> init(Call& call) {
  Json body{{"ListenAddr", ""},
            {"AdvertiseAddr", ""},
            {"Availability", "active"},
            {"Spec", Json::object()}};
  const auto member = [&body](const char* name) {
    return [&body, name](const std::string& text) -> Status {
      body[name] = text;
      return {};
    };
  };
  Syntax syntax(call, {"init", "init --advertise-addr 192.168.1.10", "init --force-new-cluster"});
  syntax.value("advertise-addr", "IP[:PORT]",
               "Address at which other nodes reach this one (default: detected)",
               member("AdvertiseAddr"));
  syntax.value("listen-addr", "IP[:PORT]",
               "Address to listen on (default: the daemon's --listen-addr)", member("ListenAddr"));
  syntax.value("availability", "AVAILABILITY",
               "Node availability: active, pause or drain (default active)",
               [&body](const std::string& text) -> Status {
                 ES_CHECK(check_availability(text));
                 body["Availability"] = text;
                 return {};
               });
  bool force = false;
  syntax.flag(force, "force-new-cluster",
              "Make this node the only manager if most managers are permanently lost");
  Json spec = Json::object();
  declare_cluster_settings(syntax, spec);
  declare_network_plan(syntax, body);
  syntax.value("data-path-addr", "IP",
               "Address or interface for overlay traffic (default: the advertise address)",
               member("DataPathAddr"));
  if (const auto code = syntax.parse()) return *code;

  body["ForceNewCluster"] = force;
  body["Spec"] = spec;

  EngineClient engine(call.endpoint);
  const bool has_new_key = !force && flag_at(spec, "/EncryptionConfig/AutoLockManagers");
  ES_TRY(const Json node_id, request_init(call, engine, body, has_new_key));
  ES_TRY(const Json swarm, engine.get("/swarm"));
  call.console.out("Cluster created. This node (" + text_of(node_id) +
                   (force ? ") is its only manager.\n\n" : ") is its first manager.\n\n") +
                   address_lines(text_at(swarm, "/JoinTokens/Worker")) +
                   join_lines("worker", text_at(swarm, "/JoinTokens/Worker")) + "\n" +
                   join_lines("manager", text_at(swarm, "/JoinTokens/Manager")));
  const std::string kept = text_at(swarm, ("/Spec/Labels/" + std::string(kManagersLabel)).c_str());
  if (!kept.empty() && kept != "0")
    call.console.out("\nFor " + kept +
                     " managers, use this last command: workers are never promoted.\n");
  if (force && flag_at(swarm, "/Spec/EncryptionConfig/AutoLockManagers")) {
    call.console.out("\n");
    ES_CHECK(print_unlock_key(call.console, engine, false));
  }
  return kExitSuccess;
}

}  // namespace es::cli
