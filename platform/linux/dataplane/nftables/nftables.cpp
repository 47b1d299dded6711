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

// Bits of ct state.
constexpr uint32_t kEstablishedOrRelated =
    1u << (IP_CT_ESTABLISHED + 1) | 1u << (IP_CT_RELATED + 1);
constexpr uint32_t kNewState = 1u << (IP_CT_NEW + 1);

static_assert(int{Hook::kForward} == NF_INET_FORWARD && int{Hook::kOutput} == NF_INET_LOCAL_OUT);

// Offsets of the source address in the headers of IPv4 (RFC 791 §3.1) and IPv6 (RFC 8200 §3). The
// destination follows.
constexpr uint32_t kIpv4Source = 12;
constexpr uint32_t kIpv6Source = 8;
// Offsets from the start of the UDP header (RFC 768), which VXLAN follows (RFC 7348 §5).
constexpr uint32_t kVxlanVni = 8 + 4;
constexpr uint32_t kVxlanInnerDestinationMac = 8 + 8;
constexpr uint32_t kIpv4Checksum = 10;
constexpr uint32_t kTcpFlags = 13;  // RFC 9293 §3.1
constexpr uint32_t kTcpChecksum = 16;
constexpr uint32_t kUdpChecksum = 6;

template <class Number>
std::string_view bytes_of(const Number& number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

Message counter_message(uint16_t type, uint16_t flags, Family family, const std::string& counter) {
  Message message = new_message(family, type, NFTA_OBJ_TABLE, flags);
  message.add_text(NFTA_OBJ_NAME, counter);
  add_u32(message, NFTA_OBJ_TYPE, NFT_OBJECT_COUNTER);
  return message;
}

Message batch_delimiter(uint16_t type) {
  return Message(type, 0, nfgenmsg{AF_UNSPEC, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)});
}

}  // namespace

Rule::Rule(Family family, const std::string& chain)
    : family_(family),
      message_(new_message(family, NFT_MSG_NEWRULE, NFTA_RULE_TABLE, NLM_F_CREATE | NLM_F_APPEND)) {
  message_.add_text(NFTA_RULE_CHAIN, chain);
  expressions_ = message_.begin_nested(NFTA_RULE_EXPRESSIONS);
}

Message Rule::take() {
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

Rule& Rule::add(const char* expression,
                std::initializer_list<std::pair<uint16_t, uint32_t>> numbers) {
  return add(expression, [&] {
    for (const auto& [type, value] : numbers) add_u32(message_, type, value);
  });
}

Rule& Rule::load_meta(uint32_t key) {
  return add("meta", {{NFTA_META_DREG, kRegister}, {NFTA_META_KEY, key}});
}

Rule& Rule::load_ct(uint32_t key) {
  return add("ct", {{NFTA_CT_DREG, kRegister}, {NFTA_CT_KEY, key}});
}

Rule& Rule::load_fib(uint32_t result, uint32_t flags) {
  return add("fib",
             {{NFTA_FIB_DREG, kRegister}, {NFTA_FIB_RESULT, result}, {NFTA_FIB_FLAGS, flags}});
}

Rule& Rule::load_payload(uint32_t header, uint32_t offset, uint32_t size, uint32_t to) {
  return add("payload", {{NFTA_PAYLOAD_DREG, to},
                         {NFTA_PAYLOAD_BASE, header},
                         {NFTA_PAYLOAD_OFFSET, offset},
                         {NFTA_PAYLOAD_LEN, size}});
}

uint32_t Rule::after_address() const {
  return kRegister + address_size(family_) / sizeof(uint32_t);
}

Rule& Rule::load_address(AddressField which, uint32_t to) {
  return load_payload(NFT_PAYLOAD_NETWORK_HEADER, offset_of(which), address_size(family_), to);
}

uint32_t Rule::offset_of(AddressField which) const {
  const uint32_t source = family_ == Family::kIpv6 ? kIpv6Source : kIpv4Source;
  return which == kSource ? source : source + address_size(family_);
}

Rule& Rule::cmp_address(AddressField which, const IpRange& range, uint32_t op) {
  ES_ASSERT(range.first.family == family_);
  const std::string first = range.first.bytes();
  if (range.prefix_bits % 8 == 0) {  // as all of IPv6
    const uint32_t size = range.prefix_bits / 8;
    return load_payload(NFT_PAYLOAD_NETWORK_HEADER, offset_of(which), size, kRegister)
        .cmp(op, first.substr(0, size));
  }
  const Subnet subnet{range.first.last, range.prefix_bits};
  return load_address(which, kRegister).bitwise(htonl(~subnet.host_bits()), 0).cmp(op, first);
}

Rule& Rule::daddr_not(const IpRange& range) {
  return cmp_address(kDestination, range, NFT_CMP_NEQ);
}

Rule& Rule::saddr_not(const IpRange& range) { return cmp_address(kSource, range, NFT_CMP_NEQ); }

Rule& Rule::saddr(const IpRange& range) { return cmp_address(kSource, range, NFT_CMP_EQ); }

Rule& Rule::daddr(const IpRange& range) { return cmp_address(kDestination, range, NFT_CMP_EQ); }

Rule& Rule::vxlan_vni(const Vtep& vtep) {
  const uint32_t wanted_vni = htonl(vtep.vni << 8);  // it has 24 bits
  return l4proto(IPPROTO_UDP)
      .dport(vtep.port)
      .load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kVxlanVni, 3, kRegister)
      .cmp(NFT_CMP_EQ, bytes_of(wanted_vni).substr(0, 3));
}

Rule& Rule::vxlan_vni_and_mac(const Vtep& vtep) {
  return vxlan_vni(vtep)
      .load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kVxlanInnerDestinationMac, sizeof vtep.mac,
                    kRegister)
      .cmp(NFT_CMP_EQ, bytes_of(vtep.mac));
}

Rule& Rule::l4proto(uint8_t protocol) {
  protocol_ = protocol;
  return load_meta(NFT_META_L4PROTO).cmp(NFT_CMP_EQ, bytes_of(protocol));
}

Rule& Rule::has_port(PortField which, uint16_t port) {
  const uint16_t wanted = htons(port);
  return load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, which, sizeof port, kRegister)
      .cmp(NFT_CMP_EQ, bytes_of(wanted));
}

Rule& Rule::set_port(PortField which, uint16_t port) {
  ES_ASSERT(protocol_ == IPPROTO_TCP || protocol_ == IPPROTO_UDP);
  const uint16_t wanted = htons(port);
  const uint32_t checksum = protocol_ == IPPROTO_TCP ? kTcpChecksum : kUdpChecksum;
  return immediate(bytes_of(wanted))
      .add("payload", {{NFTA_PAYLOAD_SREG, kRegister},
                       {NFTA_PAYLOAD_BASE, NFT_PAYLOAD_TRANSPORT_HEADER},
                       {NFTA_PAYLOAD_OFFSET, which},
                       {NFTA_PAYLOAD_LEN, sizeof port},
                       {NFTA_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET},
                       {NFTA_PAYLOAD_CSUM_OFFSET, checksum}});
}

Rule& Rule::set_address(AddressField which, uint32_t address) {
  ES_ASSERT(family_ == Family::kIpv4);
  const uint32_t wanted = htonl(address);
  return immediate(bytes_of(wanted))
      .add("payload", {{NFTA_PAYLOAD_SREG, kRegister},
                       {NFTA_PAYLOAD_BASE, NFT_PAYLOAD_NETWORK_HEADER},
                       {NFTA_PAYLOAD_OFFSET, offset_of(which)},
                       {NFTA_PAYLOAD_LEN, sizeof address},
                       {NFTA_PAYLOAD_CSUM_TYPE, NFT_PAYLOAD_CSUM_INET},
                       {NFTA_PAYLOAD_CSUM_OFFSET, kIpv4Checksum},
                       {NFTA_PAYLOAD_CSUM_FLAGS, NFT_PAYLOAD_L4CSUM_PSEUDOHDR}});
}

Rule& Rule::tcp_flags_syn() {
  const uint8_t syn = 2;
  return load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kTcpFlags, sizeof syn, kRegister)
      .cmp(NFT_CMP_EQ, bytes_of(syn));
}

Rule& Rule::tcp_mss_clamp(uint16_t bytes) {
  const uint16_t wanted = htons(bytes);
  l4proto(IPPROTO_TCP).load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kTcpFlags, 1, kRegister);
  return has_any(htonl(2u << 24)).immediate(bytes_of(wanted)).add("exthdr", [&] {
    const uint8_t maximum_segment_size = 2;  // RFC 9293 §3.2
    message_.add(NFTA_EXTHDR_TYPE, bytes_of(maximum_segment_size));
    add_u32(message_, NFTA_EXTHDR_OP, NFT_EXTHDR_OP_TCPOPT);
    add_u32(message_, NFTA_EXTHDR_SREG, kRegister);
    add_u32(message_, NFTA_EXTHDR_OFFSET, 2);
    add_u32(message_, NFTA_EXTHDR_LEN, sizeof wanted);
  });
}

Rule& Rule::icmp_echo_request(uint32_t packet_bytes) {
  const uint8_t type = 8;  // RFC 792
  l4proto(IPPROTO_ICMP).load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof type, kRegister);
  cmp(NFT_CMP_EQ, bytes_of(type));
  return load_meta(NFT_META_LEN).cmp(NFT_CMP_EQ, bytes_of(packet_bytes));
}

Rule& Rule::immediate(std::string_view value) {
  return add("immediate", [&] {
    add_u32(message_, NFTA_IMMEDIATE_DREG, kRegister);
    add_data(message_, NFTA_IMMEDIATE_DATA, value);
  });
}

Rule& Rule::notrack() { return add("notrack", {}); }

Rule& Rule::cmp(uint32_t op, std::string_view value) {
  return add("cmp", [&] {
    add_u32(message_, NFTA_CMP_SREG, kRegister);
    add_u32(message_, NFTA_CMP_OP, op);
    add_data(message_, NFTA_CMP_DATA, value);
  });
}

// register = (register & mask) ^ xor_bits
// Marks and states of connections are in the processor's byte order.
Rule& Rule::bitwise(uint32_t mask, uint32_t xor_bits) {
  return add("bitwise", [&] {
    add_u32(message_, NFTA_BITWISE_SREG, kRegister);
    add_u32(message_, NFTA_BITWISE_DREG, kRegister);
    add_u32(message_, NFTA_BITWISE_LEN, sizeof mask);
    add_data(message_, NFTA_BITWISE_MASK, bytes_of(mask));
    add_data(message_, NFTA_BITWISE_XOR, bytes_of(xor_bits));
  });
}

Rule& Rule::iifname(std::string_view prefix) {
  return load_meta(NFT_META_IIFNAME).cmp(NFT_CMP_EQ, prefix);
}

Rule& Rule::oifname(std::string_view prefix) {
  return load_meta(NFT_META_OIFNAME).cmp(NFT_CMP_EQ, prefix);
}

Rule& Rule::oifname_not(std::string_view prefix) {
  return load_meta(NFT_META_OIFNAME).cmp(NFT_CMP_NEQ, prefix);
}

Rule& Rule::has_any(uint32_t bits) {
  return bitwise(bits, 0).cmp(NFT_CMP_NEQ, bytes_of(uint32_t{0}));
}

Rule& Rule::ct_state_established() { return load_ct(NFT_CT_STATE).has_any(kEstablishedOrRelated); }
Rule& Rule::ct_state_new() { return load_ct(NFT_CT_STATE).has_any(kNewState); }
Rule& Rule::ct_status_dnat() { return load_ct(NFT_CT_STATUS).has_any(IPS_DST_NAT); }
Rule& Rule::ct_mark_any(uint32_t bits) { return load_ct(NFT_CT_MARK).has_any(bits); }

Rule& Rule::ct_direction_original() {
  constexpr uint8_t kOriginal = 0;  // IP_CT_DIR_ORIGINAL
  return load_ct(NFT_CT_DIRECTION).cmp(NFT_CMP_EQ, bytes_of(kOriginal));
}

Rule& Rule::ct_mark_set_bits(uint32_t bit) {
  return load_ct(NFT_CT_MARK).bitwise(~bit, bit).store_ct_mark();
}

Rule& Rule::store_ct_mark() {
  return add("ct", {{NFTA_CT_KEY, NFT_CT_MARK}, {NFTA_CT_SREG, kRegister}});
}

Rule& Rule::ct_mark_set_ether_saddr(uint32_t bits) {
  constexpr uint32_t kSourceMacTail = 10;  // in an Ethernet header
  return load_payload(NFT_PAYLOAD_LL_HEADER, kSourceMacTail, 2, kRegister)
      .bitwise(0xffff, bits)
      .store_ct_mark();
}

Rule& Rule::store_meta_mark() {
  return add("meta", {{NFTA_META_KEY, NFT_META_MARK}, {NFTA_META_SREG, kRegister}});
}

Rule& Rule::meta_mark_set_ct_mark() { return load_ct(NFT_CT_MARK).store_meta_mark(); }
Rule& Rule::meta_mark_clear() {
  return immediate(std::string_view("\0\0\0\0", 4)).store_meta_mark();
}

Rule& Rule::meta_mark_any(uint32_t bit) { return load_meta(NFT_META_MARK).has_any(bit); }

Rule& Rule::lookup(const std::string& set, uint32_t id, std::optional<uint32_t> value_to) {
  return add("lookup", [&] {
    message_.add_text(NFTA_LOOKUP_SET, set);
    if (id != 0) add_u32(message_, NFTA_LOOKUP_SET_ID, id);
    add_u32(message_, NFTA_LOOKUP_SREG, kRegister);
    if (value_to) add_u32(message_, NFTA_LOOKUP_DREG, *value_to);
  });
}

Rule& Rule::vmap_daddr(const std::string& map) {
  return load_address(kDestination, kRegister).lookup(map, 0, NFT_REG_VERDICT);
}

Rule& Rule::vmap_local_dport(const std::string& map) {
  const uint32_t local = RTN_LOCAL;
  return load_fib(NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_DADDR)
      .cmp(NFT_CMP_EQ, bytes_of(local))
      .load_meta(NFT_META_L4PROTO)
      .load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kDestinationPort, 2, kRegister + 1)
      .lookup(map, 0, NFT_REG_VERDICT);
}

Rule& Rule::fib_saddr_type_local() {
  const uint32_t local = RTN_LOCAL;
  return load_fib(NFT_FIB_RESULT_ADDRTYPE, NFTA_FIB_F_SADDR).cmp(NFT_CMP_EQ, bytes_of(local));
}

Rule& Rule::fib_saddr_oif_missing() {
  const uint32_t none = 0;
  return load_fib(NFT_FIB_RESULT_OIF, NFTA_FIB_F_SADDR | NFTA_FIB_F_IIF)
      .cmp(NFT_CMP_EQ, bytes_of(none));
}

Rule& Rule::saddr_in(const std::string& addresses) {
  return load_address(kSource, kRegister).lookup(addresses, 0, std::nullopt);
}

Rule& Rule::address_not_in(AddressField which, const std::string& addresses) {
  return load_address(which, kRegister).add("lookup", [&] {
    message_.add_text(NFTA_LOOKUP_SET, addresses);
    add_u32(message_, NFTA_LOOKUP_SREG, kRegister);
    add_u32(message_, NFTA_LOOKUP_FLAGS, NFT_LOOKUP_F_INV);
  });
}

Rule& Rule::counter_name(const std::string& counter) {
  return add("objref", [&] {
    add_u32(message_, NFTA_OBJREF_IMM_TYPE, NFT_OBJECT_COUNTER);
    message_.add_text(NFTA_OBJREF_IMM_NAME, counter);
  });
}

Rule& Rule::saddr_daddr_in(const std::string& pairs) {
  const auto load_last_bits = [this](AddressField which, uint32_t to) {
    constexpr uint32_t kSize = 4;
    const uint32_t offset = offset_of(which) + address_size(family_) - kSize;
    load_payload(NFT_PAYLOAD_NETWORK_HEADER, offset, kSize, to);
  };
  load_last_bits(kSource, kRegister);
  load_last_bits(kDestination, kRegister + 1);
  return lookup(pairs, 0, std::nullopt);
}

Rule& Rule::daddr_dport_in(const std::string& set) {
  load_address(kDestination, kRegister)
      .add("meta", {{NFTA_META_DREG, after_address()}, {NFTA_META_KEY, NFT_META_L4PROTO}});
  return load_payload(NFT_PAYLOAD_TRANSPORT_HEADER, kDestinationPort, 2, after_address() + 1)
      .lookup(set, 0, std::nullopt);
}

Rule& Rule::dnat_round_robin(const AnonymousMap& backends) {
  add("numgen", {{NFTA_NG_DREG, kRegister},
                 {NFTA_NG_MODULUS, backends.size},
                 {NFTA_NG_TYPE, NFT_NG_INCREMENTAL},
                 {NFTA_NG_OFFSET, 0}});
  const Hash64 before = digest_;
  lookup(kAnonymousMapName, backends.id, kRegister);
  digest_ = before;  // the same map has another ID in each batch
  digest_.add(backends.digest);
  return add("nat", [&] {
    add_u32(message_, NFTA_NAT_TYPE, NFT_NAT_DNAT);
    add_u32(message_, NFTA_NAT_FAMILY, static_cast<uint32_t>(family_));
    add_u32(message_, NFTA_NAT_REG_ADDR_MIN, kRegister);
    if (backends.has_ports) add_u32(message_, NFTA_NAT_REG_PROTO_MIN, after_address());
  });
}

Rule& Rule::snat(const IpAddress& address) { return nat(NFT_NAT_SNAT, address); }
Rule& Rule::dnat(const IpAddress& address) { return nat(NFT_NAT_DNAT, address); }

Rule& Rule::snat(const IpAddress& address, uint16_t port) {
  const uint16_t wanted = htons(port);
  return immediate(address.bytes())
      .add("immediate",
           [&] {
             add_u32(message_, NFTA_IMMEDIATE_DREG, after_address());
             add_data(message_, NFTA_IMMEDIATE_DATA, bytes_of(wanted));
           })
      .add("nat", {{NFTA_NAT_TYPE, NFT_NAT_SNAT},
                   {NFTA_NAT_FAMILY, static_cast<uint32_t>(family_)},
                   {NFTA_NAT_REG_ADDR_MIN, kRegister},
                   {NFTA_NAT_REG_PROTO_MIN, after_address()}});
}

Rule& Rule::nat(uint32_t type, const IpAddress& address) {
  return immediate(address.bytes())
      .add("nat", {{NFTA_NAT_TYPE, type},
                   {NFTA_NAT_FAMILY, static_cast<uint32_t>(family_)},
                   {NFTA_NAT_REG_ADDR_MIN, kRegister}});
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
Rule& Rule::masquerade() { return add("masq", {}); }

Message new_table(Family family) {
  return new_message(family, NFT_MSG_NEWTABLE, NFTA_TABLE_NAME, NLM_F_CREATE);
}

Message delete_table(Family family) {
  return new_message(family, NFT_MSG_DELTABLE, NFTA_TABLE_NAME);
}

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
  Message message = new_chain(family, chain);
  message.add_text(NFTA_CHAIN_TYPE, hook.type);
  message.add_nested(NFTA_CHAIN_HOOK, [&] {
    add_u32(message, NFTA_HOOK_HOOKNUM, hook.point);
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

Message flush_chain(Family family, const std::string& chain) {
  Message message = new_message(family, NFT_MSG_DELRULE, NFTA_RULE_TABLE);
  message.add_text(NFTA_RULE_CHAIN, chain);
  return message;
}

Status commit(NetlinkSocket& socket, std::vector<Message> messages, std::string_view what) {
  messages.insert(messages.begin(), batch_delimiter(NFNL_MSG_BATCH_BEGIN));
  messages.push_back(batch_delimiter(NFNL_MSG_BATCH_END));
  return socket.request(std::move(messages), what);
}

}  // namespace es::dataplane::nft
