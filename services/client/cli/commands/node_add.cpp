// `edgeswarm node add`: see docs/internals/design/operation.md#laptops. Each step first looks at
// what is there, so that the command can be repeated after any failure.

#include <algorithm>

#include "core/base/version_order.h"
#include "core/model/key_list.h"
#include "core/model/manager_policy.h"
#include "services/client/bundles/packing.h"
#include "services/client/cli/args/cluster_settings.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/cli/remote/copied_card.h"
#include "services/client/cli/remote/installation.h"
#include "services/client/cli/remote/manager_count.h"
#include "services/client/console/document.h"
#include "services/client/engine/change.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/published_release.h"
#include "services/client/engine/signing_key.h"
#include "services/client/progress/wait.h"
#include "services/shared/bundle/key_list.h"
#include "services/shared/json/write.h"
#include "services/shared/schema/join.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

constexpr const char* kFirstContext = "cluster";
// A new manager must write all of the state to its card.
constexpr Duration kPromotionWaitTimeout = seconds(30);

struct NodeAddOptions {
  bool is_manager = false;
  bool is_worker = false;
  bool skips_key = false;
  std::string package;
  std::string advertise_address;
};

class NodeAddition {
 public:
  NodeAddition(Call& call, SshUrl url, NodeAddOptions options)
      : call_(call), url_(std::move(url)), board_(url_.to_string()), options_(std::move(options)) {}

  Status run();

 private:
  enum class Membership { kNone, kWorker, kCandidate, kManager };

  Status find_cluster();
  Status check_logins(const std::vector<std::string>& endpoints) const;
  Status find_local_cluster(const Contexts& contexts);
  Result<Membership> check_membership(const Json& info) const;
  Result<std::string> key_setting(const std::string& manager) const;
  // These three return what the board is afterwards.
  Result<Membership> create_cluster() const;
  Result<Membership> join_cluster() const;
  Result<Membership> change_role(Membership membership, const std::string& node_id) const;
  Status add_to_context(Membership membership) const;
  void await_promotion() const;
  void say(const std::string& text) const { call_.console.out(url_.host + " " + text + ".\n"); }

  Call& call_;
  const SshUrl url_;
  const std::string board_;  // its endpoint
  const NodeAddOptions options_;
  std::string manager_;    // an endpoint; empty: the board is the first
  std::string context_;    // that gets the board; empty: none
  ManagerCount managers_;  // of the cluster before this command
};

// Without a context, the command may be running on a node of the cluster.
Status NodeAddition::find_local_cluster(const Contexts& contexts) {
  const Json info = EngineClient(call_.endpoint).get("/info").value_or({});
  if (!text_at(info, "/Swarm/NodeID").empty()) {
    manager_ = call_.endpoint;
    return {};
  }
  context_ = kFirstContext;
  if (contexts.endpoints.empty()) return {};
  return invalid(
      "no context is selected; use --context with the name of an existing one, "
      "or with a new name to create another cluster");
}

// A context with several boards asks for no password, so its second board also changes how commands
// log in to the first. `endpoints` are those that the context has now.
Status NodeAddition::check_logins(const std::vector<std::string>& endpoints) const {
  ES_CHECK(check_login(url_));
  if (endpoints.size() > 1 || !is_ssh_endpoint(endpoints.front())) return {};
  ES_TRY(const SshUrl first, SshUrl::parse(endpoints.front()));
  return check_login(first);
}

Status NodeAddition::find_cluster() {
  if (!call_.context) {
    if (call_.endpoint != board_) manager_ = call_.endpoint;
    return {};
  }
  ES_TRY(const Contexts contexts, Contexts::load());
  context_ = call_.context->empty() ? contexts.selected() : *call_.context;
  if (context_ == kDefaultContext) {
    context_.clear();
    return find_local_cluster(contexts);
  }
  ES_CHECK(check_context_name(context_));
  const std::vector<std::string> endpoints = contexts.endpoints_of(context_).value_or({});
  if (endpoints.empty() || endpoints == std::vector{board_}) return {};
  if (const Status checked = check_logins(endpoints); !checked.ok())
    return unavailable(checked.error().message + "; nothing was changed");
  ES_TRY(const SelectedBoard found, find_manager(context_));
  if (!found.refusal.empty()) return unavailable(found.refusal + "; nothing was changed");
  manager_ = found.endpoint;
  return {};
}

// Fails if the board belongs to another cluster.
Result<NodeAddition::Membership> NodeAddition::check_membership(const Json& info) const {
  if (text_at(info, "/Swarm/LocalNodeState") == "locked")
    return invalid(url_.host + " is locked; run `edgeswarm -H " + board_ + " unlock`");
  const std::string id = text_at(info, "/Swarm/NodeID");
  if (id.empty()) return Membership::kNone;
  if (manager_.empty()) {
    if (flag_at(info, "/Swarm/ControlAvailable")) return Membership::kManager;
  } else {
    const auto node = EngineClient(manager_).get("/nodes/" + path_escape(id));
    if (node.ok()) {
      if (text_at(*node, "/Spec/Role") == "manager") return Membership::kManager;
      const std::string mark = "/Spec/Labels/" + std::string(kManagerCandidateLabel);
      return text_at(*node, mark.c_str()) == "true" ? Membership::kCandidate : Membership::kWorker;
    }
    if (node.error().code != Errc::kNotFound) return node.error();
  }
  return conflict(url_.host + " is in another cluster; run `edgeswarm -H " + board_ +
                  " leave` first");
}

// In a cluster with a key list, the key of this laptop may be revoked, now or later, so the board
// trusts the list's root key instead. `manager` is an endpoint, or empty for a new cluster.
Result<std::string> NodeAddition::key_setting(const std::string& manager) const {
  EngineClient engine(manager);
  engine.set_accepts_stale(
      true);  // A second laptop needs its context most when the quorum is lost.
  const auto stored = manager.empty()
                          ? SignedKeyList()
                          : read_as<SignedKeyList>(engine.get("/edgeswarm/v1/key-list"));
  if (!stored.ok() && stored.error().code != Errc::kNotFound) return stored.error();
  if (stored.ok() && stored->version != 0) {
    const auto list = es::bundle::parse_key_list(stored->text, "");
    if (!list.ok()) return prefixed("the cluster ", list.error());
    return "root-key = " + list->root_key;
  }
  if (user_config_directory().empty()) return std::string();
  return bundles::key_setting(call_.console, default_key_file());
}

Result<NodeAddition::Membership> NodeAddition::create_cluster() const {
  Json body;
  body["AdvertiseAddr"] = options_.advertise_address;
  body["Spec"]["Labels"][kManagersLabel] = kManagersOfNewCluster;
  ES_CHECK(EngineClient(board_).post("/swarm/init", body));
  say("is the first manager of a new cluster");
  return Membership::kManager;
}

// The token travels in the bodies of requests, so it is in no process list and no file.
Result<NodeAddition::Membership> NodeAddition::join_cluster() const {
  const bool is_needed =
      managers_.is_automatic() && managers_.policy.needs_candidate(managers_.present);
  const bool may_manage = options_.is_manager || (is_needed && !options_.is_worker);
  ES_TRY(const Json cluster, EngineClient(manager_).get("/swarm"));
  schema::JoinRequest request;
  request.token = text_at(cluster, may_manage ? "/JoinTokens/Manager" : "/JoinTokens/Worker");
  request.advertise_address = options_.advertise_address;
  ES_TRY(const auto joined, read_as<schema::JoinResponse>(EngineClient(board_).post(
                                "/edgeswarm/v1/join", json::write(request))));
  if (joined.is_manager) {
    say("joined the cluster as a manager");
    return Membership::kManager;
  }
  say(may_manage ? "joined the cluster as a candidate for manager"
                 : "joined the cluster as a worker");
  return may_manage ? Membership::kCandidate : Membership::kWorker;
}

// A member keeps its role, unless a flag names another.
Result<NodeAddition::Membership> NodeAddition::change_role(Membership membership,
                                                           const std::string& node_id) const {
  const auto name_of = [](Membership one) -> std::string {
    return one == Membership::kManager     ? "manager"
           : one == Membership::kCandidate ? "candidate"
                                           : "worker";
  };
  Membership wanted = options_.is_worker ? Membership::kWorker : membership;
  if (membership == Membership::kWorker && options_.is_manager)
    wanted = managers_.is_automatic() ? Membership::kCandidate : Membership::kManager;
  if (wanted == membership) {
    say("is already a " + name_of(membership));
    return membership;
  }
  if (membership == Membership::kManager)
    return invalid(url_.host + " is a manager; `edgeswarm node demote` makes it a worker");
  EngineClient manager(manager_);
  ES_CHECK(update_object(manager, "/nodes/" + path_escape(node_id), [&](Json& node) {
    if (wanted == Membership::kManager)
      node["Spec"]["Role"] = "manager";
    else
      node["Spec"]["Labels"][kManagerCandidateLabel] =
          wanted == Membership::kCandidate ? "true" : "false";
    return Status();
  }));
  say("was a " + name_of(membership) + ", and is now a " + name_of(wanted));
  return wanted;
}

// The leader promotes with or without this command, which only tells the user what has happened.
void NodeAddition::await_promotion() const {
  const size_t kept = managers_.policy.count;
  if (!managers_.is_automatic()) return;
  for (Polling poll(kPromotionWaitTimeout); poll.next();) {
    const Result<ManagerCount> now = fetch_manager_count(manager_);
    if (!now.ok()) continue;
    if (now->reachable >= kept)
      return call_.console.out("The cluster has its " + std::to_string(kept) + " managers.\n");
    if (now->down > 0 || now->policy.needs_candidate(now->present)) break;
  }
  call_.console.out("The cluster promotes candidates when enough are ready; it keeps " +
                    std::to_string(kept) + " managers.\n");
}

Status NodeAddition::add_to_context(Membership membership) const {
  if (context_.empty()) return {};
  // Again, because the installation takes long, and others may have added boards meanwhile.
  ES_TRY(Contexts contexts, Contexts::load());
  std::vector<std::string>& endpoints = contexts.endpoints[context_];
  ES_TRY(const Json info, EngineClient(board_).get("/info"));
  ClusterPin& pin = contexts.pins[context_];
  if (manager_.empty()) pin = {};  // the board is the whole cluster
  const std::string id = text_at(info, "/Swarm/NodeID");
  // A new card at the address of a manager must give its own proof.
  if (std::exchange(pin.nodes[board_], id) != id) std::erase(pin.proven, board_);
  if (std::ranges::count(endpoints, board_) > 0) return contexts.save();
  const bool is_new = endpoints.empty();
  // Managers and candidates come first, so that a command seldom has to ask a worker.
  const size_t position = membership != Membership::kWorker
                              ? std::min(managers_.present, endpoints.size())
                              : endpoints.size();
  endpoints.insert(endpoints.begin() + static_cast<ptrdiff_t>(position), board_);
  if (is_new) contexts.current = context_;
  ES_CHECK(contexts.save());
  if (is_new) call_.console.out("Commands now go to the new context \"" + context_ + "\".\n");
  return {};
}

Status NodeAddition::run() {
  // Before anything changes on the board: the cluster can take it, and it belongs to no other.
  ES_CHECK(find_cluster());
  Installation wanted{options_.package, version::kVersion, {}};
  if (manager_.empty() && options_.is_worker)
    return invalid("the first board of a cluster is a manager; omit --worker");
  if (!manager_.empty()) {
    ES_TRY(managers_, fetch_manager_count(manager_));
    ES_TRY(const Json info, EngineClient(manager_).get("/info"));
    // After an upgrade, the cluster may refuse a board with the version of this client.
    wanted.version = std::max(wanted.version, text_at(info, "/ServerVersion"), is_older_version);
  }
  ES_TRY(const BoardSystem system, inspect_board(url_));
  ES_TRY(const Membership before,
         check_membership(system.has_edgeswarm ? EngineClient(board_).get("/info").value_or({})
                                               : Json()));
  if (before != Membership::kNone)
    ES_CHECK(check_not_copied(call_.console, board_, manager_, context_));
  if (!options_.skips_key) {
    ES_TRY(wanted.key_setting, key_setting(before == Membership::kManager ? board_ : manager_));
  }
  wanted.is_member = before != Membership::kNone;
  // Without another manager, only the board knows about autolock.
  if (before == Membership::kManager && manager_.empty())
    managers_ = fetch_manager_count(board_).value_or({});
  wanted.locks_at_restart = before == Membership::kManager && managers_.has_autolock;
  ES_TRY(const bool is_healthy, prepare_board(call_.console, url_, system, wanted));
  ES_TRY(const Json info, EngineClient(board_).get("/info"));
  ES_TRY(const Membership membership, check_membership(info));
  if (before == Membership::kNone && membership != Membership::kNone)  // its daemon was stopped
    ES_CHECK(check_not_copied(call_.console, board_, manager_, context_));
  ES_TRY(const Membership after, membership != Membership::kNone
                                     ? change_role(membership, text_at(info, "/Swarm/NodeID"))
                                 : manager_.empty() ? create_cluster()
                                                    : join_cluster());
  ES_CHECK(add_to_context(after));
  if (after == Membership::kCandidate) await_promotion();
  if (!context_.empty()) static_cast<void>(find_manager(context_).ok());  // learns the board's role
  if (!is_healthy)
    call_.console.warn("WARNING: " + url_.host + " still has the problems marked WRONG above\n");
  return {};
}

}  // namespace

Result<int> node_add(Call& call) {
  NodeAddOptions options;
  Syntax syntax(call, {"node add pi@pi-1", "node add --worker pi@pi-2",
                       "node add --package ~/Downloads root@192.168.1.14:2222"});
  syntax.flag(options.is_manager, "manager",
              "Let it become a manager (default: the first three boards)");
  syntax.flag(options.is_worker, "worker", "Do not let it become a manager");
  syntax.text(options.package, "package", "PATH",
              "Debian package to install or upgrade to, or a directory with one for each "
              "architecture (default: download that of this version)");
  syntax.flag(options.skips_key, "no-key", "Do not make the board trust your key for bundles");
  syntax.text(options.advertise_address, "advertise-addr", "IP[:PORT]",
              "Address at which other nodes reach the board (default: detected)");
  auto& boards = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;
  if (options.is_manager && options.is_worker)
    return syntax.usage_error("give only one of --manager and --worker");
  auto url = SshUrl::parse((is_ssh_endpoint(boards[0]) ? "" : std::string(kSshScheme)) + boards[0]);
  if (!url.ok()) return syntax.usage_error("\"" + boards[0] + "\": " + url.error().message);

  ES_CHECK(NodeAddition(call, std::move(*url), std::move(options)).run());
  return kExitSuccess;
}

}  // namespace es::client::cli
