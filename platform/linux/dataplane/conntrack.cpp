#include "platform/linux/dataplane/conntrack.h"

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

void delete_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale) {
  if (stale.backends.empty() && stale.ports.empty() && stale.unreplied.empty()) return;
  for (const Family family : kFamilies) {
    std::vector<std::string> entries;  // a whole dump may have many megabytes
    const auto find = [&](std::string_view replies) {
      std::ranges::move(find_conntrack_entries(stale, replies), std::back_inserter(entries));
    };
    static_cast<void>(socket.list(request(family, IPCTNL_MSG_CT_GET, NLM_F_DUMP), find).ok());
    for (const std::string& entry : entries) {
      Message message = request(family, IPCTNL_MSG_CT_DELETE, 0);
      message.add(CTA_TUPLE_ORIG | NLA_F_NESTED, entry);
      // It may have ended meanwhile.
      static_cast<void>(socket.request(std::move(message), "").ok());
    }
  }
}

}  // namespace es::dataplane
