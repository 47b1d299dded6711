#pragma once
// The parts that all messages of nftables have in common.

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include <cstdint>
#include <string_view>

#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/names.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane::nft {

// About our table for this family, or something in it. `table`: the attribute with its name.
inline Message new_message(Family family, uint16_t type, uint16_t table, uint16_t flags = 0) {
  Message message(NFNL_SUBSYS_NFTABLES << 8 | type, flags,
                  nfgenmsg{static_cast<uint8_t>(family), NFNETLINK_V0, 0});
  message.add_text(table, kTable);
  return message;
}

// Numbers of nftables are big-endian.
inline void add_u32(Message& message, uint16_t attribute, uint32_t value) {
  message.add_number(attribute, htonl(value));
}

inline void add_data(Message& message, uint16_t attribute, std::string_view value) {
  message.add_nested(attribute, [&] { message.add(NFTA_DATA_VALUE, value); });
}

// What happens to the packet: NF_ACCEPT, NF_DROP, or NFT_GOTO with a chain.
inline void add_verdict(Message& message, uint16_t attribute, uint32_t code,
                        std::string_view chain = {}) {
  message.add_nested(attribute, [&] {
    message.add_nested(NFTA_DATA_VERDICT, [&] {
      add_u32(message, NFTA_VERDICT_CODE, code);
      if (!chain.empty()) message.add_text(NFTA_VERDICT_CHAIN, chain);
    });
  });
}

}  // namespace es::dataplane::nft
