// /swarm

#include "core/allocator/subnet.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/membership/lifecycle.h"
#include "core/model/unlock_key.h"
#include "core/orchestrator/commands/validate.h"
#include "services/daemon/api/access.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"
#include "services/shared/json/lenient.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

constexpr size_t kSecretBytes = 16;

struct InitForm : InitOptions {
  uint32_t data_port = 0;    // 0: the default
  uint32_t prefix_bits = 0;  // 0: the default
  std::vector<std::string> pools;
  bool auto_lock = false;
  static constexpr auto kFields = field_list(
      field(1, "ListenAddr", &InitForm::listen_address),
      field(2, "AdvertiseAddr", &InitForm::advertise_address),
      field(3, "ForceNewCluster", &InitForm::force_new_cluster),
      field(4, "Availability", &InitForm::availability),
      field(5, "DataPathAddr", &InitForm::data_path),
      field(6, "DataPathPort", &InitForm::data_port),
      field(7, "SubnetSize", &InitForm::prefix_bits), field(8, "DefaultAddrPool", &InitForm::pools),
      field(9, "AutoLockManagers", &InitForm::auto_lock));
};

struct JoinForm : JoinOptions {
  static constexpr auto kFields = field_list(
      field(1, "ListenAddr", &JoinForm::listen_address),
      field(2, "AdvertiseAddr", &JoinForm::advertise_address),
      field(3, "RemoteAddrs", &JoinForm::remote_addresses), field(4, "JoinToken", &JoinForm::token),
      field(5, "Availability", &JoinForm::availability),
      field(6, "DataPathAddr", &JoinForm::data_path));
};

Error already_in_swarm() {
  return unavailable(
      "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and "
      "join another one.");
}

// Returns nothing if the member UnlockKey is missing or is not a key.
std::optional<std::string> unlock_key_in(const Json& body) {
  const Json* given = json::find_member(body, "UnlockKey");
  if (given == nullptr || !given->is_string()) return std::nullopt;
  return parse_unlock_key(trimmed(given->get_ref<const std::string&>()));
}

// Not in Docker: a client may choose the next unlock key, so that it can show the key before it
// takes effect. Returns an empty key if the client has chosen none. Errors: kInvalid.
Result<std::string> read_chosen_unlock_key(const Json& body, const ClusterSpec& spec) {
  if (json::find_member(body, "UnlockKey") == nullptr) return std::string();
  if (!spec.auto_lock) return invalid("UnlockKey needs AutoLockManagers; turn autolock on");
  if (auto key = unlock_key_in(body)) return *std::move(key);
  return invalid("UnlockKey must be SWMKEY-1- and 32 random bytes in base 64 without padding");
}

Result<InitOptions> read_init(const Json& body) {
  ES_TRY(const InitForm form, json::read_known<InitForm>(body));
  InitOptions options = form;
  if (const Json* spec = json::find_member(body, "Spec")) {
    ES_TRY(options.spec, read_cluster_spec(*spec));
    ES_CHECK(orchestrator::validate(options.spec));
  }
  options.spec.auto_lock = options.spec.auto_lock || form.auto_lock;
  ES_TRY(options.unlock_key, read_chosen_unlock_key(body, options.spec));
  if (options.force_new_cluster && !options.unlock_key.empty())
    return invalid("a forced new cluster keeps its unlock key; rotate the key afterwards");
  NetworkPlan& plan = options.network_plan;
  if (form.data_port != 0) plan.data_port = form.data_port;
  if (form.prefix_bits != 0) plan.prefix_bits = form.prefix_bits;
  for (const std::string& text : form.pools) {
    const auto pool = parse_subnet(text);
    if (!pool)
      return invalid("invalid address pool " + shortened(text) +
                     ": use a range such as 172.20.0.0/16");
    plan.chosen_pools.push_back(*pool);
  }
  ES_CHECK(allocator::check_plan(plan));
  return options;
}

// Calls `done` when a new floating address has proved to be free. `before`: the label that it
// replaces. Errors: those of parse_floating_address() and SystemBackend::probe_address().
void probe_floating_address(const CallPtr& call, const std::string& text, const std::string& before,
                            Done<void> done) {
  if (text.empty() || text == before) return done({});
  const Result<FloatingAddress> address = parse_floating_address(text);
  if (!address.ok()) return done(address.error());
  if (before.starts_with(ipv4_text(address->ip) + "/")) return done({});  // a node would answer
  call->system.probe_address(*address, std::move(done));
}

void init_swarm(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(InitOptions options, call, read_init(body));
  if (has_to_leave_first(call->membership.status()) && !options.force_new_cluster)
    return call->fail(already_in_swarm());
  const std::string floating =
      options.force_new_cluster ? "" : floating_address_in(options.spec.labels);
  probe_floating_address(call, floating, "", [call, options](const Status& probed) {
    if (!probed.ok()) {
      const Error& error = probed.error();
      return call->fail(error.code == Errc::kNotFound ? invalid(error.message) : error);
    }
    call->membership.init(
        options, Call::then<NodeId>(call, [call](NodeId id) { call->reply(id.to_string()); }));
  });
}

void join_swarm(const CallPtr& call) {
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(const JoinForm form, call, json::read_known<JoinForm>(body));
  if (has_to_leave_first(call->membership.status())) return call->fail(already_in_swarm());
  call->membership.join(form, Call::then<void>(call, [call] { call->reply_empty(); }));
}

// Returns Docker's message why a manager should not leave without force.
Error manager_leave_error(const CallPtr& call) {
  std::string message =
      "You are attempting to leave the swarm on a node that is participating as a manager. ";
  const auto [managers, reachable] = count_managers(call->cluster);
  if (managers == 1) {
    return unavailable(
        message +
        "Removing the last manager erases all current state of the swarm. Use `--force` to "
        "ignore this message. ");
  }
  // The node stays a Raft member that does not reply, until the other managers have demoted it.
  if (managers > 1 && reachable - 1 < managers / 2 + 1) {
    message += "Removing this node leaves " + std::to_string(reachable - 1) + " managers out of " +
               std::to_string(managers) +
               ". Without a Raft quorum your swarm will be inaccessible. ";
  } else if (managers == 0) {
    message += "Doing so may lose the consensus of your cluster. ";
  }
  return unavailable(
      message +
      "The only way to restore a swarm that has lost consensus is to reinitialize it with "
      "`--force-new-cluster`. Use `--force` to suppress this message.");
}

void leave_swarm(const CallPtr& call) {
  if (call->membership.status().state == SwarmState::kInactive)
    return call->fail(membership::not_in_swarm());
  const bool force = call->flag("force");
  if (call->membership.status().is_manager && !force) return call->fail(manager_leave_error(call));
  call->membership.leave(force, Call::then<void>(call, [call] { call->reply_empty(); }));
}

void inspect_swarm(const CallPtr& call) {
  const auto cluster = call->cluster.tables()->cluster();
  if (!cluster) return call->fail(not_found("no such cluster"));
  Json out = cluster_document(*cluster, tls_info(call->cluster));
  const auto token = [&](NodeRole role) {
    return call->is_read_only ? "" : call->cluster.join_token(role);
  };
  out["JoinTokens"] =
      Json{{"Worker", token(NodeRole::kWorker)}, {"Manager", token(NodeRole::kManager)}};
  call->reply(out);
}

void update_swarm(const CallPtr& call) {
  ES_REPLY_TRY(const Version version, call, call->version("swarm"));
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(ClusterSpec spec, call, read_cluster_spec(body));
  const auto cluster = call->cluster.tables()->cluster();
  const ClusterSpec before = cluster ? cluster->spec : ClusterSpec();
  if (spec.force_rotate == 0)
    spec.force_rotate = before.force_rotate;  // docker-py sends only what changes
  if (const Json* labels = json::find_member(body, "Labels");
      labels == nullptr || labels->is_null())
    spec.labels = before.labels;  // they contain the failover settings
  orchestrator::UpdateCluster update{version, spec, {}};
  const bool rotates_ca = spec.force_rotate != before.force_rotate;
  if (rotates_ca) {
    ES_REPLY_TRY(update.fresh_ca, call, call->system.create_ca());
  }
  if (rotates_ca || call->flag("rotateWorkerToken"))
    update.fresh_secrets.worker = call->system.random_bytes(kSecretBytes);
  if (rotates_ca || call->flag("rotateManagerToken"))
    update.fresh_secrets.manager = call->system.random_bytes(kSecretBytes);
  ES_REPLY_TRY(update.fresh_unlock_key, call, read_chosen_unlock_key(body, spec));
  if (spec.auto_lock && update.fresh_unlock_key.empty() &&
      (!before.auto_lock || call->flag("rotateManagerUnlockKey")))
    update.fresh_unlock_key = call->system.random_bytes(kUnlockKeyBytes);
  const auto submit = [call, update](const Status& probed) {
    // Other nodes may be in a network in which this one is not. The leader checks that.
    if (!probed.ok() && probed.error().code != Errc::kNotFound) return call->fail(probed.error());
    submit_for_status(call, update);
  };
  probe_floating_address(call, floating_address_in(spec.labels), floating_address_in(before.labels),
                         submit);
}

// Tries a read barrier first, but works without a quorum: the other managers may be locked.
void show_unlock_key(const CallPtr& call) {
  call->cluster.barrier([call](const Status&) {
    if (call->responder.gone()) return;  // the daemon may be ending
    const auto cluster = call->cluster.cluster_row();
    if (!cluster)
      return call->fail(unavailable("this node does not know the unlock key; ask another manager"));
    call->reply({{"UnlockKey", format_unlock_key(cluster->unlock_key)}});
  });
}

void unlock_swarm(const CallPtr& call) {
  const Json body = call->body().value_or(Json::object());
  call->membership.unlock(unlock_key_in(body).value_or(""),
                          Call::then<void>(call, [call] { call->reply_empty(); }));
}

constexpr std::array kSwarmRoutes{
    Route{"POST", "/swarm/init", Access::kAnyNode, init_swarm},
    Route{"POST", "/swarm/join", Access::kAnyNode, join_swarm},
    Route{"POST", "/swarm/leave", Access::kAnyNode, leave_swarm},
    Route{"GET", "/swarm", Access::kLinearizable, inspect_swarm},
    Route{"POST", "/swarm/update", Access::kManager, update_swarm},
    Route{"GET", "/swarm/unlockkey", Access::kManager, show_unlock_key},
    Route{"POST", "/swarm/unlock", Access::kAnyNode, unlock_swarm},
};

}  // namespace

std::span<const Route> swarm_routes() { return kSwarmRoutes; }

}  // namespace es::daemon::api
