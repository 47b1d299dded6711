#include "platform/linux/dataplane/nftables/nft_set.h"

#include <netinet/in.h>

#include "platform/linux/dataplane/nftables/nft_message.h"

namespace es::dataplane::nft {

namespace {

constexpr uint32_t kRegisterBytes = 4;  // each part fills whole registers

// The numbers of types in libnftables (include/datatype.h), which `nft list` needs to print the
// elements
uint32_t type_of(Family family, Part part) {
  switch (part) {
    case Part::kNone:
      return 0;
    case Part::kNumber:
      return 4;
    case Part::kAddress:
      return family == Family::kIpv6 ? 8 : 7;
    case Part::kLastBits:
      return 7;
    case Part::kProtocol:
      return 12;
    case Part::kPort:
      return 13;
    case Part::kChain:
      break;
  }
  return NFT_DATA_VERDICT;
}

uint32_t size_of(Family family, Part part) {
  if (part == Part::kNone || part == Part::kChain) return 0;
  return part == Part::kAddress && family == Family::kIpv6 ? 4 * kRegisterBytes : kRegisterBytes;
}

// A type of several parts has six bits for each.
uint32_t type_of(Family family, const Part (&parts)[3]) {
  uint32_t type = 0;
  for (const Part part : parts) {
    if (part != Part::kNone) type = type << 6 | type_of(family, part);
  }
  return type;
}

uint32_t size_of(Family family, const Part (&parts)[3]) {
  return size_of(family, parts[0]) + size_of(family, parts[1]) + size_of(family, parts[2]);
}

template <class Number>
std::string padded(Number number) {
  std::string bytes(reinterpret_cast<const char*>(&number), sizeof number);
  bytes.resize(kRegisterBytes);
  return bytes;
}

Message new_set(Family family, const std::string& set, const SetType& type, uint32_t flags,
                uint32_t id) {
  const bool is_map = type.value[0] != Part::kNone;
  Message message = new_message(family, NFT_MSG_NEWSET, NFTA_SET_TABLE, NLM_F_CREATE);
  message.add_text(NFTA_SET_NAME, set);
  add_u32(message, NFTA_SET_FLAGS, flags | (is_map ? uint32_t{NFT_SET_MAP} : 0));
  add_u32(message, NFTA_SET_KEY_TYPE, type_of(family, type.key));
  add_u32(message, NFTA_SET_KEY_LEN, size_of(family, type.key));
  if (is_map) {
    add_u32(message, NFTA_SET_DATA_TYPE, type_of(family, type.value));
    add_u32(message, NFTA_SET_DATA_LEN, size_of(family, type.value));
  }
  add_u32(message, NFTA_SET_ID, id);
  return message;
}

Message element_message(uint16_t type, uint16_t flags, Family family, const std::string& set,
                        std::string_view key, std::string_view chain) {
  Message message = new_message(family, type, NFTA_SET_ELEM_LIST_TABLE, flags);
  message.add_text(NFTA_SET_ELEM_LIST_SET, set);
  message.add_nested(NFTA_SET_ELEM_LIST_ELEMENTS, [&] {
    message.add_nested(NFTA_LIST_ELEM, [&] {
      add_data(message, NFTA_SET_ELEM_KEY, key);
      if (!chain.empty())
        add_verdict(message, NFTA_SET_ELEM_DATA, static_cast<uint32_t>(NFT_GOTO), chain);
    });
  });
  return message;
}

}  // namespace

std::string port_bytes(uint16_t port) { return padded(htons(port)); }
std::string number_bytes(uint32_t number) { return padded(number); }
std::string protocol_bytes(PortProtocol protocol) {
  return padded(static_cast<uint8_t>(protocol == PortProtocol::kTcp ? IPPROTO_TCP : IPPROTO_UDP));
}

Message new_set(Family family, const std::string& set, const SetType& type) {
  return new_set(family, set, type, 0, 0);
}

Message new_anonymous_map(Family family, const SetType& type, uint32_t id, size_t size) {
  Message message =
      new_set(family, kAnonymousMapName, type, NFT_SET_ANONYMOUS | NFT_SET_CONSTANT, id);
  // The kernel then uses a small hash table that cannot grow.
  message.add_nested(NFTA_SET_DESC,
                     [&] { add_u32(message, NFTA_SET_DESC_SIZE, static_cast<uint32_t>(size)); });
  return message;
}

Message fill_anonymous_map(Family family, uint32_t id, uint32_t first,
                           std::span<const std::string> values) {
  Message message = new_message(family, NFT_MSG_NEWSETELEM, NFTA_SET_ELEM_LIST_TABLE, NLM_F_CREATE);
  message.add_text(NFTA_SET_ELEM_LIST_SET, kAnonymousMapName);
  add_u32(message, NFTA_SET_ELEM_LIST_SET_ID, id);
  message.add_nested(NFTA_SET_ELEM_LIST_ELEMENTS, [&] {
    for (uint32_t i = 0; i < values.size(); ++i) {
      message.add_nested(NFTA_LIST_ELEM, [&] {
        add_data(message, NFTA_SET_ELEM_KEY, number_bytes(first + i));
        add_data(message, NFTA_SET_ELEM_DATA, values[i]);
      });
    }
  });
  return message;
}

Message add_element(Family family, const std::string& set, std::string_view key,
                    std::string_view chain) {
  return element_message(NFT_MSG_NEWSETELEM, NLM_F_CREATE, family, set, key, chain);
}

Message remove_element(Family family, const std::string& set, std::string_view key) {
  return element_message(NFT_MSG_DELSETELEM, 0, family, set, key, {});
}

}  // namespace es::dataplane::nft
