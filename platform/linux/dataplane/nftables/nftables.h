#pragma once
// Nftables: the kernel's packet filter, as messages. Each function makes one message, or adds one
// expression to a rule. A batch changes everything or nothing. The names are those of nft(8).
//
// Each family has a table of its own. Both have the same name (kTable), and we use no others.
//
// Expressions pass values through registers. All functions here use the same ones.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/hash.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"
#include "platform/linux/dataplane/vtep.h"

namespace es::dataplane::nft {

// Where a base chain is attached.
struct Hook {
  const char* type;  // "filter" or "nat"
  enum Point : uint8_t { kPreRouting, kInput, kForward, kOutput, kPostRouting } point;  // NF_INET_*
  int32_t priority;  // lower ones first
};

// nft(8), "Standard priority names". Raw chains run before conntrack.
constexpr int32_t kRawPriority = -300;
constexpr int32_t kManglePriority = -150;

// A map from numbers to backends, created with new_anonymous_map().
struct AnonymousMap {
  uint32_t id;  // in its batch
  uint32_t size;
  bool has_ports;
  uint64_t digest;  // of the backends, regardless of their rotation
};

// Builds a rule. Expressions are evaluated in order, until a match fails. The comments give the
// syntax of nft(8), with `ip` standing for either family.
class Rule {
 public:
  Rule(Family family, const std::string& chain);

  // iifname "PREFIX*", oifname "PREFIX*", oifname != "PREFIX*"
  Rule& iifname(std::string_view prefix);
  Rule& oifname(std::string_view prefix);
  Rule& oifname_not(std::string_view prefix);
  // fib saddr type local: the source is an address of this node.
  Rule& fib_saddr_type_local();
  // fib saddr . iif oif missing: the packet fails the reverse path check.
  Rule& fib_saddr_oif_missing();
  // ip saddr RANGE, ip daddr RANGE, and their negations
  Rule& saddr(const IpRange& range);
  Rule& daddr(const IpRange& range);
  Rule& saddr_not(const IpRange& range);
  Rule& daddr_not(const IpRange& range);
  // A VXLAN packet with the port and VNI of `vtep`; or also with its MAC as the inner destination.
  Rule& vxlan_vni(const Vtep& vtep);
  Rule& vxlan_vni_and_mac(const Vtep& vtep);
  Rule& l4proto(uint8_t protocol);  // meta l4proto: IPPROTO_TCP or IPPROTO_UDP
  // th sport PORT, th dport PORT, and their `set` statements. Pre: l4proto().
  Rule& sport(uint16_t port) { return has_port(kSourcePort, port); }
  Rule& dport(uint16_t port) { return has_port(kDestinationPort, port); }
  Rule& sport_set(uint16_t port) { return set_port(kSourcePort, port); }
  Rule& dport_set(uint16_t port) { return set_port(kDestinationPort, port); }
  // tcp flags == syn. Pre: l4proto(IPPROTO_TCP).
  Rule& tcp_flags_syn();
  // tcp flags & syn != 0 tcp option maxseg size set BYTES. The kernel only ever lowers that option.
  Rule& tcp_mss_clamp(uint16_t bytes);
  // icmp type echo-request meta length BYTES. Only for IPv4.
  Rule& icmp_echo_request(uint32_t packet_bytes);
  // ip saddr set ADDRESS, ip daddr set ADDRESS: NAT without conntrack. Only for IPv4.
  Rule& saddr_set(uint32_t address) { return set_address(kSource, address); }
  Rule& daddr_set(uint32_t address) { return set_address(kDestination, address); }
  // notrack: conntrack ignores the packet.
  Rule& notrack();
  // ct direction original: the packet is from the client.
  Rule& ct_direction_original();
  // ct status dnat
  Rule& ct_status_dnat();
  // ct state established,related
  Rule& ct_state_established();
  Rule& ct_state_new();                   // ct state new
  Rule& ct_mark_any(uint32_t bits);       // ct mark & BITS != 0
  Rule& ct_mark_set_bits(uint32_t bits);  // ct mark set ct mark | BITS
  // Sets ct mark to the last two bytes of ether saddr, and these bits.
  Rule& ct_mark_set_ether_saddr(uint32_t bits);
  Rule& meta_mark_set_ct_mark();                 // meta mark set ct mark, for policy routing
  Rule& meta_mark_any(uint32_t bit);             // meta mark & BIT != 0
  Rule& meta_mark_clear();                       // meta mark set 0
  Rule& saddr_in(const std::string& addresses);  // ip saddr @SET (kAddresses)
  // ip saddr != @SET, ip daddr != @SET (kAddresses)
  Rule& saddr_not_in(const std::string& addresses) { return address_not_in(kSource, addresses); }
  Rule& daddr_not_in(const std::string& addresses) {
    return address_not_in(kDestination, addresses);
  }
  Rule& counter_name(const std::string& counter);  // counter name COUNTER; see new_counter()
  // ip saddr . ip daddr @SET (kAddressPairs); compares the last 32 bits of each.
  Rule& saddr_daddr_in(const std::string& pairs);
  // ip daddr . meta l4proto . th dport @SET (kAddressesAndPorts)
  Rule& daddr_dport_in(const std::string& set);
  // ip daddr vmap @MAP (kAddressToChain)
  Rule& vmap_daddr(const std::string& map);
  // fib daddr type local meta l4proto . th dport vmap @MAP (kPortToChain)
  Rule& vmap_local_dport(const std::string& map);
  // dnat to numgen inc mod SIZE map { BACKENDS }
  Rule& dnat_round_robin(const AnonymousMap& backends);
  // With a TCP reset after l4proto(IPPROTO_TCP), otherwise with ICMP port unreachable.
  Rule& reject();
  Rule& accept();
  Rule& drop();
  Rule& masquerade();
  Rule& snat(const IpAddress& address);  // snat to ADDRESS
  // snat to ADDRESS:PORT. Pre: l4proto().
  Rule& snat(const IpAddress& address, uint16_t port);
  Rule& dnat(const IpAddress& address);  // dnat to ADDRESS

  // Finishes the message. A digest of the rule is stored as its user data, for comparisons
  // (platform/linux/dataplane/nftables/nft_contents.h). Call it once, at the end.
  Message take();

 private:
  // Offsets in the headers of TCP and UDP
  enum PortField : uint8_t { kSourcePort = 0, kDestinationPort = 2 };
  enum AddressField : uint8_t { kSource, kDestination };

  Rule& has_port(PortField which, uint16_t port);
  Rule& set_port(PortField which, uint16_t port);
  Rule& set_address(AddressField which, uint32_t address);
  template <class Fill>
  Rule& add(const char* expression, Fill fill);
  // For an expression whose attributes are all numbers.
  Rule& add(const char* expression, std::initializer_list<std::pair<uint16_t, uint32_t>> numbers);
  Rule& load_meta(uint32_t key);
  Rule& load_ct(uint32_t key);
  Rule& store_ct_mark();
  Rule& store_meta_mark();
  Rule& load_fib(uint32_t result, uint32_t flags);
  Rule& load_payload(uint32_t header, uint32_t offset, uint32_t size, uint32_t to);
  Rule& load_address(AddressField which, uint32_t to);
  Rule& lookup(const std::string& set, uint32_t id, std::optional<uint32_t> value_to);
  Rule& address_not_in(AddressField which, const std::string& addresses);
  Rule& cmp_address(AddressField which, const IpRange& range, uint32_t op);
  uint32_t offset_of(AddressField which) const;
  // The register after an address
  uint32_t after_address() const;
  Rule& cmp(uint32_t op, std::string_view value);
  Rule& immediate(std::string_view value);
  Rule& bitwise(uint32_t mask, uint32_t xor_bits);
  Rule& has_any(uint32_t bits);  // the register
  Rule& verdict(uint32_t code);
  Rule& nat(uint32_t type, const IpAddress& address);

  Family family_;
  Message message_;
  size_t expressions_;    // where the list of expressions begins
  uint8_t protocol_ = 0;  // 0: any
  Hash64 digest_;
};

Message new_table(Family family);
Message delete_table(Family family);
Message new_counter(Family family, const std::string& counter, uint64_t packets);
// Returns 0 if there is none.
uint64_t counted_packets(NetlinkSocket& socket, Family family, const std::string& counter);
Message new_chain(Family family, const std::string& chain, const Hook& hook);
// A regular chain, the target of a goto. No effect if it exists.
Message new_chain(Family family, const std::string& chain);
// Pre: the chain is empty, and nothing refers to it.
Message delete_chain(Family family, const std::string& chain);
Message flush_chain(Family family, const std::string& chain);

// Sends the messages as one batch. Errors: kIo; `what` begins the sentence.
// Keep the socket (NETLINK_NETFILTER) open: close() waits some 15 ms until the kernel has freed old
// rules.
Status commit(NetlinkSocket& socket, std::vector<Message> messages, std::string_view what);

}  // namespace es::dataplane::nft
