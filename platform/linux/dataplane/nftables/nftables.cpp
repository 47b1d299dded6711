#include "platform/linux/dataplane/nftables/nftables.h"

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/rtnetlink.h>

#include <endian.h>
#include <utility>

#include "platform/linux/dataplane/netlink/kernel_messages.h"
#include "platform/linux/dataplane/nftables/nft_message.h"
#include "platform/linux/dataplane/nftables/nft_set.h"

namespace es::dataplane::nft {

namespace {

constexpr uint32_t kRegister = NFT_REG32_00;

// Marks and states of connections are in the processor's byte order.
void add_native(Message& message, uint16_t attribute, uint32_t value) {
  add_data(message, attribute,
           std::string_view(reinterpret_cast<const char*>(&value), sizeof value));
}

// The bits of ct_state for connections that were accepted before, and their relatives.
constexpr uint32_t kKnownStates = 1u << (IP_CT_ESTABLISHED + 1) | 1u << (IP_CT_RELATED + 1);
constexpr uint32_t kNewState = 1u << (IP_CT_NEW + 1);

uint32_t hook_number(Hook::Place place) {
  switch (place) {
    case Hook::kInput:
      return NF_INET_LOCAL_IN;
    case Hook::kOutput:
      return NF_INET_LOCAL_OUT;
    case Hook::kForward:
      return NF_INET_FORWARD;
    case Hook::kPreRouting:
      return NF_INET_PRE_ROUTING;
    case Hook::kPostRouting:
      break;
  }
  return NF_INET_POST_ROUTING;
}

// Offsets of the source address in the headers of IPv4 (RFC 791 §3.1) and IPv6 (RFC 8200 §3). The
// destination follows.
constexpr uint32_t kIpv4Source = 12;
constexpr uint32_t kIpv6Source = 8;
// The same in that of UDP (RFC 768), and of VXLAN after it (RFC 7348 §5)
constexpr uint32_t kVxlanNumber = 8 + 4;
constexpr uint32_t kVxlanReceiver = 8 + 8;
constexpr uint32_t kTcpChecksum = 16;  // RFC 9293 §3.1
constexpr uint32_t kUdpChecksum = 6;

template <class Number>
std::string_view bytes_of(const Number& number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

Message boundary(uint16_t type) {
  return Message(type, 0, nfgenmsg{AF_UNSPEC, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)});
}

}  // namespace

Rule::Rule(Family family, const std::string& chain)
    : family_(family),
      message_(new_message(family, NFT_MSG_NEWRULE, NFTA_RULE_TABLE, NLM_F_CREATE | NLM_F_APPEND)) {
  message_.add_text(NFTA_RULE_CHAIN, chain);
  expressions_ = message_.begin_nested(NFTA_RULE_EXPRESSIONS);
}

Message Rule::take() && {
  message_.end_nested(expressions_);
  // A type that nft(8) does not know, so that it neither shows the digest nor copies it.
  const uint64_t digest = digest_.value();
  const std::string header{'e', sizeof digest};
  message_.add(NFTA_RULE_USERDATA, header + std::string(bytes_of(digest)));
  return std::move(message_);
}

template <class Fill>
Rule& Rule::add(const char* expression, Fill fill) {
  const size_t start = message_.bytes().size();
  message_.add_nested(NFTA_LIST_ELEM, [&] {
    message_.add_text(NFTA_EXPR_NAME, expression);
    message_.add_nested(NFTA_EXPR_DATA, fill);
  });
  digest_.add(std::string_view(message_.bytes()).substr(start));
  return *this;
}

Rule& Rule::load_meta(uint32_t key) {
  return add("meta", [&] {
    add_u32(message_, NFTA_META_DREG, kRegister);
    add_u32(message_, NFTA_META_KEY, key);
  });
}

Rule& Rule::load_connection(uint32_t key) {
  return add("ct", [&] {
    add_u32(message_, NFTA_CT_DREG, kRegister);
    add_u32(message_, NFTA_CT_KEY, key);
  });
}

Rule& Rule::load_route(uint32_t result, uint32_t flags) {
  return add("fib", [&] {
    add_u32(message_, NFTA_FIB_DREG, kRegister);
    add_u32(message_, NFTA_FIB_RESULT, result);
    add_u32(message_, NFTA_FIB_FLAGS, flags);
  });
}

Rule& Rule::load_packet(uint32_t header, uint32_t offset, uint32_t size, uint32_t to) {
  return add("payload", [&] {
    add_u32(message_, NFTA_PAYLOAD_DREG, to);
    add_u32(message_, NFTA_PAYLOAD_BASE, header);
    add_u32(message_, NFTA_PAYLOAD_OFFSET, offset);
    add_u32(message_, NFTA_PAYLOAD_LEN, size);
  });
}

uint32_t Rule::after_address() const {
  return kRegister + address_size(family_) / sizeof(uint32_t);
}

Rule& Rule::load_address(AddressPlace place, uint32_t to) {
  return load_packet(NFT_PAYLOAD_NETWORK_HEADER, offset_of(place), address_size(family_), to);
}

uint32_t Rule::offset_of(AddressPlace place) const {
  const uint32_t source = family_ == Family::kIpv6 ? kIpv6Source : kIpv4Source;
  return place == kSource ? source : source + address_size(family_);
}

Rule& Rule::compare_range(AddressPlace place, const IpRange& range, uint32_t how) {
  ES_ASSERT(range.first.family == family_);
  const std::string first = range.first.bytes();
  if (range.prefix_bits % 8 == 0) {  // as all of IPv6
    const uint32_t size = range.prefix_bits / 8;
    return load_packet(NFT_PAYLOAD_NETWORK_HEADER, offset_of(place), size, kRegister)
        .compare(how, first.substr(0, size));
  }
  const Subnet subnet{range.first.last, range.prefix_bits};
  return load_address(place, kRegister)
      .keep_bits(htonl(~subnet.host_bits()), 0)
      .compare(how, first);
}

Rule& Rule::not_to_range(const IpRange& range) {
  return compare_range(kDestination, range, NFT_CMP_NEQ);
}

Rule& Rule::not_from_range(const IpRange& range) {
  return compare_range(kSource, range, NFT_CMP_NEQ);
}

Rule& Rule::from_range(const IpRange& range) { return compare_range(kSource, range, NFT_CMP_EQ); }

Rule& Rule::to_range(const IpRange& range) {
  return compare_range(kDestination, range, NFT_CMP_EQ);
}

Rule& Rule::to_tunnel(const TunnelEnd& end) {
  const uint32_t wanted_number = htonl(end.number << 8);  // it has 24 bits
  return of_protocol(IPPROTO_UDP)
      .to_port(end.port)
      .load_packet(NFT_PAYLOAD_TRANSPORT_HEADER, kVxlanNumber, 3, kRegister)
      .compare(NFT_CMP_EQ, bytes_of(wanted_number).substr(0, 3));
}

Rule& Rule::to_tunnel_end(const TunnelEnd& end) {
  return to_tunnel(end)
      .load_packet(NFT_PAYLOAD_TRANSPORT_HEADER, kVxlanReceiver, sizeof end.mac, kRegister)
      .compare(NFT_CMP_EQ, bytes_of(end.mac));
}

Rule& Rule::of_protocol(uint8_t protocol) {
  protocol_ = protocol;
  return load_meta(NFT_META_L4PROTO).compare(NFT_CMP_EQ, bytes_of(protocol));
}

Rule& Rule::has_port(PortPlace place, uint16_t port) {
  const uint16_t wanted = htons(port);
  return load_packet(NFT_PAYLOAD_TRANSPORT_HEADER, place, sizeof port, kRegister)
      .compare(NFT_CMP_EQ, bytes_of(wanted));
}

Rule& Rule::set_port(PortPlace place, uint16_t port) {
  ES_ASSERT(protocol_ == IPPROTO_TCP || protocol_ == IPPROTO_UDP);
  const uint16_t wanted = htons(port);
  const uint32_t checksum = protocol_ == IPPROTO_TCP ? kTcpChecksum : kUdpChecksum;
  return set_register(bytes_of(wanted)).add("payload", [&] {
    add_u32(message_, NFTA_PAYLOAD_SREG, kRegister);
    add_u32(message_, NFTA_PAYLOAD_BASE, NFT_PAYLOAD_TRANSPORT_HEADER);
    add_u32(message_, NFTA_PAYLOAD_OFFSET, place);
    add_u32(message_, NFTA_PAYLOAD_LEN, sizeof port);
    add_u32(message_, NFTA_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET);
    add_u32(message_, NFTA_PAYLOAD_CSUM_OFFSET, checksum);
  });
}

Rule& Rule::set_register(std::string_view value) {
  return add("immediate", [&] {
    add_u32(message_, NFTA_IMMEDIATE_DREG, kRegister);
    add_data(message_, NFTA_IMMEDIATE_DATA, value);
  });
}

Rule& Rule::untracked() {
  return add("notrack", [] {});
}

Rule& Rule::compare(uint32_t how, std::string_view value) {
  return add("cmp", [&] {
    add_u32(message_, NFTA_CMP_SREG, kRegister);
    add_u32(message_, NFTA_CMP_OP, how);
    add_data(message_, NFTA_CMP_DATA, value);
  });
}

// register = (register & mask) ^ toggled
Rule& Rule::keep_bits(uint32_t mask, uint32_t toggled) {
  return add("bitwise", [&] {
    add_u32(message_, NFTA_BITWISE_SREG, kRegister);
    add_u32(message_, NFTA_BITWISE_DREG, kRegister);
    add_u32(message_, NFTA_BITWISE_LEN, sizeof mask);
    add_native(message_, NFTA_BITWISE_MASK, mask);
    add_native(message_, NFTA_BITWISE_XOR, toggled);
  });
}

Rule& Rule::from_device(std::string_view prefix) {
  return load_meta(NFT_META_IIFNAME).compare(NFT_CMP_EQ, prefix);
}

Rule& Rule::to_device(std::string_view prefix) {
  return load_meta(NFT_META_OIFNAME).compare(NFT_CMP_EQ, prefix);
}

Rule& Rule::not_to_device(std::string_view prefix) {
  return load_meta(NFT_META_OIFNAME).compare(NFT_CMP_NEQ, prefix);
}

Rule& Rule::has_any(uint32_t bits) {
  return keep_bits(bits, 0).compare(NFT_CMP_NEQ, bytes_of(uint32_t{0}));
}

Rule& Rule::established() { return load_connection(NFT_CT_STATE).has_any(kKnownStates); }
Rule& Rule::is_new() { return load_connection(NFT_CT_STATE).has_any(kNewState); }
Rule& Rule::has_new_destination() { return load_connection(NFT_CT_STATUS).has_any(IPS_DST_NAT); }
Rule& Rule::has_mark(uint32_t bits) { return load_connection(NFT_CT_MARK).has_any(bits); }

Rule& Rule::set_mark(uint32_t bit) {
  return load_connection(NFT_CT_MARK).keep_bits(~bit, bit).store_mark();
}

Rule& Rule::store_mark() {
  return add("ct", [&] {
    add_u32(message_, NFTA_CT_KEY, NFT_CT_MARK);
    add_u32(message_, NFTA_CT_SREG, kRegister);
  });
}

Rule& Rule::mark_with_sender(uint32_t bits) {
  constexpr uint32_t kEndOfSender = 10;  // in an Ethernet header
  return load_packet(NFT_PAYLOAD_LL_HEADER, kEndOfSender, 2, kRegister)
      .keep_bits(0xffff, bits)
      .store_mark();
}

Rule& Rule::store_packet_mark() {
  return add("meta", [&] {
    add_u32(message_, NFTA_META_KEY, NFT_META_MARK);
    add_u32(message_, NFTA_META_SREG, kRegister);
  });
}

Rule& Rule::pass_mark() { return load_connection(NFT_CT_MARK).store_packet_mark(); }
Rule& Rule::clear_packet_mark() {
  return set_register(std::string_view("\0\0\0\0", 4)).store_packet_mark();
}

Rule& Rule::has_packet_mark(uint32_t bit) { return load_meta(NFT_META_MARK).has_any(bit); }

Rule& Rule::look_up(const std::string& set, uint32_t number, std::optional<uint32_t> value_to) {
  return add("lookup", [&] {
    message_.add_text(NFTA_LOOKUP_SET, set);
    if (number != 0) add_u32(message_, NFTA_LOOKUP_SET_ID, number);
    add_u32(message_, NFTA_LOOKUP_SREG, kRegister);
    if (value_to) add_u32(message_, NFTA_LOOKUP_DREG, *value_to);
  });
}

Rule& Rule::go_by_destination(const std::string& map) {
  return load_address(kDestination, kRegister).look_up(map, 0, NFT_REG_VERDICT);
}

Rule& Rule::go_by_own_port(const std::string& map) {
  const uint32_t local = RTN_LOCAL;
  return load_route(NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_DADDR)
      .compare(NFT_CMP_EQ, bytes_of(local))
      .load_meta(NFT_META_L4PROTO)
      .load_packet(NFT_PAYLOAD_TRANSPORT_HEADER, kDestinationPort, 2, kRegister + 1)
      .look_up(map, 0, NFT_REG_VERDICT);
}

Rule& Rule::from_own_address() {
  const uint32_t local = RTN_LOCAL;
  return load_route(NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_SADDR).compare(NFT_CMP_EQ, bytes_of(local));
}

Rule& Rule::has_foreign_source() {
  const uint32_t none = 0;
  return load_route(NFT_FIB_RESULT_OIF, NFTA_FIB_F_SADDR | NFTA_FIB_F_IIF)
      .compare(NFT_CMP_EQ, bytes_of(none));
}

Rule& Rule::from_any(const std::string& addresses) {
  return load_address(kSource, kRegister).look_up(addresses, 0, std::nullopt);
}

Rule& Rule::count(const std::string& counter) {
  return add("objref", [&] {
    add_u32(message_, NFTA_OBJREF_IMM_TYPE, NFT_OBJECT_COUNTER);
    message_.add_text(NFTA_OBJREF_IMM_NAME, counter);
  });
}

Rule& Rule::is_between_any(const std::string& pairs) {
  const auto load_last_bits = [this](AddressPlace place, uint32_t to) {
    constexpr uint32_t kSize = 4;
    const uint32_t offset = offset_of(place) + address_size(family_) - kSize;
    load_packet(NFT_PAYLOAD_NETWORK_HEADER, offset, kSize, to);
  };
  load_last_bits(kSource, kRegister);
  load_last_bits(kDestination, kRegister + 1);
  return look_up(pairs, 0, std::nullopt);
}

Rule& Rule::send_to_next(const RuleMap& targets) {
  add("numgen", [&] {
    add_u32(message_, NFTA_NG_DREG, kRegister);
    add_u32(message_, NFTA_NG_MODULUS, targets.size);
    add_u32(message_, NFTA_NG_TYPE, NFT_NG_INCREMENTAL);
    add_u32(message_, NFTA_NG_OFFSET, 0);
  });
  const Hash64 before = digest_;
  look_up(kRuleMap, targets.number, kRegister);
  digest_ = before;  // the same map has another number in each batch
  digest_.add(targets.digest);
  return add("nat", [&] {
    add_u32(message_, NFTA_NAT_TYPE, NFT_NAT_DNAT);
    add_u32(message_, NFTA_NAT_FAMILY, static_cast<uint32_t>(family_));
    add_u32(message_, NFTA_NAT_REG_ADDR_MIN, kRegister);
    if (targets.has_ports) add_u32(message_, NFTA_NAT_REG_PROTO_MIN, after_address());
  });
}

Rule& Rule::set_source(const IpAddress& address) {
  return set_register(address.bytes()).add("nat", [&] {
    add_u32(message_, NFTA_NAT_TYPE, NFT_NAT_SNAT);
    add_u32(message_, NFTA_NAT_FAMILY, static_cast<uint32_t>(family_));
    add_u32(message_, NFTA_NAT_REG_ADDR_MIN, kRegister);
  });
}

Rule& Rule::reject() {
  const uint8_t port_unreachable = family_ == Family::kIpv6 ? 4 : 3;  // RFC 4443 §3.1, RFC 792
  return add("reject", [&] {
    if (protocol_ == IPPROTO_TCP) return add_u32(message_, NFTA_REJECT_TYPE, NFT_REJECT_TCP_RST);
    add_u32(message_, NFTA_REJECT_TYPE, NFT_REJECT_ICMP_UNREACH);
    message_.add_number(NFTA_REJECT_ICMP_CODE, port_unreachable);
  });
}

Rule& Rule::verdict(uint32_t code) {
  return add("immediate", [&] {
    add_u32(message_, NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT);
    add_verdict(message_, NFTA_IMMEDIATE_DATA, code);
  });
}

Rule& Rule::accept() { return verdict(NF_ACCEPT); }
Rule& Rule::drop() { return verdict(NF_DROP); }
Rule& Rule::masquerade() {
  return add("masq", [] {});
}

Message new_table(Family family) {
  Message message = new_message(family, NFT_MSG_NEWTABLE, NFTA_TABLE_NAME, NLM_F_CREATE);
  return message;
}

Message delete_table(Family family) {
  Message message = new_message(family, NFT_MSG_DELTABLE, NFTA_TABLE_NAME);
  return message;
}

namespace {

Message counter_message(uint16_t type, uint16_t flags, Family family, const std::string& counter) {
  Message message = new_message(family, type, NFTA_OBJ_TABLE, flags);
  message.add_text(NFTA_OBJ_NAME, counter);
  add_u32(message, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
  return message;
}

}  // namespace

Message new_counter(Family family, const std::string& counter, uint64_t packets) {
  Message message = counter_message(NFT_MSG_NEWOBJ, NLM_F_CREATE, family, counter);
  message.add_nested(NFTA_OBJ_DATA,
                     [&] { message.add_number(NFTA_COUNTER_PACKETS, htobe64(packets)); });
  return message;
}

uint64_t counted_packets(NetlinkSocket& socket, Family family, const std::string& counter) {
  return dataplane::counted_packets(
      socket.list(counter_message(NFT_MSG_GETOBJ, 0, family, counter)).value_or(""));
}

Message new_chain(Family family, const std::string& chain, const Hook& hook) {
  Message message = new_message(family, NFT_MSG_NEWCHAIN, NFTA_CHAIN_TABLE, NLM_F_CREATE);
  message.add_text(NFTA_CHAIN_NAME, chain);
  message.add_text(NFTA_CHAIN_TYPE, hook.type);
  message.add_nested(NFTA_CHAIN_HOOK, [&] {
    add_u32(message, NFTA_HOOK_HOOKNUM, hook_number(hook.place));
    add_u32(message, NFTA_HOOK_PRIORITY, static_cast<uint32_t>(hook.priority));
  });
  return message;
}

Message new_chain(Family family, const std::string& chain) {
  Message message = new_message(family, NFT_MSG_NEWCHAIN, NFTA_CHAIN_TABLE, NLM_F_CREATE);
  message.add_text(NFTA_CHAIN_NAME, chain);
  return message;
}

Message delete_chain(Family family, const std::string& chain) {
  Message message = new_message(family, NFT_MSG_DELCHAIN, NFTA_CHAIN_TABLE);
  message.add_text(NFTA_CHAIN_NAME, chain);
  return message;
}

Message delete_rules(Family family, const std::string& chain) {
  Message message = new_message(family, NFT_MSG_DELRULE, NFTA_RULE_TABLE);
  message.add_text(NFTA_RULE_CHAIN, chain);
  return message;
}

Status commit(NetlinkSocket& socket, std::vector<Message> messages, std::string_view what) {
  messages.insert(messages.begin(), boundary(NFNL_MSG_BATCH_BEGIN));
  messages.push_back(boundary(NFNL_MSG_BATCH_END));
  return socket.request(std::move(messages), what);
}

}  // namespace es::dataplane::nft
