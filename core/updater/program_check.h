#pragma once
// A program that cannot use the channel is not installed, because no later bundle could replace it.

#include <algorithm>
#include <optional>
#include <set>
#include <string>

namespace es::updater {

// The lines of a dry run: one for each server from which a program has fetched a valid header.
using UsableServers = std::multiset<std::string>;

// Returns a server that only the old program can use; nothing if there is none. `ask(is_new)` returns
// the UsableServers of the old or the new program. The old one must get its header both before and
// after the new one, because an uplink can fail at any time.
template <class Ask>
std::optional<std::string> find_lost_server(Ask ask) {
  const UsableServers before = ask(false);
  if (before.empty()) return std::nullopt;
  const UsableServers with_new = ask(true);
  if (std::ranges::includes(with_new, before)) return std::nullopt;
  const UsableServers after = ask(false);
  for (const std::string& server : before) {
    if (with_new.count(server) < std::min(before.count(server), after.count(server))) return server;
  }
  return std::nullopt;
}

}  // namespace es::updater
