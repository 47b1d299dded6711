#include "platform/linux/dataplane/host_routes.h"

#include <linux/rtnetlink.h>

#include <utility>

#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/route.h"

namespace es::dataplane {

namespace {

// The kernel replaces and removes only a route with the same metric. A route that the operator
// adds for the same address has a lower one, and wins.
constexpr uint32_t kHostRouteMetric = 2'377;

Message host_route(uint16_t type, uint16_t flags, uint32_t destination, uint32_t gateway) {
  rtmsg header{};
  header.rtm_family = AF_INET;
  header.rtm_dst_len = 32;
  header.rtm_table = RT_TABLE_MAIN;
  header.rtm_protocol = kRouteProtocol;
  header.rtm_type = RTN_UNICAST;
  Message message(type, flags, header);
  message.add(RTA_DST, IpAddress(destination).bytes());
  message.add(RTA_GATEWAY, IpAddress(gateway).bytes());
  message.add_number(RTA_PRIORITY, kHostRouteMetric);
  return message;
}

}  // namespace

Status HostRoutes::reconcile(Gateways wanted) {
  for (const auto& [destination, gateway] : std::exchange(installed_, std::move(wanted))) {
    if (installed_.contains(destination)) continue;
    // It is gone already if its interface has lost its address.
    static_cast<void>(change_routes(host_route(RTM_DELROUTE, 0, destination, gateway), "").ok());
  }
  std::vector<Message> routes;
  for (const auto& [destination, gateway] : installed_)
    routes.push_back(host_route(RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE, destination, gateway));
  return routes.empty() ? Status() : change_routes(std::move(routes), "cannot add a route");
}

}  // namespace es::dataplane
