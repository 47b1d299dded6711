#include "services/daemon/member/member_supervisor.h"

#include <utility>

#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/daemon/host/node_readings.h"
#include "services/daemon/membership/network_address.h"
#include "services/daemon/membership/new_membership.h"
#include "services/daemon/upgrade/successor.h"
#include "services/shared/upgrade/program_files.h"

namespace es::daemon {

namespace {

// How often addresses, sensors and the lock are checked. Each check wakes an idle board, and a new
// address goes unnoticed for this long.
constexpr Duration kHostPollInterval = seconds(10);

// A supervisor of kUnstatedLevel passes the level that it states, so its file must tell the truth.
uint32_t own_feature_level(const config::Settings& settings) {
  const uint32_t level = trial_feature_level().value_or(kFeatureLevel);
  if (level != kMinFeatureLevel) return level;
  return upgrade::ProgramFiles(settings.data_dir).replaced_feature_level().value_or(level);
}

bool has_cluster_secrets(const DataDirectory& data) {
  return data.key_renewal().has_sealed_cluster_state() || !data.superseded_state().empty();
}

MemberOptions options_for(const Resources& resources, const wire::Membership& membership) {
  MemberOptions options;
  options.listen = listen_address(resources.settings, membership.listen);
  options.node.gossip_port = resources.settings.gossip_port;
  options.node.bounds.feature_level = own_feature_level(resources.settings);
  options.node.description = resources.host.description();
  options.node.description.data_ip = data_ip_of(membership.data_path).value_or("");
  options.node.description.own_addresses = own_addresses();
  options.node.description.has_cluster_secrets = has_cluster_secrets(resources.data);
  options.node.address = current_address(membership, options.listen);
  return options;
}

}  // namespace

MemberSupervisor::MemberSupervisor(const Resources& resources,
                                   std::function<void(std::string)> on_end)
    : node_(resources),
      on_end_(std::move(on_end)),
      autolock_(resources),
      poll_timer_(resources.loop, [this] { poll_host(); }),
      interface_watch_(resources.loop, dataplane::interface_changes(),
                       [this] { interfaces_changed(); }),
      host_only_addresses_(count_host_only_addresses()) {
  node_.data.on_key_renewed = [this] {
    if (node_.member.get() != nullptr) poll_timer_.after({});
  };
}

MemberSupervisor::~MemberSupervisor() {
  node_.data.on_key_renewed = [] {};
  stop();
}

Status MemberSupervisor::start(crypto::NodeIdentity identity, const ports::Loaded& loaded,
                               const std::vector<ports::AdoptedContainer>& containers) {
  ES_TRY(const auto membership, node::LocalNode::membership_on(loaded));
  MemberOptions options = options_for(node_, *membership);
  route_to_managers(membership->managers, options.node.address.ip);  // before the first dial
  if (options.node.address != membership->address) {
    node_.log.info("the address of this node changed",
                   {{"from", membership->address}, {"to", options.node.address}});
  }
  runtime::ContainerRuntime* const runtime = node_.containers.runtime();
  runtime->network().set_handed_over(0);  // an earlier membership may have ended in a handover
  runtime->network().set_floating_source({});
  MemberPorts member_ports{
      node_.loop,
      node_.data.store(),
      node_.images,
      *runtime,
      node_.image_distribution,
      node_.data.vault(),
      [this](crypto::Secret key) { return use_tunnel_key(std::move(key)); },
      node_.post,
      node_.log,
      [this](const api::Notification& notification) {
        reconcile_lock();
        node_.member.notify(notification);
      },
      on_end_,
      std::cref(node_.member.connect_stream),
      [&resources = node_](bool with_tasks) { return read_node(resources, with_tasks); },
      [&time = node_.time](const wire::SetClock& request) { time.set_clock(request); },
      node_.settings.data_dir,
      std::cref(node_.member.on_history),
      [this](uint64_t reboot) { rebooter_.start(reboot); }};
  ES_TRY(crypto::Aead logs_key, node_.data.key_renewal().saved_logs_key());
  SavedLogStore::Options saved_logs{node_.settings.saved_logs_dir(), std::move(logs_key)};
  auto member = std::make_unique<Member>(std::move(member_ports), std::move(options),
                                         std::move(saved_logs), std::move(identity));
  ES_CHECK(member->start(loaded, containers));
  // A node that has lost its store knows no task yet, and will be assigned its old ones again.
  const auto& tasks = member->node().agent().tasks();
  if (!tasks.empty() || !os::exists(node_.settings.damaged_store_dir()))
    runtime->remove_unknown_logs([&](TaskId task) { return tasks.contains(task); });
  node_.member.set(std::move(member));
  runtime->volumes().watch([&current = node_.member](std::vector<VolumeSummary> volumes) {
    if (Member* running = current.get(); running != nullptr && !running->node().has_left())
      running->driver().handle(node::VolumesChanged{std::move(volumes)});
  });
  node_.images.watch([&current = node_.member](std::vector<StoredImage> images) {
    if (Member* running = current.get(); running != nullptr && !running->node().has_left())
      running->driver().handle(node::ImagesChanged{std::move(images)});
  });
  node_.log.info("this node is in a cluster",
                 {{"node", membership->node}, {"cluster", membership->cluster}});
  if (const Status watched = interface_watch_.restart(); !watched.ok())
    node_.log.warn("a lost link will be noticed late", {{"error", watched.error()}});
  for (dataplane::KernelWatch* watch : {&firewall_watch_, &routing_watch_}) {
    if (const Status watched = watch->restart(); !watched.ok())
      node_.log.warn("a dead data path may go unnoticed", {{"error", watched.error()}});
  }
  has_link_ = true;
  check_link();
  poll_timer_.after(kHostPollInterval);
  node_.data.renew_key_if_due();
  reconcile_lock();
  os::release_free_memory();  // much of the code that has run so far never runs again
  return {};
}

// A kernel without WireGuard is no reason for a warning here, because each deploy that it affects has one.
std::string MemberSupervisor::use_tunnel_key(crypto::Secret key) {
  auto public_key = dataplane::try_encrypted_networks(key.view());
  if (!public_key.ok()) {
    node_.log.info("encrypted networks need WireGuard in the kernel, which this node does not have",
                   {{"error", public_key.error()}});
    return {};
  }
  node_.containers.runtime()->use_tunnel_key(std::move(key));
  return std::move(public_key).value();
}

// The journal must exist before the disk gets its lock, and as long as it has one.
void MemberSupervisor::reconcile_lock() {
  const auto cluster = node_.member.cluster_row();
  const bool may_be_locked =
      (cluster && !cluster->unlock_key.empty()) || !node_.data.vault().has_lock("");
  node_.containers.runtime()->network().keep_journal(may_be_locked);
  autolock_.reconcile();
}

// A new lease does not wait for the next poll: that time would count towards a failover. Nor does a
// removed network of Docker: the user's next command may ask for its subnet.
void MemberSupervisor::interfaces_changed() {
  check_link();
  const size_t before = std::exchange(host_only_addresses_, count_host_only_addresses());
  const Member* const member = node_.member.get();
  if (member == nullptr) return;
  if (host_only_addresses_ < before) poll_timer_.after({});
  const wire::Membership& membership = member->node().membership();
  const SocketAddress current =
      current_address(membership, listen_address(node_.settings, membership.listen));
  if (current != membership.address && is_leased(current.ip)) poll_timer_.after({});
}

void MemberSupervisor::check_link() {
  Member* const member = node_.member.get();
  if (member == nullptr) return;
  member->floating_link().refresh();
  const wire::Membership& membership = member->node().membership();
  route_to_managers(membership.managers, membership.address.ip);
  std::vector<SocketAddress> peers;
  for (const wire::ManagerAddress& manager : membership.managers) {
    if (manager.node != membership.node) peers.push_back(manager.address);
  }
  for (const auto& [id, peer] : member->node().gossip().members())
    peers.push_back(peer.record.address);
  const bool is_up = has_link(membership.address.ip, peers);
  if (std::exchange(has_link_, is_up) == is_up) return;
  node_.log.info("the link of this node changed", {{"link", is_up ? "up" : "down"}});
  member->driver().handle(node::LinkChanged{is_up});
}

void MemberSupervisor::route_to_managers(const std::vector<wire::ManagerAddress>& managers,
                                         const std::string& own_ip) {
  if (const Status routed = manager_routes_.reconcile(gateways_to(managers, own_ip)); !routed.ok())
    node_.log.warn("cannot route to a manager on another network", {{"error", routed.error()}});
}

void MemberSupervisor::network_changed() {
  if (auto* const runtime = node_.containers.runtime()) runtime->network().routing_changed();
  if (Member* const member = node_.member.get())
    member->driver().handle(node::HostNetworkChanged{});
}

// A node may get its address after its start, or a new one later.
void MemberSupervisor::poll_host() {
  Member* const member = node_.member.get();
  if (member == nullptr) return;
  const wire::Membership& membership = member->node().membership();
  const SocketAddress current =
      current_address(membership, listen_address(node_.settings, membership.listen));
  if (current != membership.address) member->driver().handle(node::AddressChanged{current});
  check_link();  // it also depends on routes, peers and the node's address
  node_.host.read_addresses();
  member->report([&](NodeDescription& own) {
    own.refused_ports = node_.containers.runtime()->network().refused_ports();
    own.connected_ranges = node_.host.description().connected_ranges;
    own.own_addresses = node_.host.description().own_addresses;
    own.data_ip = data_ip_of(membership.data_path).value_or("");
    own.has_cluster_secrets = has_cluster_secrets(node_.data);
  });
  node_.data.renew_key_if_due();
  const uint64_t packets = node_.containers.runtime()->network().tunnel_packets();
  if (std::exchange(tunnel_packets_, packets) != packets && packets != 0)
    member->driver().handle(node::TunnelUsed{});
  member->pressure().poll();
  node_.containers.runtime()->volumes().poll_disk();
  member->local_mirrors().poll_disk();
  node_.host.read_board();
  const BoardDescription board = member->pressure().with_disk_state(
      node_.host.description().board, member->node().agent().volumes());
  member->report([&](NodeDescription& own) { own.board = board; });
  if (const bool is_low = member->pressure().is_volumes_disk_low();
      is_low != member->node().agent().volumes().is_disk_low())
    member->driver().handle(node::DiskRoomChanged{is_low});
  reconcile_lock();
  os::release_free_memory();  // here, because a timer of its own would wake the board again
  poll_timer_.after(kHostPollInterval);
}

}  // namespace es::daemon
