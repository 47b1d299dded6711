#include "platform/linux/dataplane/netlink/kernel_messages.h"

#include <arpa/inet.h>
#include <linux/genetlink.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/wireguard.h>
#include <net/if.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "core/base/big_endian.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/attributes.h"
#include "platform/linux/dataplane/probe_namespace.h"

namespace es::dataplane {

namespace {

uint32_t ipv4_destination_of(std::string_view tuple) {
  return ntohl(native<uint32_t>(attribute(attribute(tuple, CTA_TUPLE_IP), CTA_IP_V4_DST)));
}

bool is_udp(std::string_view tuple) {
  const std::string_view number = attribute(attribute(tuple, CTA_TUPLE_PROTO), CTA_PROTO_NUM);
  return !number.empty() && static_cast<uint8_t>(number[0]) == IPPROTO_UDP;
}

// The last 32 bits
uint32_t source_of(std::string_view tuple) {
  const std::string_view source = attribute(tuple, CTA_TUPLE_IP);
  std::string_view bytes = attribute(source, CTA_IP_V4_SRC);
  if (bytes.empty()) bytes = attribute(source, CTA_IP_V6_SRC);
  constexpr size_t kSize = sizeof(uint32_t);
  bytes.remove_prefix(std::max(bytes.size(), kSize) - kSize);
  return static_cast<uint32_t>(read_big_endian(bytes));
}

uint16_t source_port_of(std::string_view tuple) {
  return ntohs(native<uint16_t>(attribute(attribute(tuple, CTA_TUPLE_PROTO), CTA_PROTO_SRC_PORT)));
}

bool has_end_in(std::string_view tuple, const std::set<std::pair<uint32_t, uint16_t>>& ends) {
  const uint16_t destination_port =
      ntohs(native<uint16_t>(attribute(attribute(tuple, CTA_TUPLE_PROTO), CTA_PROTO_DST_PORT)));
  return ends.contains({source_of(tuple), source_port_of(tuple)}) ||
         ends.contains({ipv4_destination_of(tuple), destination_port});
}

// A multipath route has a device for each next hop.
bool has_output_device(std::string_view route, int device) {
  for (std::string_view hops = attribute(route, RTA_MULTIPATH); !hops.empty();) {
    const auto hop = native<rtnexthop>(hops);
    if (hop.rtnh_len < sizeof hop || hop.rtnh_len > hops.size()) break;
    if (hop.rtnh_ifindex == device) return true;
    hops.remove_prefix(hop.rtnh_len);
  }
  return native<int>(attribute(route, RTA_OIF)) == device;
}

}  // namespace

int first_error(std::string_view messages) {
  while (messages.size() >= sizeof(nlmsghdr)) {
    const auto header = native<nlmsghdr>(messages);
    if (header.nlmsg_len < sizeof header || header.nlmsg_len > messages.size()) return EPROTO;
    if (header.nlmsg_type == NLMSG_ERROR) {
      if (header.nlmsg_len < NLMSG_HDRLEN + sizeof(int)) return EPROTO;
      const int code = native<int>(messages.substr(NLMSG_HDRLEN));
      constexpr int kMaxError = 4'095;  // MAX_ERRNO of the kernel
      if (code != 0) return code < 0 && code >= -kMaxError ? -code : EPROTO;
    }
    messages.remove_prefix(std::min<size_t>(messages.size(), NLMSG_ALIGN(header.nlmsg_len)));
  }
  return 0;
}

bool is_about_table(std::string_view messages) {
  // The first attribute of each message about an object of nftables is the name of its table.
  while (const auto one = take_next(messages)) {
    if (text_attribute(one->attributes, NFTA_TABLE_NAME) == kTable) return true;
  }
  return false;
}

bool is_about_foreign_table(std::string_view messages) {
  while (const auto one = take_next(messages)) {
    // Each transaction ends with a new generation. All other objects have the same first attribute.
    if (NFNL_MSG_TYPE(one->type) != NFT_MSG_NEWGEN &&
        text_attribute(one->attributes, NFTA_TABLE_NAME) != kTable)
      return true;
  }
  return false;
}

bool may_affect_data_paths(std::string_view messages,
                           const std::function<std::string(int device)>& name_of) {
  for (std::string_view rest = messages; const auto route = take_next<rtmsg>(rest);) {
    if (route->type == RTM_NEWRULE || route->type == RTM_DELRULE) return true;
    if (route->type != RTM_NEWROUTE && route->type != RTM_DELROUTE) continue;
    const int index = native<int>(attribute(route->attributes, RTA_OIF));
    const std::string device = index == 0 ? "none" : name_of(index);
    if (device == kProbeDevice ? route->type == RTM_DELROUTE
                               : !device.empty() && !is_for_tasks(device))
      return true;
  }
  while (const auto link = take_next<ifinfomsg>(messages)) {
    const bool is_down = link->type == RTM_NEWLINK && (link->body.ifi_flags & IFF_UP) == 0 &&
                         (link->body.ifi_change & IFF_UP) != 0;
    if ((is_down || link->type == RTM_DELLINK) &&
        text_attribute(link->attributes, IFLA_IFNAME) == kProbeDevice)
      return true;
  }
  return false;
}

std::vector<IpRange> route_destinations(std::string_view messages, int device, RouteTables tables) {
  std::vector<IpRange> ranges;
  while (const auto route = take_next<rtmsg>(messages)) {
    if (route->type != RTM_NEWROUTE || route->body.rtm_type != RTN_UNICAST) continue;
    // The header has RT_TABLE_COMPAT for tables above 255, so it suffices for the main one.
    if (tables == RouteTables::kMain && route->body.rtm_table != RT_TABLE_MAIN) continue;
    const bool is_cached = (route->body.rtm_flags & RTM_F_CLONED) != 0;  // such as a path MTU
    if (is_cached || !has_output_device(route->attributes, device)) continue;
    const auto family = static_cast<Family>(route->body.rtm_family);
    std::string bytes(attribute(route->attributes, RTA_DST));
    bytes.resize(address_size(family));  // a default route has none
    const auto last = static_cast<uint32_t>(read_big_endian(bytes.substr(bytes.size() - 4)));
    ranges.emplace_back(ip_address(family, last, read_big_endian(bytes.substr(0, 8))),
                        route->body.rtm_dst_len);
  }
  return ranges;
}

std::set<int> failed_devices(std::string_view messages) {
  std::set<int> devices;
  for (std::string_view rest = messages; const auto route = take_next<rtmsg>(rest);) {
    if (route->type == RTM_DELROUTE)
      devices.insert(native<int>(attribute(route->attributes, RTA_OIF)));
  }
  while (const auto link = take_next<ifinfomsg>(messages)) {
    const bool is_down = link->type == RTM_NEWLINK && (link->body.ifi_flags & IFF_UP) == 0;
    if (is_down || link->type == RTM_DELLINK) devices.insert(link->body.ifi_index);
  }
  devices.erase(0);
  return devices;
}

bool is_about_own_address(std::string_view messages) {
  while (const auto address = take_next<ifaddrmsg>(messages)) {
    if ((address->type == RTM_NEWADDR || address->type == RTM_DELADDR) &&
        !is_floating_label(text_attribute(address->attributes, IFA_LABEL)))
      return true;
  }
  return false;
}

bool is_about_host_interface(std::string_view messages) {
  if (is_about_own_address(messages)) return true;
  while (const auto link = take_next<ifinfomsg>(messages)) {
    if (link->type == RTM_NEWADDR || link->type == RTM_DELADDR) continue;
    if (!is_for_tasks(text_attribute(link->attributes, IFLA_IFNAME))) return true;
  }
  return false;
}

uint64_t counted_packets(std::string_view messages) {
  const auto counter = take_next(messages);
  if (!counter) return 0;
  const std::string_view packets =
      attribute(attribute(counter->attributes, NFTA_OBJ_DATA), NFTA_COUNTER_PACKETS);
  return read_big_endian(packets.substr(0, sizeof(uint64_t)));
}

uint16_t generic_family_id(std::string_view messages) {
  const auto family = take_next(messages);
  return family ? native<uint16_t>(attribute(family->attributes, CTRL_ATTR_FAMILY_ID)) : 0;
}

WireGuardKeys wireguard_keys(std::string_view messages) {
  WireGuardKeys keys;
  while (const auto device = take_next(messages)) {
    const std::string_view own = attribute(device->attributes, WGDEVICE_A_PUBLIC_KEY);
    if (!own.empty()) keys.own = own;
    each_attribute(
        attribute(device->attributes, WGDEVICE_A_PEERS), [&](int, std::string_view peer) {
          const std::string key(attribute(peer, WGPEER_A_PUBLIC_KEY));
          keys.peers.insert(key);
          // A peer with many addresses goes on in the next message, without this time.
          keys.last_handshakes_s.emplace(
              key,
              std::max<int64_t>(native<int64_t>(attribute(peer, WGPEER_A_LAST_HANDSHAKE_TIME)), 0));
          return true;
        });
  }
  keys.peers.erase("");
  return keys;
}

std::vector<BaseChain> chains_at_hook(std::string_view messages, uint32_t hook) {
  std::vector<BaseChain> chains;
  while (const auto chain = take_next(messages)) {
    const std::string_view hook_attributes = attribute(chain->attributes, NFTA_CHAIN_HOOK);
    if (!is_number(attribute(hook_attributes, NFTA_HOOK_HOOKNUM), hook)) continue;
    chains.push_back({chain->body.nfgen_family, text_attribute(chain->attributes, NFTA_CHAIN_TABLE),
                      text_attribute(chain->attributes, NFTA_CHAIN_NAME),
                      is_number(attribute(chain->attributes, NFTA_CHAIN_POLICY), NF_DROP)});
  }
  return chains;
}

bool has_rule_that_drops_all(std::string_view messages) {
  bool drops = false;
  const auto inspect = [&](int, std::string_view expression) {
    const std::string name = text_attribute(expression, NFTA_EXPR_NAME);
    const std::string_view verdict = attribute(
        attribute(attribute(expression, NFTA_EXPR_DATA), NFTA_IMMEDIATE_DATA), NFTA_DATA_VERDICT);
    drops = name == "reject" ||
            (name == "immediate" && is_number(attribute(verdict, NFTA_VERDICT_CODE), NF_DROP));
    return name == "counter" || name == "log";  // anything else may be a condition
  };
  while (const auto rule = take_next(messages)) {
    each_attribute(attribute(rule->attributes, NFTA_RULE_EXPRESSIONS), inspect);
    if (drops) return true;
  }
  return false;
}

std::vector<std::string> find_conntrack_entries(const ConntrackFilter& stale,
                                                std::string_view messages) {
  std::vector<std::string> found;
  while (const auto entry = take_next(messages)) {
    // The source of the reply tuple is the destination after DNAT.
    const std::string_view reply = attribute(entry->attributes, CTA_TUPLE_REPLY);
    const bool has_reply =
        (ntohl(native<uint32_t>(attribute(entry->attributes, CTA_STATUS))) & IPS_SEEN_REPLY) != 0;
    // A busy task leaves thousands of closed connections, and each match costs a request.
    const auto tcp_state = native<uint8_t>(
        attribute(attribute(attribute(entry->attributes, CTA_PROTOINFO), CTA_PROTOINFO_TCP),
                  CTA_PROTOINFO_TCP_STATE));
    if (tcp_state == TCP_CONNTRACK_TIME_WAIT || tcp_state == TCP_CONNTRACK_CLOSE) continue;
    const std::string_view original = attribute(entry->attributes, CTA_TUPLE_ORIG);
    if (stale.tasks.contains(source_of(reply)) || stale.clients.contains(source_of(original)) ||
        (!has_reply && stale.unreplied.contains(source_of(reply))) ||
        (is_udp(reply) &&
         (stale.backends.contains(source_of(reply)) ||
          stale.static_sources.contains(ipv4_destination_of(reply)) ||
          stale.ports.contains(source_port_of(reply)) || has_end_in(original, stale.task_ports))))
      found.emplace_back(original);
  }
  return found;
}

}  // namespace es::dataplane
