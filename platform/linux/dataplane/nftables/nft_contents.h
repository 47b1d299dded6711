#pragma once
// Contents: what is in our tables of nftables, as far as it takes to compare them. The messages
// that create an object and those with which the kernel lists it have the same form, so one reader
// serves both.

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/dataplane/ip_address.h"
#include "platform/linux/dataplane/netlink/netlink.h"

namespace es::dataplane::nft {

struct Contents {
  using Name = std::pair<Family, std::string>;
  struct Chain {
    std::string hook;  // with its priority and policy
    // The digests of its rules (Rule::take()). The kernel lists expressions in another form than it
    // got them, so they cannot be compared. The rules of nft(8) have no digest.
    std::string rules;
  };

  std::map<Name, std::string> declarations;  // tables, named sets and counters, with their settings
  std::set<Name> sets;                       // those with a name
  std::map<Name, Chain> chains;
  std::map<std::pair<Name, std::string>, std::string> elements;  // of named sets, by key

  // Ignores messages about other tables, and any that are cut off.
  void read(std::string_view messages);
};

// What these messages create.
Contents contents_of(const std::vector<Message>& messages);
// What the kernel has now. Errors: kIo.
Result<Contents> installed_contents(NetlinkSocket& socket, std::span<const Family> families);

// Returns the messages that turn `installed` into what `wanted` creates in an empty kernel: only
// for the chains and elements that differ. Returns nothing if the declarations differ.
std::optional<std::vector<Message>> difference(const Contents& installed,
                                               const std::vector<Message>& wanted);

}  // namespace es::dataplane::nft
