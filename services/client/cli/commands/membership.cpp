// The commands with which a node enters and leaves a cluster.

#include <fcntl.h>
#include <unistd.h>

#include <string>

#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "core/model/manager_policy.h"
#include "services/client/cli/args/cluster_settings.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/retired_tokens.h"
#include "services/client/progress/admission.h"
#include "services/client/progress/wait.h"
#include "services/client/spec/values.h"
#include "services/shared/json/json.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/join.h"

namespace es::client::cli {

namespace {

std::string join_lines(const std::string& role, const std::string& token) {
  return "To add a " + role + ", run this command on the other board:\n\n    edgeswarm join " +
         token + "\n";
}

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

constexpr size_t kMaxAddresses = 16;      // more than a cluster needs managers
constexpr size_t kMaxTokenBytes = 4'096;  // must exceed a token with kMaxTokenAddresses addresses

constexpr Duration kUnfenceTimeout = seconds(30);  // covers an election and the leader's challenge
// An only manager admits itself at once, and then learns of the other board from a worker.
constexpr Duration kUnfenceSettleTime = seconds(3);

// Returns the first word of a file, or of standard input for "-". Errors: kIo, kInvalid.
Result<std::string> read_token(const std::string& path) {
  const std::string name = path == "-" ? "standard input" : path;
  ES_TRY(const std::string text, read_text_input(path, kMaxTokenBytes));
  constexpr const char* kBlanks = " \t\r\n";
  const size_t from = text.find_first_not_of(kBlanks);
  if (from == text.npos) return invalid("no token found in " + name);
  return text.substr(from, text.find_first_of(kBlanks, from) - from);
}

}  // namespace

Result<int> init(Call& call) {
  Json body;
  std::string advertise_address;
  std::string listen_address;
  std::string data_path;
  Syntax syntax(call, {"init", "init --advertise-addr 192.168.1.10", "init --force-new-cluster"});
  declare_node_addresses(syntax, advertise_address, listen_address);
  std::string availability = "active";
  declare_availability(syntax, availability);
  bool force = false;
  syntax.flag(force, "force-new-cluster",
              "Make this node the only manager if most managers are permanently lost");
  Json spec = Json::object();
  declare_cluster_settings(syntax, spec);
  declare_network_plan(syntax, body);
  syntax.text(data_path, "data-path-addr", "IP",
              "Address or interface for overlay traffic (default: the advertise address)");
  if (const auto code = syntax.parse()) return *code;

  body["ListenAddr"] = listen_address;
  body["AdvertiseAddr"] = advertise_address;
  if (!data_path.empty()) body["DataPathAddr"] = data_path;
  body["Availability"] = availability;
  body["ForceNewCluster"] = force;
  // A forced cluster keeps the settings of the old one.
  if (!force && !spec["Labels"].contains(kManagersLabel))
    spec["Labels"][kManagersLabel] = kManagersOfNewCluster;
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

Result<int> join(Call& call) {
  schema::JoinRequest body;
  Syntax syntax(call,
                {"join ESWTKN-1-…", "join ESWTKN-1-… 192.168.1.10:2377", "join - < token.txt"});
  std::string token_file;
  declare_node_addresses(syntax, body.advertise_address, body.listen_address);
  std::string availability = "active";
  declare_availability(syntax, availability);
  syntax.text(body.data_path, "data-path-addr", "IP",
              "Address or interface for overlay traffic (default: the advertise address)");
  syntax.text(body.token, "token", "TOKEN", "Join token, instead of the TOKEN argument");
  syntax.text(token_file, "token-file", "FILE",
              "Read the token from FILE, to keep it out of the process list "
              "(TOKEN \"-\": read standard input)");
  auto& words = syntax.arguments(0, kMaxAddresses + 1);
  if (const auto code = syntax.parse()) return *code;
  if (!token_file.empty()) {
    ES_TRY(body.token, read_token(token_file));
  } else if (body.token.empty()) {
    if (words.empty())
      return syntax.usage_error(
          "missing TOKEN; to get one, run `edgeswarm join-token worker` on a manager");
    body.token = words.front();
    if (words.front() == "-") {
      ES_TRY(body.token, read_token("-"));
    }
    words.erase(words.begin());
  }
  body.addresses = words;
  from_string(availability, body.availability);

  EngineClient engine(call.endpoint);
  ES_TRY(const auto response,
         read_as<schema::JoinResponse>(engine.post("/edgeswarm/v1/join", json::write(body))));
  call.console.out("This node joined the cluster as a " +
                   std::string(response.is_manager ? "manager" : "worker") + ".\n");
  const auto token = identity::JoinToken::parse(body.token);
  if (token.ok() && token->role == NodeRole::kManager && !response.is_manager)
    call.console.out("It is a candidate: the cluster promotes it when it needs a manager.\n");
  return kExitSuccess;
}

Result<int> join_token(Call& call) {
  bool quiet = false;
  bool rotate = false;
  Syntax syntax(call, {"join-token worker", "join-token --rotate manager", "join-token -q worker"});
  syntax.flag(quiet, "q,quiet", "Show only the token");
  syntax.flag(rotate, "rotate", "Replace the token; the old one stops working");
  auto& roles = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  const std::string role = roles.front();
  if (role != "worker" && role != "manager")
    return syntax.usage_error("\"" + role + "\": must be worker or manager");

  EngineClient engine(call.endpoint);
  const char* const place = role == "worker" ? "/JoinTokens/Worker" : "/JoinTokens/Manager";
  if (rotate) {
    const std::string old = text_at(engine.get("/swarm").value_or({}), place);
    ES_CHECK(
        update_cluster(engine, {}, role == "worker" ? "rotateWorkerToken" : "rotateManagerToken"));
    note_retired_token(identity::JoinToken::parse(old).value_or({}).secret);
    if (!quiet) call.console.out("Successfully rotated " + role + " join token.\n\n");
  }
  ES_TRY(const Json swarm, engine.get("/swarm"));
  const std::string token = text_at(swarm, place);
  if (token.empty()) {
    return precondition(
        "a socket that is bound read-only (:ro) shows no token; run this command on a manager");
  }
  call.console.out(quiet ? token + "\n" : join_lines(role, token));
  return kExitSuccess;
}

Result<int> leave(Call& call) {
  bool force = false;
  Syntax syntax(call, {"leave", "leave --force"});
  syntax.flag(force, "f,force",
              "Leave even if this node is a manager. "
              "If it is the last one, the cluster's state is deleted");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_CHECK(engine.post("/swarm/leave" + query({{"force", force ? "1" : ""}})));
  call.console.out("This node left the cluster.\n");
  return kExitSuccess;
}

Result<int> node_unfence(Call& call) {
  Syntax syntax(call, {"node unfence"});
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_CHECK(engine.remove("/edgeswarm/v1/fence"));
  sleep_for(kUnfenceSettleTime);
  ES_TRY(const schema::Admission admission, await_admission(engine, kUnfenceTimeout));
  if (admission.is_fenced)
    return conflict(
        "the other board is still on, so this one is fenced again; switch the other off, and "
        "repeat the command");
  if (admission.node.empty())
    return conflict(
        "the node of this board was removed from the cluster; its volumes are still here. Run "
        "`edgeswarm leave`, and join it again");
  if (!admission.is_admitted)
    return unavailable(
        "this board is no longer fenced, but no leader has answered yet; start the other managers. "
        "If they are lost, run `edgeswarm init --force-new-cluster` on a board that was one");
  call.console.out(
      "This board is in the cluster again.\nFlash the other card anew: after a power cut, it could "
      "be first again.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
