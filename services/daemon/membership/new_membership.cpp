#include "services/daemon/membership/new_membership.h"

#include <utility>

#include "core/identity/certificate_policy.h"
#include "core/model/floating_address.h"
#include "core/model/manager_policy.h"
#include "core/node/local_node.h"
#include "core/node/restore/restored_cluster.h"
#include "platform/linux/crypto/ca.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/os/wall_clock.h"
#include "services/daemon/membership/network_address.h"
#include "services/shared/config/config_file.h"
#include "services/shared/config/site_secret.h"

namespace es::daemon {

namespace {

// A user may repeat the flags with which the cluster was created.
bool changes_settings(const api::InitOptions& options, const Cluster& cluster,
                      const wire::Membership& self) {
  const auto differ = []<class T>(const T& requested, const T& current, auto... fields) {
    return ((requested.*fields != T().*fields && requested.*fields != current.*fields) || ...);
  };
  using S = ClusterSpec;
  using N = NetworkPlan;
  return differ(options.spec, cluster.spec, &S::labels, &S::task_history,
                &S::node_certificate_validity, &S::heartbeat, &S::auto_lock) ||
         differ(options.network_plan, cluster.network_plan, &N::chosen_pools, &N::prefix_bits,
                &N::data_port) ||
         (!options.data_path.empty() && options.data_path != following_lease(self.data_path)) ||
         options.availability != NodeAvailability::kActive;
}

// The tunnels between nodes use IPv4. Errors: kInvalid.
Result<SocketAddress> checked_address(const std::string& requested, const SocketAddress& listen,
                                      const std::string& data_path) {
  ES_TRY(SocketAddress address, advertised_address(requested, listen));
  ES_CHECK(data_ip_of(data_path));
  if (!parse_ipv4(address.ip) && data_path.empty())
    return invalid("cannot advertise " + address.to_string() +
                   ": nodes need IPv4 to connect their tasks; advertise an IPv4 address, or give "
                   "one with --data-path-addr");
  return address;
}

Result<crypto::NodeIdentity> manager_identity(const Cluster& cluster, NodeId node, WallTime now) {
  ES_TRY(auto ca_certificate, crypto::Certificate::parse_der(cluster.root_ca.certificate));
  ES_TRY(auto ca_key, crypto::PrivateKey::parse(cluster.root_ca.key));
  ES_TRY(const auto ca, crypto::Ca::load(std::move(ca_certificate), std::move(ca_key)));
  auto key = crypto::PrivateKey::generate();
  const auto dates = identity::issue_dates(now, cluster.spec.node_certificate_validity);
  ES_TRY(const auto certificate, ca.sign(key.make_csr(), {cluster.id, node, NodeRole::kManager},
                                         {dates.not_before, dates.not_after}));
  return crypto::NodeIdentity::parse(certificate.der(), std::move(key), cluster.ca_certificates());
}

// Reads the file anew: once the secret is erased, a later cluster must get a CA of its own.
Status set_secrets_and_site(const config::Settings& settings, Cluster& cluster) {
  config::Settings now;
  if (!settings.site.secret.empty()) ES_CHECK(config::apply_config_file(settings.config_file, now));
  const config::SiteSettings& site = now.site;
  ES_TRY(const config::SiteSecret secret, site.secret.empty()
                                              ? config::SiteSecret::generate(os::wall_now())
                                              : config::SiteSecret::parse(site.secret));
  cluster.join_secrets = {secret.worker_secret, secret.manager_secret};
  cluster.root_ca = {secret.ca_certificate, secret.ca_key};
  cluster.site = {settings.site_name, {secret.site_key}};
  if (site.secret.empty()) return {};
  Labels& labels = cluster.spec.labels;
  if (site.manager_count > 1) labels.emplace(kManagersLabel, std::to_string(site.manager_count));
  if (!site.floating_address.empty()) labels.emplace(kFloatingAddressLabel, site.floating_address);
  return {};
}

}  // namespace

Result<std::string> data_ip_of(const std::string& requested) {
  if (requested.empty()) return std::string();
  const auto address = advertised_address(requested, {"0.0.0.0", kDefaultDataPort});
  if (address.ok() && parse_ipv4(address->ip) && requested.find(':') == requested.npos)
    return address->ip;
  return invalid(
      "the data path address must be an IPv4 address of this node, or an interface that has one");
}

Result<NewMembership> create_cluster(const api::InitOptions& options,
                                     const config::Settings& settings,
                                     const NodeDescription& description) {
  ES_TRY(const auto requested, parse_listen_address(options.listen_address, settings.listen.port));
  ES_TRY(const auto address,
         checked_address(options.advertise_address, listen_address(settings, requested),
                         options.data_path));

  crypto::OsRandom random;
  Cluster cluster;
  cluster.id = ClusterId::draw(random);
  cluster.spec = options.spec;
  cluster.network_plan = options.network_plan;
  cluster.network_plan.tunnel_secret = random.next();
  cluster.unlock_key = options.unlock_key;
  if (options.spec.auto_lock && cluster.unlock_key.empty())
    cluster.unlock_key = crypto::random_bytes(kUnlockKeyBytes);
  ES_CHECK(set_secrets_and_site(settings, cluster));
  cluster.gossip_keys = {crypto::random_bytes(node::kGossipKeyBytes)};
  cluster.gossip_key_since = os::wall_now();
  cluster.next_raft_id = 2;
  es::Node self;
  self.id = NodeId::draw(random);
  self.spec.role = NodeRole::kManager;
  self.spec.availability = options.availability;
  self.certificate_role = NodeRole::kManager;
  self.description = description;
  self.address = address;
  self.manager = ManagerInfo{1};
  self.incarnation = random.next();

  ES_TRY(auto identity, manager_identity(cluster, self.id, os::wall_now()));
  return NewMembership{
      std::move(identity),
      node::LocalNode::first_manager(cluster, self, os::wall_now(), options.advertise_address,
                                     requested, options.data_path),
      cluster.unlock_key};
}

Result<RestoredCluster> restore_cluster(const api::InitOptions& options,
                                        const config::Settings& settings,
                                        const NodeDescription& description) {
  state::Tables tables;
  ES_CHECK(tables.restore(options.restored_state));
  const state::Ref<Cluster> cluster = tables.cluster();
  if (!cluster) return invalid("the backup contains no cluster");
  // The client writes its own level into the state. An older one would stop halfway.
  if (cluster->feature_level < kFeatureLevel)
    return precondition(
        "this client is older than the board's edgeswarm " + description.engine_version +
        ", and the board is unchanged; install that version on this machine as you have installed "
        "this one, or copy the backup to the board and run `sudo edgeswarm restore` there");
  std::vector<SocketAddress> addresses;
  for (const auto& [id, node] : tables.rows<Node>()) addresses.push_back(node->address);

  wire::Membership membership;
  membership.advertise = options.advertise_address;
  membership.data_path = options.data_path;
  ES_TRY(membership.listen, parse_listen_address(options.listen_address, settings.listen.port));
  const SocketAddress listen = listen_address(settings, membership.listen);
  crypto::OsRandom random;
  es::Node self;
  self.id = NodeId::draw(random);
  self.description = description;
  self.incarnation = random.next();
  ES_TRY(self.address, checked_address(options.advertise_address, listen, options.data_path));
  ES_CHECK(check_listen(listen, settings.gossip_port));

  const WallTime restored_at = node::restore_time(*cluster, os::wall_now(), random.next());
  ES_TRY(auto identity, manager_identity(*cluster, self.id, restored_at));
  ES_TRY(auto batch, node::restored_manager_batch(std::move(tables), std::move(self),
                                                  std::move(membership), restored_at));
  return RestoredCluster{{std::move(identity), std::move(batch), cluster->unlock_key},
                         std::move(addresses)};
}

Result<JoinPlan> plan_join(const api::JoinOptions& options, const config::Settings& settings,
                           const NodeDescription& description) {
  JoinPlan plan;
  ES_TRY(plan.token, identity::JoinToken::parse(options.token));
  for (const std::string& text : options.remote_addresses) {
    ES_TRY(plan.managers.emplace_back(), SocketAddress::parse(text, settings.listen.port));
  }
  ES_TRY(plan.requested_listen, parse_listen_address(options.listen_address, settings.listen.port));
  const SocketAddress listen = listen_address(settings, plan.requested_listen);
  prefer_on_link(plan.token.managers);
  // Check this before joining: otherwise the cluster would get a node that can never start.
  ES_TRY(const auto address, checked_address(options.advertise_address, listen, options.data_path));
  ES_CHECK(check_listen(listen, settings.gossip_port));

  wire::JoinRequest& request = plan.request;
  request.description = description;
  request.feature_level = kFeatureLevel;
  request.needs_own_name = options.needs_own_name;
  request.availability = options.availability;
  request.incarnation = crypto::OsRandom().next();
  // By default, the manager uses the address from which this board connects, which is more reliable
  // than the board's own choice.
  request.address.port = listen.port;
  if (!options.advertise_address.empty() || !is_wildcard(listen)) request.address = address;
  return plan;
}

Result<SocketAddress> check_forced_cluster(const api::InitOptions& options,
                                           const config::Settings& settings,
                                           const state::Tables* tables,
                                           const wire::Membership& self) {
  const auto cluster = tables != nullptr ? tables->cluster() : nullptr;
  // After `node unfence`, the state is only on the disk.
  if (!cluster && self.lost_raft_id != wire::kAnyRaftId)
    return precondition(
        "only a manager can force a new cluster; this node does not have the cluster's state");
  if (changes_settings(options, cluster ? *cluster : Cluster(), self)) {
    return invalid(
        "a forced new cluster keeps the settings of the old one, except --advertise-addr; "
        "change them afterwards with `swarm update` and `node update`");
  }
  if (options.advertise_address.empty()) return SocketAddress();
  return checked_address(options.advertise_address, listen_address(settings, self.listen),
                         self.data_path);
}

}  // namespace es::daemon
