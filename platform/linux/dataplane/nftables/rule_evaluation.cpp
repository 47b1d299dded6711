#include "platform/linux/dataplane/nftables/rule_evaluation.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nf_tables_compat.h>
#include <linux/netfilter/xt_addrtype.h>
#include <linux/netfilter/xt_multiport.h>
#include <linux/netfilter/xt_tcpudp.h>

#include "platform/linux/dataplane/netlink/attributes.h"

namespace es::dataplane {

namespace {

constexpr int kMaxJumpDepth = 16;  // NFT_JUMP_STACK_SIZE of the kernel
constexpr int kMaxEvaluatedRules = 20'000;

struct Verdict {
  int32_t code = NFT_CONTINUE;
  std::string chain = {};  // of NFT_JUMP and NFT_GOTO
};

uint32_t number_attribute(std::string_view attributes, uint16_t type) {
  return ntohl(native<uint32_t>(attribute(attributes, type)));
}

std::string_view data_attribute(std::string_view attributes, uint16_t type) {
  return attribute(attribute(attributes, type), NFTA_DATA_VALUE);
}

template <class Number>
std::string register_with(Number number) {
  return {reinterpret_cast<const char*>(&number), sizeof number};
}

// The next three return what an expression loads into its register; empty: it is unknown.

std::string meta_value(uint32_t key, const Packet& packet) {
  if (key == NFT_META_L4PROTO) return register_with(packet.protocol);
  if (key == NFT_META_NFPROTO && packet.source != 0) return register_with(uint8_t{NFPROTO_IPV4});
  if (key != NFT_META_IIFNAME && key != NFT_META_OIFNAME) return {};
  std::string name = key == NFT_META_IIFNAME ? packet.input_device : packet.output_device;
  name.resize(NFT_REG_SIZE);
  return name;
}

std::string conntrack_value(uint32_t key, const Packet& packet) {
  if (key == NFT_CT_STATE) return register_with(uint32_t{NF_CT_STATE_BIT(IP_CT_NEW)});
  if (key != NFT_CT_STATUS) return {};
  return register_with(packet.is_dnat ? uint32_t{IPS_DST_NAT} : 0);
}

std::string payload_value(std::string_view payload, const Packet& packet) {
  // RFC 791 §3.1, RFC 768
  constexpr uint32_t kProtocolOffset = 9, kSourceOffset = 12, kPortOffset = 2;
  const uint32_t offset = number_attribute(payload, NFTA_PAYLOAD_OFFSET);
  const uint32_t header = number_attribute(payload, NFTA_PAYLOAD_BASE);
  if (header == NFT_PAYLOAD_TRANSPORT_HEADER && offset == kPortOffset && packet.port != 0)
    return register_with(htons(packet.port));
  if (header != NFT_PAYLOAD_NETWORK_HEADER || packet.source == 0) return {};
  if (offset == kProtocolOffset) return register_with(packet.protocol);
  return offset == kSourceOffset ? register_with(htonl(packet.source)) : std::string();
}

void apply_bitwise(std::string_view bitwise, std::string& value) {
  const std::string_view mask = data_attribute(bitwise, NFTA_BITWISE_MASK);
  const std::string_view flip = data_attribute(bitwise, NFTA_BITWISE_XOR);
  value.resize(std::min({value.size(), mask.size(), flip.size()}));
  for (size_t i = 0; i < value.size(); ++i)
    value[i] = static_cast<char>((value[i] & mask[i]) ^ flip[i]);
}

bool comparison_holds(std::string_view cmp, std::string_view value) {
  const std::string_view other = data_attribute(cmp, NFTA_CMP_DATA);
  if (value.size() < other.size()) return false;
  const int order = value.substr(0, other.size()).compare(other);
  const uint32_t op = number_attribute(cmp, NFTA_CMP_OP);
  if (order == 0) return op == NFT_CMP_EQ || op == NFT_CMP_LTE || op == NFT_CMP_GTE;
  return op == NFT_CMP_NEQ || op == (order < 0 ? NFT_CMP_LT : NFT_CMP_GT) ||
         op == (order < 0 ? NFT_CMP_LTE : NFT_CMP_GTE);
}

bool range_holds(std::string_view range, std::string_view value) {
  const std::string_view first = data_attribute(range, NFTA_RANGE_FROM_DATA);
  if (value.size() != first.size()) return false;
  const bool is_inside = first <= value && value <= data_attribute(range, NFTA_RANGE_TO_DATA);
  return is_inside == (number_attribute(range, NFTA_RANGE_OP) == NFT_RANGE_EQ);
}

bool has_port(const xt_multiport_v1& list, uint16_t port) {
  const size_t count = std::min<size_t>(list.count, XT_MULTI_PORTS);
  for (size_t i = 0; i < count; ++i) {
    const uint16_t first = list.ports[i];
    if (list.pflags[i] != 0 && i + 1 < count) ++i;  // a range
    if (first <= port && port <= list.ports[i]) return true;
  }
  return false;
}

// A match of iptables-extensions(8).
bool extension_matches(std::string_view match, const Packet& packet) {
  const std::string name = text_attribute(match, NFTA_MATCH_NAME);
  const std::string_view info = attribute(match, NFTA_MATCH_INFO);
  if (name == "comment") return true;
  if (packet.port == 0) return false;
  if (name == "addrtype") return (native<xt_addrtype_info_v1>(info).dest & XT_ADDRTYPE_LOCAL) != 0;
  if (name == "multiport") {
    const auto list = native<xt_multiport_v1>(info);
    return list.flags != XT_MULTIPORT_SOURCE && has_port(list, packet.port) != (list.invert != 0);
  }
  if (name != "tcp" && name != "udp") return false;
  const auto ports = native<xt_udp>(info);  // xt_tcp begins with the same ranges
  return ports.spts[0] == 0 && ports.dpts[0] <= packet.port && packet.port <= ports.dpts[1];
}

Verdict immediate_verdict(std::string_view immediate) {
  const auto verdict = attribute(attribute(immediate, NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
  if (verdict.empty()) return {};
  return {static_cast<int32_t>(number_attribute(verdict, NFTA_VERDICT_CODE)),
          text_attribute(verdict, NFTA_VERDICT_CHAIN)};
}

// Each condition loads a value and uses it at once, so one register is enough.
Verdict evaluate_rule(std::string_view expressions, const Packet& packet) {
  Verdict verdict;
  std::string value;
  each_attribute(expressions, [&](int, std::string_view expression) {
    const std::string name = text_attribute(expression, NFTA_EXPR_NAME);
    const std::string_view data = attribute(expression, NFTA_EXPR_DATA);
    if (name == "cmp") return comparison_holds(data, value);
    if (name == "range") return range_holds(data, value);
    if (name == "match") return extension_matches(data, packet);
    if (name == "meta")
      value = meta_value(number_attribute(data, NFTA_META_KEY), packet);
    else if (name == "ct")
      value = conntrack_value(number_attribute(data, NFTA_CT_KEY), packet);
    else if (name == "payload")
      value = payload_value(data, packet);
    else if (name == "bitwise")
      apply_bitwise(data, value);
    else if (name == "immediate")
      verdict = immediate_verdict(data);
    else if (name == "reject" ||
             (name == "target" && text_attribute(data, NFTA_TARGET_NAME) == "REJECT"))
      verdict.code = NF_DROP;
    else
      return name == "counter" || name == "log";
    return true;
  });
  return verdict;
}

}  // namespace

TableRules::TableRules(std::string_view messages) {
  while (const auto rule = take_next(messages))
    chains_[text_attribute(rule->attributes, NFTA_RULE_CHAIN)].push_back(
        attribute(rule->attributes, NFTA_RULE_EXPRESSIONS));
}

bool TableRules::accepts(const BaseChain& chain, const Packet& packet) const {
  int budget = kMaxEvaluatedRules;
  const int32_t verdict = verdict_of(chain.name, packet, 0, budget);
  return verdict == NFT_RETURN ? !chain.drops_by_policy : verdict == NF_ACCEPT;
}

bool TableRules::uses_chain(std::string_view name) const {
  for (const auto& [chain, rules] : chains_) {
    for (const std::string_view rule : rules) {
      if (evaluate_rule(rule, {}).chain == name) return true;
    }
  }
  return false;
}

// Returns NFT_RETURN if no rule decides.
int32_t TableRules::verdict_of(const std::string& chain, const Packet& packet, int depth,
                               int& budget) const {
  const auto rules = chains_.find(chain);
  if (rules == chains_.end() || depth > kMaxJumpDepth) return NFT_RETURN;
  for (const std::string_view rule : rules->second) {
    if (--budget < 0) break;
    const Verdict verdict = evaluate_rule(rule, packet);
    if (verdict.code == NFT_CONTINUE) continue;
    if (verdict.code != NFT_JUMP && verdict.code != NFT_GOTO) return verdict.code;
    const int32_t code = verdict_of(verdict.chain, packet, depth + 1, budget);
    if (code != NFT_RETURN || verdict.code == NFT_GOTO) return code;
  }
  return NFT_RETURN;
}

}  // namespace es::dataplane
