#include "platform/linux/dataplane/return_path.h"

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

namespace {

constexpr uint32_t kNodeBits = 0xffff;
// After that of the table `local`, and before those of Tailscale (5210 and more)
constexpr uint32_t kPriority = 4'789;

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
  message.add_number(FRA_PRIORITY, kPriority);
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

Message add_return_rule(const IpAddress& node) {
  return return_rule(RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL, node);
}

Message remove_return_rule(const IpAddress& node) { return return_rule(RTM_DELRULE, 0, node); }

void remove_return_rules() {
  constexpr int kMaxNodes = 1 << 16;
  for (const Family family : kFamilies) {
    Message message(RTM_DELRULE, 0, rule_header(family, FR_ACT_UNSPEC));
    message.add_number(FRA_PRIORITY, kPriority);
    for (int i = 0; i < kMaxNodes; ++i) {
      if (!change_routes(message, "").ok()) break;  // there are no more
    }
  }
}

}  // namespace es::dataplane
