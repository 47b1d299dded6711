#include "platform/linux/dataplane/conntrack.h"

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/netlink.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "platform/linux/dataplane/netlink/attributes.h"

namespace es::dataplane {

namespace {

Message request(uint8_t family, uint16_t type, uint16_t flags) {
  return Message(NFNL_SUBSYS_CTNETLINK << 8 | type, flags, nfgenmsg{family, NFNETLINK_V0, 0});
}

uint8_t family_of_tuple(std::string_view tuple) {
  return attribute(attribute(tuple, CTA_TUPLE_IP), CTA_IP_V6_SRC).empty() ? AF_INET : AF_INET6;
}

// Sends a request of this type for each matching entry. `fill` adds its further attributes.
template <class Fill>
void change_entries(NetlinkSocket& socket, const ConntrackFilter& stale, uint16_t type, Fill fill) {
  if (stale.backends.empty() && stale.ports.empty() && stale.unreplied.empty() &&
      stale.tasks.empty() && stale.clients.empty() && stale.static_sources.empty() &&
      stale.task_ports.empty())
    return;
  std::vector<std::string> entries;  // a whole dump may have many megabytes
  const auto find = [&](std::string_view replies) {
    std::ranges::move(find_conntrack_entries(stale, replies), std::back_inserter(entries));
  };
  // The kernel walks its whole table for each dump, so one serves both families.
  static_cast<void>(socket.list(request(AF_UNSPEC, IPCTNL_MSG_CT_GET, NLM_F_DUMP), find).ok());
  for (const std::string& entry : entries) {
    Message message = request(family_of_tuple(entry), type, 0);
    message.add(CTA_TUPLE_ORIG | NLA_F_NESTED, entry);
    fill(message);
    // It may have ended meanwhile.
    static_cast<void>(socket.request(std::move(message), "").ok());
  }
}

}  // namespace

void delete_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale) {
  change_entries(socket, stale, IPCTNL_MSG_CT_DELETE, [](Message&) {});
}

void mark_conntrack_entries(NetlinkSocket& socket, const ConntrackFilter& stale, uint32_t bits) {
  // Without NLM_F_CREATE, this only updates.
  change_entries(socket, stale, IPCTNL_MSG_CT_NEW, [bits](Message& message) {
    message.add_number(CTA_MARK, htonl(bits));
    message.add_number(CTA_MARK_MASK, htonl(bits));
  });
}

}  // namespace es::dataplane
