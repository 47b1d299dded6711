#pragma once
// Enrollment: brings a new board into a cluster without an operator, as edgeswarm.conf says. It
// tries until it succeeds, because the network or the managers may come days later. Then it removes
// the line from the file, so that the card holds no token, and a board that leaves does not join
// again. The first board of a site searches the LAN, and then creates the cluster, joins, or waits.

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/backoff.h"
#include "core/identity/join_token.h"
#include "core/membership/founding.h"
#include "platform/linux/transport/discovery.h"
#include "services/daemon/membership/membership_controller.h"
#include "services/shared/config/settings.h"

namespace es::daemon {

// SiteSearch: the first board of a site asks the LAN who is there (core/membership/founding.h).
// Boards that wait for their cluster answer with the messages of discovery, under digests that are
// derived from that of the CA. Nothing here is authenticated, and nothing gives access.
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

class Enrollment {
 public:
  // Enters no cluster if the settings ask for none. The references outlive this object. Do not run
  // the loop between its destruction and that of `membership`, which may hold a call to it.
  Enrollment(loop::Loop& loop, const config::Settings& settings, const CurrentMember& member,
             MembershipController& membership, Logger log);

 private:
  void attempt();
  std::vector<SocketAddress> address_while_waiting() const;
  Status answer_searches();
  Status search_site();
  void create();
  void join();
  void on_attempt_done(const Status& outcome);
  void finish();
  bool is_in_wanted_cluster() const;

  loop::Loop& loop_;
  const config::Settings& settings_;
  const CurrentMember& member_;
  MembershipController& membership_;
  Logger log_;
  std::optional<identity::JoinToken> token_;  // of the wanted cluster; empty with first-board
  bool is_joining_ = false;                   // in the last attempt
  std::unique_ptr<transport::DiscoveryResponder> responder_;
  std::unique_ptr<SiteSearch> search_;
  Backoff backoff_;
  loop::Timer timer_;
};

}  // namespace es::daemon
