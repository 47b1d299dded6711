#include "services/daemon/membership/kept_addresses.h"

#include <utility>

#include "core/wire/codec.h"
#include "platform/linux/crypto/node_identity.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"

namespace es::daemon {

namespace {

constexpr const char* kLeasesFile = "/leases";
constexpr size_t kMaxLeasedLinks = 16;
// Within this time, a network manager has added the routes of a new lease, and the reply to `leave`
// has left through a kept address.
constexpr Duration kLinkSettleTime = seconds(2);

struct StoredLeases {
  std::map<std::string, membership::DhcpLease> by_device;

  static constexpr auto kFields = field_list(field(1, "Leases", &StoredLeases::by_device));
  bool operator==(const StoredLeases&) const = default;
};

bool may_keep_addresses(const config::Settings& settings) {
  return settings.keeps_address && crypto::NodeIdentity::exists(settings.data_dir);
}

membership::LinkAddresses addresses_of_link(const dataplane::ArpInterface& interface,
                                            const std::vector<dataplane::HostAddress>& addresses) {
  using enum dataplane::AddressOrigin;
  membership::LinkAddresses link{.has_carrier = interface.index != 0};
  for (const dataplane::HostAddress& one : addresses) {
    if (one.device != interface.name) continue;
    if (one.origin == kKept) link.has_kept_address = true;
    if (one.origin == kStatic) link.static_ip = one.ip;
    if (one.origin == kLease && !link.lease)
      link.lease = {one.ip, one.prefix_bits, dataplane::default_gateway_of(one.device)};
  }
  if (!link.lease) link.has_dhcp_client = dataplane::has_dhcp_client(interface.name);
  return link;
}

}  // namespace

KeptAddresses::KeptAddresses(loop::Loop& loop, loop::Post post, const config::Settings& settings,
                             Logger log)
    : loop_(loop),
      settings_(settings),
      log_(std::move(log)),
      is_enabled_(may_keep_addresses(settings)),
      saved_(os::read_small_file(settings.data_dir + kLeasesFile).value_or("")),
      watch_(loop, dataplane::interface_changes(),
             [this] {
               refresh();
               if (!links_.empty()) settle_timer_.after(kLinkSettleTime);
             }),
      writes_(std::move(post), 1) {
  const StoredLeases stored = wire::decode<StoredLeases>(saved_).value_or({});
  for (const auto& [device, lease] : stored.by_device) {
    if (lease.prefix_bits <= 32) links_[device].keeper = membership::LeaseKeeper(lease);
  }
  if (const Status watched = watch_.restart(); !watched.ok())
    log_.warn("a lost lease will go unnoticed", {{"error", watched.error()}});
  refresh();
}

void KeptAddresses::membership_changed() {
  if (is_enabled_ == may_keep_addresses(settings_)) return;
  is_enabled_ = !is_enabled_;
  timer_.after(is_enabled_ ? Duration() : kLinkSettleTime);
}

void KeptAddresses::refresh() {
  if (!is_enabled_ && links_.empty()) return;
  const auto addresses = dataplane::routable_addresses();
  if (!addresses.ok()) return timer_.after(kLinkSettleTime);
  for (const dataplane::HostAddress& one : *addresses) {
    if (one.origin != dataplane::AddressOrigin::kStatic && links_.size() < kMaxLeasedLinks)
      links_.try_emplace(one.device);
  }
  Instant deadline = kNever;
  for (auto& [device, link] : links_) {
    const Status changed = step(device, link, *addresses);
    if (!changed.ok())
      log_.warn("cannot change a kept address", {{"device", device}, {"error", changed.error()}});
    deadline = earlier(deadline, link.keeper.deadline());
  }
  if (!is_enabled_) links_.clear();
  timer_.at(deadline);
  save();
}

Status KeptAddresses::step(const std::string& device, Link& link,
                           const std::vector<dataplane::HostAddress>& addresses) {
  using enum membership::LeaseKeeper::Action;
  const auto& lease = link.keeper.last_lease();
  // No probe finds the other links of this board.
  for (const dataplane::HostAddress& one : addresses) {
    if (lease && one.ip == lease->ip && one.device != device)
      link.keeper.on_other_holder(loop_.now());
  }
  const dataplane::ArpInterface interface = dataplane::arp_interface_named(device);
  const membership::LinkAddresses found = addresses_of_link(interface, addresses);
  if (!is_enabled_)
    return found.has_kept_address ? dataplane::remove_kept_address(device) : Status();
  const auto action = link.keeper.step(loop_.now(), found);
  if (!link.keeper.is_listening()) link.socket.reset();
  if (action == kNone) return {};
  if (action == kRemove) {
    log_.info("the last leased address is no longer kept", {{"device", device}});
    return dataplane::remove_kept_address(device);
  }
  if (!link.socket) ES_CHECK(listen(interface, link));
  if (action == kAssign) {
    ES_CHECK(dataplane::add_kept_address({device, lease->ip, lease->prefix_bits}, lease->gateway));
    log_.warn("no DHCP server answers; keeping the last leased address",
              {{"device", device}, {"address", ipv4_text(lease->ip)}});
  }
  link.socket->broadcast({.sender_ip = action == kAssign ? lease->ip : 0, .target_ip = lease->ip});
  return {};
}

Status KeptAddresses::listen(const dataplane::ArpInterface& interface, Link& link) {
  const uint32_t ip = link.keeper.last_lease()->ip;
  const auto receive = [this, &link, ip, own_mac = interface.mac](const ArpPacket& packet) {
    if (packet.sender_ip == ip) link.keeper.on_other_holder(loop_.now());
    if (packet.sender_ip == 0 && packet.target_ip == ip)
      link.keeper.on_other_probe(loop_.now(), packet.sender_mac, own_mac);
    if (link.keeper.is_listening()) return;
    log_.warn("another machine has the last leased address",
              {{"address", ipv4_text(ip)}, {"machine", mac_text(packet.sender_mac)}});
    refresh();
  };
  ES_TRY(link.socket, dataplane::ArpSocket::open(loop_, interface, ip, receive));
  return {};
}

void KeptAddresses::save() {
  StoredLeases stored;
  for (const auto& [device, link] : links_) {
    if (const auto& lease = link.keeper.last_lease()) stored.by_device[device] = *lease;
  }
  const std::string bytes = stored.by_device.empty() ? std::string() : wire::encode(stored);
  if (std::exchange(saved_, bytes) == bytes) return;
  writes_.start(
      [bytes, path = settings_.data_dir + kLeasesFile](const loop::Job&) {
        return bytes.empty() ? os::remove_file(path) : os::write_file_atomically(path, bytes, 0600);
      },
      [this](const Status& written) {
        if (written.ok()) return;
        log_.warn("cannot store the last lease", {{"error", written.error()}});
        saved_.clear();  // so the next renewal tries again
      });
}

}  // namespace es::daemon
