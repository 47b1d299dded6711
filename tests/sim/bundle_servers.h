#pragma once
// BundleServers: the servers and the sticks that have the bundles of one channel, and the uplinks over
// which the boards reach the servers.

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "core/model/stack_release.h"
#include "core/updater/facts.h"
#include "tests/sim/upgrades.h"

namespace es::sim {

// The URL of a simulated server is its name. All cards have this one.
constexpr const char* kCardsServer = "cards";

// Each key list names one key, so a bundle is valid wherever no later list is known.
struct PublishedBundle {
  BundleId id;
  std::vector<std::string> urls = {};
  std::string window = {};
  std::optional<Program> program = {};
  bool needs_program = false;  // An older one cannot read the rest.
  std::optional<StackRelease> stack = {};
};
using BundleRef = std::shared_ptr<const PublishedBundle>;

enum class LinkState : uint8_t {
  kUp,
  kDown,
  kSlow,   // A header arrives, but no download ends.
  kHangs,  // No request ends.
};

struct BundleFile {
  BundleRef bundle = {};    // null: the server answers that it has no file
  bool is_damaged = false;  // after its header

  bool operator==(const BundleFile&) const = default;
};

struct BundleServer {
  BundleFile file = {};
  LinkState state = LinkState::kUp;
};

struct BundleServers {
  std::map<std::string, BundleServer> by_url = {{kCardsServer, {}}};  // All others are gone.
  std::vector<std::string> card_urls = {kCardsServer};
  std::map<size_t, LinkState> uplinks = {};  // by board; a missing one is up
  std::map<size_t, BundleRef> sticks = {};   // by board

  LinkState link(const Board& board, const std::string& url) const {
    const auto server = by_url.find(url);
    const auto known = uplinks.find(board.index());
    const LinkState uplink = known == uplinks.end() ? LinkState::kUp : known->second;
    if (server == by_url.end() || uplink == LinkState::kDown || board.runtime().cuts_uplink())
      return LinkState::kDown;
    return server->second.state == LinkState::kUp ? uplink : server->second.state;
  }
};

}  // namespace es::sim
