#include "platform/linux/dataplane/task_network.h"

#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "core/model/limits.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/dataplane/conntrack.h"
#include "platform/linux/dataplane/dns_redirect.h"
#include "platform/linux/dataplane/firewall.h"
#include "platform/linux/dataplane/netlink/route.h"
#include "platform/linux/dataplane/nftables/foreign_tables.h"
#include "platform/linux/dataplane/nftables/nftables.h"
#include "platform/linux/dataplane/probe_namespace.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

constexpr const char* kLoopback = "lo";
constexpr const char* kInner = "eth0";
// Every task has the same gateway, because only the two ends of a veth pair can see it. The gateway
// has no address of its own network: it must not take one of the task's networks.
constexpr IpAddress kGateways[] = {kTaskGateway, {uint64_t{0xfe80} << 48, 1}};  // fe80::1
constexpr Mac kGatewayMac{0x02, 0x65, 0x73, 0x00, 0x00, 0x01};

bool exists(const std::string& device) { return if_nametoindex(device.c_str()) != 0; }

bool is_confined(TaskId task) { return exists(device_of(task, kConfinedDevicePrefix)); }

// All networks that a user has chosen for the task are internal.
bool is_internal_only(const std::vector<NetworkAddress>& addresses) {
  return std::ranges::any_of(addresses, is_shared) &&
         std::ranges::all_of(addresses, [](const NetworkAddress& one) {
           return one.is_internal || !is_shared(one);
         });
}

// The subnet of the network.
IpRange range_of(const NetworkAddress& one, Family family) {
  if (family == Family::kIpv6) return IpRange(one.ipv6_prefix);
  return Subnet::around(one.address, one.prefix_bits);
}

Result<int> index_of(const std::string& device) {
  const auto index = static_cast<int>(if_nametoindex(device.c_str()));
  if (index == 0) return os::os_error("cannot find network device " + device);
  return index;
}

// Returns the source of the namespace's default route; 0 if it has none. This sends no packet.
uint32_t default_source_in(const NetworkNamespace& netns) {
  constexpr uint32_t kOutside = 0xc0000201;  // 192.0.2.1, which is reserved for examples (RFC 5737)
  const os::FileHandle socket = netns.open_socket(AF_INET, SOCK_DGRAM);
  sockaddr_in address{AF_INET, htons(9), {htonl(kOutside)}, {}};
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (connect(socket.get(), generic, size) != 0 || getsockname(socket.get(), generic, &size) != 0)
    return 0;
  return ntohl(address.sin_addr.s_addr);
}

// A node without IPv6 must not send packets there.
void forget_ipv6(NetworkAddress& one) { one.ipv6_prefix = 0; }
void forget_ipv6(wire::NetworkRange& range) { range.ipv6_prefix = 0; }
void forget_ipv6(wire::PeerRecord& record) { record.ipv6_prefix = 0; }
void forget_ipv6(wire::ServiceEntry&) {}
void forget_ipv6(wire::Endpoint& task) {
  for (NetworkAddress& one : task.addresses) forget_ipv6(one);
}

}  // namespace

Status TaskNetwork::set_up_outside(const std::string& name,
                                   const std::vector<NetworkAddress>& addresses) const {
  ES_TRY(const int device, index_of(name));
  ES_CHECK(prepare_device(name, has_ipv6_));
  std::vector<Message> messages;
  messages.push_back(bring_up(device));
  if (has_ipv6_) messages.push_back(add_ipv6_loopback(device));
  messages.push_back(add_local_route(device, kTaskGateway));
  const Mac mac = mac_of(addresses.front().address);
  for (const NetworkAddress& one : addresses) {
    for (const IpAddress& address : addresses_of(one)) {
      messages.push_back(add_neighbour(device, address, mac));
      // A UDP server of the node must reply from the address that the task has used.
      messages.push_back(address.family == Family::kIpv4
                             ? add_route(device, address, IpAddress(kTaskGateway))
                             : add_route(device, address));
    }
  }
  return change_routes(std::move(messages), "cannot set up the route to the task");
}

Status TaskNetwork::set_up_inside(const std::vector<NetworkAddress>& addresses) const {
  ES_TRY(const int loopback, index_of(kLoopback));
  ES_TRY(const int device, index_of(kInner));
  // Even a link-local address would make getaddrinfo(3) return IPv6 addresses (AI_ADDRCONFIG).
  const std::string disable_ipv6 =
      std::string("/proc/sys/net/ipv6/conf/") + kInner + "/disable_ipv6";
  if (std::ranges::none_of(addresses, &NetworkAddress::ipv6_prefix) && os::exists(disable_ipv6))
    ES_CHECK(os::write_small_file(disable_ipv6, "1"));
  std::vector<Message> messages;
  messages.push_back(bring_up(loopback));
  messages.push_back(bring_up(device));
  for (const IpAddress& gateway : kGateways) {
    const bool has_family = gateway.family == Family::kIpv4 ||
                            std::ranges::any_of(addresses, &NetworkAddress::ipv6_prefix);
    if (!has_family) continue;
    messages.push_back(add_neighbour(device, gateway, kGatewayMac));
    messages.push_back(add_route(device, gateway));
    // A UDP server replies from the default source, so that is where the published ports lead: to the
    // address of the host name, and with IPv6 to the one in the ingress network.
    const bool is_ipv4 = gateway.family == Family::kIpv4;
    std::optional<IpAddress> default_source;
    if (is_ipv4) default_source = IpAddress(addresses.front().address);
    for (const NetworkAddress& one : addresses) {
      for (const IpAddress& own : addresses_of(one)) {
        if (own.family != gateway.family) continue;
        // dnsmasq and BIND answer only clients in the prefixes of their devices.
        NetworkAddress in_network = one;
        const auto& networks = names_.names().networks();
        if (const auto range = networks.find(one.network); range != networks.end())
          in_network.prefix_bits = static_cast<uint16_t>(range->second.subnet.prefix_bits);
        messages.push_back(add_address(device, own, range_of(in_network, own.family).prefix_bits));
        if (!is_shared(one)) {
          if (!is_ipv4) default_source = own;
          continue;
        }
        // Each network knows the task by another address.
        messages.push_back(add_route(device, range_of(one, own.family), gateway, own,
                                     overlay_.mtu_of(one.network)));
      }
    }
    // The client of a published port may be behind the tunnel. The node makes packets of IPv4 fit
    // there, but no router may split those of IPv6.
    messages.push_back(
        add_default_route(device, gateway, default_source, is_ipv4 ? 0 : overlay_.mtu()));
    // The gateway has published ports, too.
    if (is_ipv4) messages.push_back(add_route(device, gateway, default_source, overlay_.mtu()));
  }
  ES_CHECK(change_routes(std::move(messages), "cannot set up the network of the task"));
  return redirect_dns_port();
}

TaskNetwork::TaskNetwork(loop::Loop& loop, std::string directory, OwnServers own_servers,
                         Logger log, bool has_ipv6)
    : directory_(std::move(directory)),
      log_(std::move(log)),
      has_ipv6_(has_ipv6),
      names_(loop, [this, own_servers = std::move(own_servers)](
                       TaskId task) { return upstream_of(task, own_servers(task)); }),
      overlay_(directory_ + ".tunnel", names_.names(), has_ipv6),
      balancer_(names_.names(), static_cast<uint32_t>(crypto::OsRandom().next())),
      reaper_(loop, names_.names(), netfilter_),
      retry_(loop,
             [this] {
               balancer_.retry();
               reconcile_or_log();
             }),
      watches_{{loop, table_changes(), [this] { static_cast<void>(reconcile().ok()); }},
               {loop, device_failures([this](int device) { return overlay_.uses(device); }),
                [this] { static_cast<void>(reconcile().ok()); }},
               {loop, std::bind_front(&TaskNetwork::check_handshake, this)}},
      unleased_(loop, [this] { reconcile_or_log(); }),
      task_routes_(loop, directory_ + ".addresses",
                   std::bind_front(&TaskNetwork::set_up_outside, this), log_),
      forwarding_(loop, directory_ + ".forwarding", has_ipv6,
                  has_tasks() || os::exists(directory_ + ".tunnel"),
                  [this] { static_cast<void>(reconcile().ok()); }) {}

std::string TaskNetwork::path_of(TaskId task) const { return directory_ + "/" + task.to_string(); }

FirewallSpec TaskNetwork::wanted_rules() {
  FirewallSpec rules = overlay_.rules();
  // The node may have left its cluster while tasks still end. Their packets must not look for
  // others in the outside world.
  if (overlay_.is_open()) {
    last_rules_ = rules;
  } else {
    rules.networks = last_rules_.networks;
    rules.encrypted = last_rules_.encrypted;
  }
  rules.has_ipv6 = has_ipv6_;
  rules.forwards_only_tasks = forwarding_.devices_of_others();
  rules.unleased = unleased_.current();
  rules.handed_over = forwarding_.handed_over();
  rules.floating = balancer_.floating_source();
  rules.floating_ports = balancer_.floating_ports();
  return rules;
}

void TaskNetwork::set_handed_over(uint32_t floating_ip) {
  if (floating_ip == forwarding_.handed_over()) return;
  forwarding_.set_handed_over(floating_ip);
  if (installed_ && has_state_) reconcile_or_log();
}

void TaskNetwork::set_floating_source(FloatingSource source) {
  balancer_.set_floating_source(std::move(source));
  if (installed_ && has_state_) reconcile_or_log();
}

bool TaskNetwork::is_needed() const { return overlay_.is_open() || has_tasks(); }

// Brings the kernel to the state that tasks and published ports need. Retries after a failure.
Status TaskNetwork::reconcile() {
  if (!is_needed()) {
    clean_up();
    return {};
  }
  Status reconciled = install_all();
  // Also how soon a port is published after another program has released it
  // (docs/internals/design/networks.md#load-balancing).
  constexpr Duration kRetryInterval = seconds(5);
  if (!reconciled.ok() || !balancer_.refused_ports().empty()) retry_.after(kRetryInterval);
  for (const std::string& port : balancer_.take_newly_refused_ports())
    log_.warn("cannot publish a port that another program uses", {{"port", port}});
  return reconciled;
}

void TaskNetwork::reconcile_or_log() {
  if (const Status reconciled = reconcile(); !reconciled.ok())
    log_.error("cannot apply the network state", {{"error", reconciled.error()}});
}

// The rules come first: without them, a node that forwarded nothing before would become a router
// for everybody.
Status TaskNetwork::install_all() {
  ES_CHECK(install_rules());
  std::set<std::pair<uint32_t, TaskId>> static_addresses;
  for (const StaticSource& source : installed_->static_sources)
    static_addresses.emplace(source.address, source.local_task);
  task_routes_.set_static_addresses(std::move(static_addresses));
  if (has_state_) ES_CHECK(install_routes());
  // The tunnel's MTU is known only now that its device exists.
  if (installed_->tunnel_mtu != overlay_.mtu()) ES_CHECK(install_rules());
  // After a restart, it is not yet known whether tasks still need what the earlier daemon has enabled.
  return forwarding_.start(names_.names().has_ipv6_tasks() ||
                           (!has_state_ && forwarding_.owns_ipv6()));
}

Status TaskNetwork::install_rules() {
  is_clean_ = false;
  if (watches_.table.has_changes()) {
    if (installed_) log_.warn("restoring firewall rules that another program has changed");
    installed_.reset();
    has_udp_flows_ = true;  // or not: the counter may be gone
  }
  FirewallSpec rules = wanted_rules();
  const bool has_table = installed_.has_value();
  if (!has_table) balancer_.forget_rules();
  std::vector<Message> changes = balancer_.changes();
  if (has_table) change_firewall(*installed_, rules, changes);
  if (has_table && changes.empty()) return {};
  ConntrackFilter stale = balancer_.take_stale();
  stale.task_ports = changed_ports(
      has_table ? installed_->floating_ports : std::set<PortTranslation>(), rules.floating_ports);
  installed_.reset();  // in case of an error
  if (!has_table || !stale.backends.empty())
    has_udp_flows_ =
        has_udp_flows_ || std::ranges::any_of(families(has_ipv6_), [this](Family family) {
          return nft::counted_packets(netfilter_, family, kUdpCounter) > 0;
        });
  bool has_written = true;
  if (has_table) {
    ES_CHECK(
        nft::commit(netfilter_, std::move(changes), "cannot change the firewall rules of tasks"));
  } else {
    ES_CHECK(watches_.table.restart());  // first, or a change could be missed
    ES_TRY(has_written, install_firewall(netfilter_, rules, std::move(changes), has_udp_flows_));
  }
  installed_ = std::move(rules);
  if (!has_udp_flows_) stale.backends.clear();
  delete_conntrack_entries(netfilter_, stale);
  return has_written ? watches_.table.restart() : Status();
}

Status TaskNetwork::install_routes() {
  const bool restores = watches_.tunnel.has_changes();
  if (restores) {
    log_.warn("restoring routes that another program has removed");
    overlay_.forget_installed();
    ES_CHECK(watches_.tunnel.restart());
  }
  const unsigned tunnel = restores ? if_nametoindex(kOverlayDevice) : 0;
  Status reconciled = overlay_.reconcile();
  if (!overlay_.is_encrypting())
    watches_.handshakes.stop();
  else if (reconciled.ok())
    reconciled = watches_.handshakes.start();
  // The other program may have undone a repair already, so that notification must be kept. All
  // others are about our own changes.
  const bool is_same_tunnel = tunnel != 0 && tunnel == if_nametoindex(kOverlayDevice);
  if (is_same_tunnel && reconciled.ok()) return {};
  ES_CHECK(watches_.tunnel.restart());
  // If a device failed during our own changes, its notification was dropped with theirs.
  if (reconciled.ok() && overlay_.has_failed_device()) {
    log_.warn("restoring a tunnel that another program has removed");
    overlay_.forget_installed();
    retry_.after(milliseconds(500));
  }
  return reconciled;
}

// The margin covers a busy loop, and the whole seconds in which the times are compared.
void TaskNetwork::check_handshake(uint32_t ip) {
  const Result<bool> is_reset = overlay_.reset_silent_peer(ip, kHandshakeTimeout * 2);
  if (!is_reset.ok()) return reconcile_or_log();
  if (*is_reset)
    log_.info("creating a WireGuard peer anew",
              {{"address", ipv4_text(ip)}, {"reason", "its handshake has failed"}});
}

// After a restart, the rules of the earlier daemon stay until it is known what the cluster needs.
void TaskNetwork::clean_up() {
  if (!has_state_ || is_clean_) return;
  is_clean_ = true;
  forwarding_.stop();
  static_cast<void>(overlay_.reconcile().ok());
  watches_.handshakes.stop();
  remove_probe_namespace(probe_path());
  last_rules_ = {};
  balancer_.changes();  // releases the reserved ports
  remove_firewall(netfilter_);
  installed_.reset();
  static_cast<void>(watches_.table.restart().ok());
  static_cast<void>(watches_.tunnel.restart().ok());
  retry_.cancel();
}

std::optional<ProbePlan> TaskNetwork::plan_probe(const std::vector<NodeId>& nodes,
                                                 bool all_have_tunnels) {
  if (!has_state_ || !is_needed()) return std::nullopt;
  auto netns = set_up_probe_namespace(probe_path());
  if (!netns.ok()) {
    log_.warn("cannot probe the data paths", {{"error", netns.error()}});
    return std::nullopt;
  }
  return make_probe_plan(std::move(netns).value(), names_.names(), overlay_, nodes,
                         all_have_tunnels);
}

bool TaskNetwork::has_tasks() const {
  os::DirectoryReader tasks(directory_);
  return tasks && tasks.next() != nullptr;
}

Result<std::string> TaskNetwork::create(TaskId task, std::vector<NetworkAddress> addresses) {
  ES_ASSERT(!addresses.empty());
  if (!has_ipv6_) std::ranges::for_each(addresses, [](auto& one) { forget_ipv6(one); });
  remove(task);  // of an earlier start that failed half-way
  const std::string path = path_of(task);
  const std::string device =
      device_of(task, is_internal_only(addresses) ? kConfinedDevicePrefix : kTaskDevicePrefix);
  const auto build = [&]() -> Status {
    ES_CHECK(os::make_directories(directory_, 0711));
    ES_TRY(const NetworkNamespace netns, NetworkNamespace::create(path));
    ES_CHECK(reconcile());
    ES_CHECK(change_routes(create_veth({overlay_.link_mtu(), device, kGatewayMac, kInner,
                                        mac_of(addresses.front().address), netns.descriptor()}),
                           "cannot create the network device of the task"));
    ES_CHECK(netns.run([&] { return set_up_inside(addresses); }));
    ES_CHECK(serve_names(task, netns, {}));
    return task_routes_.add(task, device, addresses);
  };
  if (const Status built = build(); !built.ok()) {
    remove(task);
    return built.error();
  }
  return path;
}

Status TaskNetwork::serve_names(TaskId task, const NetworkNamespace& netns,
                                os::FileHandle inherited) {
  return netns.run([&]() -> Status {
    ES_TRY(dns::Sockets sockets, dns::Sockets::open(std::move(inherited)));
    names_.serve(task, std::move(sockets));
    return {};
  });
}

dns::Upstream TaskNetwork::upstream_of(TaskId task, std::string own_servers) const {
  // The node's servers would carry data out of an internal network.
  const bool has_lan = !is_confined(task);
  if (own_servers.empty())
    return {has_lan ? os::read_small_file("/etc/resolv.conf").value_or("") : "", {}, has_lan};
  return {std::move(own_servers),
          [path = path_of(task)](int family, int type) {
            const auto netns = NetworkNamespace::open(path);
            return netns.ok() ? netns->open_socket(family, type) : os::FileHandle();
          },
          has_lan};
}

void TaskNetwork::adopt(TaskId task, os::FileHandle name_socket) {
  const auto netns = NetworkNamespace::open(path_of(task));
  if (!netns.ok()) return;
  balancer_.set_default_source(task, default_source_in(*netns));
  task_routes_.adopt(
      task, device_of(task, is_confined(task) ? kConfinedDevicePrefix : kTaskDevicePrefix));
  if (const Status served = serve_names(task, *netns, std::move(name_socket)); !served.ok())
    log_.error("cannot serve DNS to a task", {{"task", task}, {"error", served.error()}});
}

void TaskNetwork::remove(TaskId task) {
  if (os::exists(path_of(task))) remove_existing(task);
  if (!is_needed()) clean_up();
}

void TaskNetwork::remove_existing(TaskId task) {
  names_.stop_serving(task);
  balancer_.set_default_source(task, 0);
  task_routes_.forget(task);
  // The device would live on until the last process of the namespace has ended.
  for (const char* prefix : {kTaskDevicePrefix, kConfinedDevicePrefix}) {
    const std::string device = device_of(task, prefix);
    if (exists(device)) static_cast<void>(change_routes(delete_device(device), "").ok());
  }
  NetworkNamespace::remove(path_of(task));
}

void TaskNetwork::use_tunnel_key(crypto::Secret key) {
  if (const Status used = overlay_.use_tunnel_key(std::move(key)); !used.ok())
    log_.error("cannot set the WireGuard key", {{"error", used.error()}});
}

void TaskNetwork::routing_changed() {
  if (has_state_ && overlay_.reorder_return_rules()) reconcile_or_log();
}

uint64_t TaskNetwork::tunnel_packets() {
  if (!installed_ || installed_->nodes.empty()) return 0;
  uint64_t packets = 0;
  for (const Family family : families(has_ipv6_))
    packets += nft::counted_packets(netfilter_, family, kTunnelCounter);
  return packets;
}

void TaskNetwork::mark_node(NodeId node, bool is_lost, bool may_answer) {
  const std::set<ServiceId> services = names_.names().mark_node(node, is_lost, may_answer);
  balancer_.mark_changed(services);
  reaper_.mark_node(node, is_lost);
  if (!has_state_) return;  // the rules of an earlier daemon stay as they are
  if (!services.empty()) write_journal({}, {});
  reconcile_or_log();
}

std::vector<std::string> TaskNetwork::refused_ports() const {
  std::vector<std::string> ports;
  for (const auto& [port, service] : balancer_.refused_ports()) {
    if (ports.size() < kMaxRefusedPorts) ports.push_back(port);
  }
  return ports;
}

std::vector<std::string> TaskNetwork::warnings() const {
  return is_needed() ? forwarding_warnings() : std::vector<std::string>();
}

Status TaskNetwork::update(const std::vector<wire::NetworkState>& state,
                           const std::vector<wire::NetworkStateId>& removed,
                           wire::NetworkStateScope scope) {
  if (scope == wire::NetworkStateScope::kComplete) overlay_.drop_unknown_routes();
  std::vector<wire::NetworkState> only_ipv4;
  if (!has_ipv6_) only_ipv4 = state;
  for (wire::NetworkState& item : only_ipv4) std::visit([](auto& one) { forget_ipv6(one); }, item);
  const std::vector<wire::NetworkState>& known = has_ipv6_ ? state : only_ipv4;
  balancer_.mark_changed(known, removed);
  const std::vector<wire::Endpoint> earlier = names_.names().update(known, removed, scope);
  overlay_.update(known, removed, earlier);
  reaper_.update(earlier);
  if (scope == wire::NetworkStateScope::kDnsOnly) return {};
  has_state_ = true;
  write_journal(state, removed);
  return reconcile();
}

}  // namespace es::dataplane
