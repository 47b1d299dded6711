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
#include "platform/linux/dataplane/tunnel_end.h"

namespace es::dataplane::nft {

// Where packets meet the rules of a chain.
struct Hook {
  const char* type;  // "filter" or "nat"
  enum Place : uint8_t { kPreRouting, kInput, kOutput, kForward, kPostRouting } place;
  int32_t priority;  // lower ones first
};

// Chains with this priority see packets before the kernel finds their connection.
constexpr int32_t kBeforeTracking = -300;
constexpr int32_t kBeforeRouting = -150;  // nft(8) calls it "mangle"

// A map from numbers to targets that new_rule_map() has made.
struct RuleMap {
  uint32_t number;  // in its batch
  uint32_t size;
  bool has_ports;
  uint64_t digest;  // of the targets, whichever comes first
};

// A rule that is being written. It applies to a packet if all its conditions hold; expressions are
// evaluated in order.
class Rule {
 public:
  Rule(Family family, const std::string& chain);

  // The name of the device begins with `prefix`.
  Rule& from_device(std::string_view prefix);
  Rule& to_device(std::string_view prefix);
  Rule& not_to_device(std::string_view prefix);
  Rule& from_own_address();  // of this node
  // Packets to the source address would leave by another device.
  Rule& has_foreign_source();
  Rule& from_range(const IpRange& range);
  Rule& to_range(const IpRange& range);
  // A packet with this port and number; or one that also has this MAC.
  Rule& to_tunnel(const TunnelEnd& end);
  Rule& to_tunnel_end(const TunnelEnd& end);
  Rule& of_protocol(uint8_t protocol);  // IPPROTO_TCP or IPPROTO_UDP
  // After of_protocol():
  Rule& from_port(uint16_t port) { return has_port(kSourcePort, port); }
  Rule& to_port(uint16_t port) { return has_port(kDestinationPort, port); }
  Rule& set_source_port(uint16_t port) { return set_port(kSourcePort, port); }
  Rule& set_destination_port(uint16_t port) { return set_port(kDestinationPort, port); }
  // The kernel does not follow the connection.
  Rule& untracked();
  // The connection does not go where its client has sent it (send_to_next()).
  Rule& has_new_destination();
  // The packet belongs to a known connection.
  Rule& established();
  Rule& is_new();                 // it opens one
  Rule& has_mark(uint32_t bits);  // any of these, of the connection
  Rule& set_mark(uint32_t bits);
  // The connection remembers the last two bytes of the MAC that sent the packet, and these bits.
  Rule& mark_with_sender(uint32_t bits);
  Rule& pass_mark();                    // from the connection to the packet, for routing
  Rule& has_packet_mark(uint32_t bit);  // of the packet
  Rule& clear_packet_mark();
  Rule& from_any(const std::string& addresses);  // a set (kAddresses)
  Rule& count(const std::string& counter);       // that new_counter() has made
  // The source and the destination are a pair in this set (kAddressPairs).
  Rule& is_between_any(const std::string& pairs);
  // Goes on with the chain that the map names for the destination (kAddressToChain), or for this
  // port of the node (kPortToChain).
  Rule& go_by_destination(const std::string& map);
  Rule& go_by_own_port(const std::string& map);
  // Each connection goes to the next target.
  Rule& send_to_next(const RuleMap& targets);
  // Tells the sender: by a reset after of_protocol(IPPROTO_TCP), otherwise by ICMP.
  Rule& reject();
  Rule& accept();
  Rule& drop();
  Rule& masquerade();
  Rule& set_source(const IpAddress& address);
  Rule& not_to_range(const IpRange& range);
  Rule& not_from_range(const IpRange& range);

  // The kernel keeps a digest of the rule with it (platform/linux/dataplane/nftables/nft_contents.h).
  Message take() &&;

 private:
  // Offsets in the headers of TCP and UDP
  enum PortPlace : uint8_t { kSourcePort = 0, kDestinationPort = 2 };
  enum AddressPlace : uint8_t { kSource, kDestination };

  Rule& has_port(PortPlace place, uint16_t port);
  Rule& set_port(PortPlace place, uint16_t port);
  template <class Fill>
  Rule& add(const char* expression, Fill fill);
  Rule& load_meta(uint32_t key);
  Rule& load_connection(uint32_t key);
  Rule& store_mark();         // of the connection
  Rule& store_packet_mark();  // of the packet
  Rule& load_route(uint32_t result, uint32_t flags);
  Rule& load_packet(uint32_t header, uint32_t offset, uint32_t size, uint32_t to);
  Rule& load_address(AddressPlace place, uint32_t to);
  Rule& look_up(const std::string& set, uint32_t number, std::optional<uint32_t> value_to);
  Rule& compare_range(AddressPlace place, const IpRange& range, uint32_t how);
  uint32_t offset_of(AddressPlace place) const;
  // The register after an address
  uint32_t after_address() const;
  Rule& compare(uint32_t how, std::string_view value);
  Rule& set_register(std::string_view value);
  Rule& keep_bits(uint32_t mask, uint32_t toggled);
  Rule& has_any(uint32_t bits);  // the register
  Rule& verdict(uint32_t code);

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
// For rules that go to it. No effect if it exists.
Message new_chain(Family family, const std::string& chain);
// It must be empty.
Message delete_chain(Family family, const std::string& chain);
Message delete_rules(Family family, const std::string& chain);

// Sends the messages as one batch. Errors: kIo; `what` begins the sentence.
// Keep the socket (NETLINK_NETFILTER) open: close() waits some 15 ms until the kernel has freed old
// rules.
Status commit(NetlinkSocket& socket, std::vector<Message> messages, std::string_view what);

}  // namespace es::dataplane::nft
