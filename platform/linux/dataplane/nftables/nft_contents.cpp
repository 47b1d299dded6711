#include "platform/linux/dataplane/nftables/nft_contents.h"

#include <initializer_list>

#include "platform/linux/dataplane/netlink/attributes.h"
#include "platform/linux/dataplane/nftables/nft_message.h"
#include "platform/linux/dataplane/nftables/nft_set.h"
#include "platform/linux/dataplane/nftables/nftables.h"

namespace es::dataplane::nft {

namespace {

constexpr uint16_t kSubsystem = NFNL_SUBSYS_NFTABLES << 8;

// A number that is missing counts as 0.
std::string numbers_in(std::string_view attributes, std::initializer_list<uint16_t> types) {
  std::string bytes;
  for (const uint16_t type : types)
    bytes += number_bytes(native<uint32_t>(attribute(attributes, type)));
  return bytes;
}

std::string hook_of(std::string_view chain) {
  const std::string_view hook = attribute(chain, NFTA_CHAIN_HOOK);
  if (hook.empty()) return {};
  const bool drops = is_number(attribute(chain, NFTA_CHAIN_POLICY), NF_DROP);
  return text_attribute(chain, NFTA_CHAIN_TYPE) + (drops ? " drop " : " accept ") +
         numbers_in(hook, {NFTA_HOOK_HOOKNUM, NFTA_HOOK_PRIORITY});
}

std::string value_of(std::string_view element) {
  const std::string_view data = attribute(element, NFTA_SET_ELEM_DATA);
  const std::string_view verdict = attribute(data, NFTA_DATA_VERDICT);
  return std::string(attribute(data, NFTA_DATA_VALUE)) + numbers_in(verdict, {NFTA_VERDICT_CODE}) +
         text_attribute(verdict, NFTA_VERDICT_CHAIN);
}

// An anonymous map cannot change, and the digest of the rule covers it.
bool is_anonymous_map(std::string_view set) { return set.starts_with("__map"); }

void read_object(Contents& contents, Family family, int type, std::string_view attributes) {
  const auto name = [&](uint16_t which) {
    return Contents::Name{family, text_attribute(attributes, which)};
  };
  if (type == NFT_MSG_NEWTABLE) {
    contents.declarations[{family, {}}] = numbers_in(attributes, {NFTA_TABLE_FLAGS});
  } else if (type == NFT_MSG_NEWOBJ) {
    contents.declarations[name(NFTA_OBJ_NAME)] += numbers_in(attributes, {NFTA_OBJ_TYPE});
  } else if (type == NFT_MSG_NEWSET && !is_anonymous_map(name(NFTA_SET_NAME).second)) {
    contents.sets.insert(name(NFTA_SET_NAME));
    contents.declarations[name(NFTA_SET_NAME)] +=
        numbers_in(attributes, {NFTA_SET_FLAGS, NFTA_SET_KEY_TYPE, NFTA_SET_DATA_TYPE});
  } else if (type == NFT_MSG_NEWCHAIN) {
    contents.chains[name(NFTA_CHAIN_NAME)].hook = hook_of(attributes);
  } else if (type == NFT_MSG_NEWRULE) {
    (contents.chains[name(NFTA_RULE_CHAIN)].rules += attribute(attributes, NFTA_RULE_USERDATA)) +=
        ';';
  } else if (type == NFT_MSG_NEWSETELEM && !is_anonymous_map(name(NFTA_SET_ELEM_LIST_SET).second)) {
    each_attribute(
        attribute(attributes, NFTA_SET_ELEM_LIST_ELEMENTS), [&](int, std::string_view one) {
          const std::string key(attribute(attribute(one, NFTA_SET_ELEM_KEY), NFTA_DATA_VALUE));
          contents.elements[{name(NFTA_SET_ELEM_LIST_SET), key}] = value_of(one);
          return true;
        });
  }
}

// Elements go first, and then rules: the kernel keeps a chain as long as anything leads to it.
std::vector<Message> removals(const Contents& installed, const Contents& wanted) {
  std::vector<Message> messages;
  for (const auto& [element, value] : installed.elements) {
    const auto same = wanted.elements.find(element);
    if (same != wanted.elements.end() && same->second == value) continue;
    const auto& [family, set] = element.first;
    messages.push_back(remove_element(family, set, element.second));
  }
  std::vector<Contents::Name> gone;
  for (const auto& [name, chain] : installed.chains) {
    const auto same = wanted.chains.find(name);
    const bool stays = same != wanted.chains.end() && same->second.hook == chain.hook;
    if (!stays) gone.push_back(name);
    if (!chain.rules.empty() && (!stays || same->second.rules != chain.rules))
      messages.push_back(flush_chain(name.first, name.second));
  }
  for (const auto& [family, chain] : gone) messages.push_back(delete_chain(family, chain));
  return messages;
}

// After removals(). `part`: what one of the messages for `wanted` creates.
bool is_missing(const Contents& part, const Contents& installed, const Contents& wanted) {
  for (const auto& [element, value] : part.elements) {
    const auto same = installed.elements.find(element);
    if (same == installed.elements.end() || same->second != value) return true;
  }
  for (const auto& [name, chain] : part.chains) {
    const auto same = installed.chains.find(name);
    const Contents::Chain& whole = wanted.chains.at(name);
    if (same == installed.chains.end() || same->second.hook != whole.hook) return true;
    if (!chain.rules.empty() && same->second.rules != whole.rules) return true;
  }
  return false;
}

}  // namespace

void Contents::read(std::string_view messages) {
  constexpr uint16_t kTableName = 1;  // the same attribute in all kinds of messages
  while (const auto one = take_next(messages)) {
    if (text_attribute(one->attributes, kTableName) == kTable)
      read_object(*this, Family{one->body.nfgen_family}, one->type - kSubsystem, one->attributes);
  }
}

Contents contents_of(const std::vector<Message>& messages) {
  Contents contents;
  for (const Message& message : messages) contents.read(message.bytes());
  return contents;
}

Result<Contents> installed_contents(NetlinkSocket& socket, std::span<const Family> families) {
  Contents contents;
  const auto take = [&](std::string_view replies) { contents.read(replies); };
  for (const Family family : families) {
    for (const uint16_t type :
         {NFT_MSG_GETTABLE, NFT_MSG_GETOBJ, NFT_MSG_GETSET, NFT_MSG_GETCHAIN, NFT_MSG_GETRULE})
      ES_CHECK(socket.list(new_message(family, type, NFTA_TABLE_NAME, NLM_F_DUMP), take));
  }
  for (const auto& [family, set] : contents.sets) {
    Message request = new_message(family, NFT_MSG_GETSETELEM, NFTA_SET_ELEM_LIST_TABLE, NLM_F_DUMP);
    request.add_text(NFTA_SET_ELEM_LIST_SET, set);
    ES_CHECK(socket.list(std::move(request), take));
  }
  return contents;
}

std::optional<std::vector<Message>> difference(const Contents& installed,
                                               const std::vector<Message>& wanted) {
  const Contents whole = contents_of(wanted);
  if (installed.declarations != whole.declarations) return std::nullopt;
  std::vector<Message> messages = removals(installed, whole);
  size_t first = 0;  // the messages that create the map of a rule belong to this rule
  for (size_t i = 0; i < wanted.size(); ++i) {
    Contents part;
    part.read(wanted[i].bytes());
    if (part.declarations.empty() && part.chains.empty() && part.elements.empty()) continue;
    for (const bool is_needed = is_missing(part, installed, whole); first <= i; ++first) {
      if (is_needed) messages.push_back(wanted[first]);
    }
  }
  return messages;
}

}  // namespace es::dataplane::nft
