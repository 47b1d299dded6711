#include "platform/linux/dataplane/return_path.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/attributes.h"
#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

namespace {

constexpr uint32_t kNodeBits = 0xffff;
// Before the rules of Tailscale (5210 and more). Priority 0 is that of the table `local`.
constexpr uint32_t kMaxPriority = 4'789;

// Each node has a routing table of its own, which no one else uses.
uint32_t table_of(const IpAddress& node) { return 0x6573u << 16 | (node.last & kNodeBits); }

// The mark has the last two bytes of the MAC as they are in the packet.
uint32_t mark_of(const IpAddress& node) {
  return kReturnMark | (node.last >> 8 & 0xff) | (node.last & 0xff) << 8;
}

fib_rule_hdr rule_header(Family family, uint8_t action) {
  fib_rule_hdr rule{};
  rule.family = static_cast<uint8_t>(family);
  rule.action = action;
  return rule;
}

// A default route.
Message return_route(uint16_t type, uint16_t flags, const IpAddress& node) {
  rtmsg header{};
  header.rtm_family = static_cast<uint8_t>(node.family);
  header.rtm_protocol = kRouteProtocol;
  header.rtm_type = RTN_UNICAST;
  header.rtm_flags = RTNH_F_ONLINK;
  Message message(type, flags, header);
  message.add_number(RTA_TABLE, table_of(node));
  return message;
}

Message return_rule(uint16_t type, uint16_t flags, const IpAddress& node) {
  Message message(type, flags, rule_header(node.family, FR_ACT_TO_TBL));
  message.add_number(FRA_FWMARK, mark_of(node));
  message.add_number(FRA_FWMASK, kReturnMark | kNodeBits);
  message.add_number(FRA_TABLE, table_of(node));
  message.add_number(FRA_PROTOCOL, kRouteProtocol);
  return message;
}

}  // namespace

Message add_return_route(int device, const IpAddress& node) {
  Message message = return_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, node);
  message.add(RTA_GATEWAY, node.bytes());
  message.add_number(RTA_OIF, device);
  return message;
}

Message remove_return_route(const IpAddress& node) { return return_route(RTM_DELROUTE, 0, node); }

uint32_t return_rule_priority() {
  uint32_t priority = kMaxPriority;
  const auto take = [&](std::string_view replies) {
    while (const auto rule = take_next<fib_rule_hdr>(replies)) {
      const auto other = native<uint32_t>(attribute(rule->attributes, FRA_PRIORITY));
      const bool is_own =
          native<uint8_t>(attribute(rule->attributes, FRA_PROTOCOL)) == kRouteProtocol &&
          (native<uint32_t>(attribute(rule->attributes, FRA_FWMARK)) & kReturnMark) != 0;
      if (rule->type == RTM_NEWRULE && !is_own && other > 2)
        priority = std::min(priority, other - 1);
    }
  };
  NetlinkSocket socket(NETLINK_ROUTE);
  static_cast<void>(socket.list(Message(RTM_GETRULE, NLM_F_DUMP, fib_rule_hdr{}), take).ok());
  return priority;
}

Message add_return_rule(const IpAddress& node, uint32_t priority) {
  Message message = return_rule(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, node);
  message.add_number(FRA_PRIORITY, priority);
  return message;
}

Message add_tunnel_rule(Family family, uint32_t priority) {
  Message message(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, rule_header(family, FR_ACT_TO_TBL));
  message.add_number(FRA_PRIORITY, priority - 1);
  message.add_number(FRA_FWMARK, kReturnMark);
  message.add_number(FRA_FWMASK, kReturnMark);
  message.add_text(FRA_IIFNAME, kOverlayDevice);
  message.add_number(FRA_TABLE, uint32_t{RT_TABLE_MAIN});
  message.add_number(FRA_PROTOCOL, kRouteProtocol);
  return message;
}

Message remove_return_rule(const IpAddress& node) { return return_rule(RTM_DELRULE, 0, node); }

void remove_return_rules() {
  constexpr int kMaxNodes = 1 << 16;
  for (const Family family : kFamilies) {
    for (const uint32_t mask : {kReturnMark | kNodeBits, kReturnMark}) {
      Message message(RTM_DELRULE, 0, rule_header(family, FR_ACT_UNSPEC));
      message.add_number(FRA_FWMASK, mask);
      message.add_number(FRA_PROTOCOL, kRouteProtocol);
      for (int i = 0; i < kMaxNodes; ++i) {
        if (!change_routes(message, "").ok()) break;  // there are no more
      }
    }
  }
}

}  // namespace es::dataplane
