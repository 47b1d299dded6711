#include "platform/linux/dataplane/flows.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane {

namespace {

Message request(Family family, uint16_t type, uint16_t flags) {
  return Message(NFNL_SUBSYS_CTNETLINK << 8 | type, flags,
                 nfgenmsg{static_cast<uint8_t>(family), NFNETLINK_V0, 0});
}

}  // namespace

void forget_flows(NetlinkSocket& socket, const StaleFlows& stale) {
  if (stale.tasks.empty() && stale.ports.empty() && stale.silent.empty()) return;
  for (const Family family : kFamilies) {
    std::vector<std::string> flows;  // the list of all connections may have many megabytes
    const auto find = [&](std::string_view answers) {
      std::ranges::move(find_flows(stale, answers), std::back_inserter(flows));
    };
    static_cast<void>(socket.list(request(family, IPCTNL_MSG_CT_GET, NLM_F_DUMP), find).ok());
    for (const std::string& flow : flows) {
      Message message = request(family, IPCTNL_MSG_CT_DELETE, 0);
      message.add(CTA_TUPLE_ORIG | NLA_F_NESTED, flow);
      // It may have ended meanwhile.
      static_cast<void>(socket.request(std::move(message), "").ok());
    }
  }
}

}  // namespace es::dataplane
