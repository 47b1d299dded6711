#pragma once
// SiteSearch: the first board of a site asks the LAN who is there (core/membership/founding.h).
// Boards that wait for their cluster answer with the messages of discovery, under digests that are
// derived from that of the CA. Nothing here is authenticated, and nothing gives access.

#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "core/membership/founding.h"
#include "platform/linux/transport/discovery.h"

namespace es::daemon {

// Returns the address of this board, or none if it is not to answer.
using OwnAddress = std::function<std::vector<SocketAddress>()>;

// Makes a board known to searches for as long as the result exists. Errors: kIo.
Result<std::unique_ptr<transport::DiscoveryResponder>> answer_site_searches(
    loop::Loop& loop, const crypto::Digest& ca_digest, bool is_first_board, OwnAddress address);

class SiteSearch {
 public:
  // `self`: the address with which this board answers. `done` is called once, after
  // kDiscoveryTimeout, and may destroy the search.
  SiteSearch(loop::Loop& loop, SocketAddress self, std::function<void(membership::RollCall)> done);

  // After an error, destroy the search. Errors: kIo, kUnavailable (this machine is not on a LAN).
  Status start(const crypto::Digest& ca_digest);

 private:
  Status find(const crypto::Digest& digest,
              std::function<void(std::vector<SocketAddress>)> on_found);

  loop::Loop& loop_;
  const SocketAddress self_;
  membership::RollCall heard_;
  std::function<void(membership::RollCall)> done_;
  std::list<transport::DiscoveryFinder> finders_;
  loop::Timer timer_;
};

}  // namespace es::daemon
