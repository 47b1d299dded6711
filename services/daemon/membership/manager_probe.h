#pragma once
// ManagerProbe: finds out whether a cluster that is about to be restored still has a manager, at
// the addresses in the backup or on the LAN. It only completes TLS handshakes, and sends nothing.

#include <deque>
#include <list>
#include <map>
#include <set>
#include <vector>

#include "core/base/done.h"
#include "platform/linux/transport/discovery.h"
#include "platform/linux/transport/tls_transport.h"

namespace es::daemon {

class ManagerProbe {
 public:
  // `identity` is one of that cluster. `done` is called once, in a later iteration of the loop, and
  // may destroy the probe. Errors, with the remedy: kConflict if a manager answers, or if a node at
  // one of `addresses` has another CA and so may be one; kIo.
  ManagerProbe(loop::Loop& loop, const crypto::NodeIdentity& identity,
               const std::vector<SocketAddress>& addresses, Done<void> done);

 private:
  void add_address(const SocketAddress& address);
  void dial_more();
  void on_open(const transport::Opened& opened);
  void on_closed(transport::ConnectionId id, const transport::Closed& closed);
  void fail(Error error);
  void on_timer();

  const std::set<SocketAddress> known_;  // from the backup
  std::set<SocketAddress> seen_;
  std::deque<SocketAddress> waiting_;
  std::map<transport::ConnectionId, SocketAddress> dials_;
  Status result_;
  Done<void> done_;
  loop::Timer timer_;
  std::list<transport::DiscoveryFinder> finders_;  // one for each CA
  transport::TlsTransport transport_;              // last, because it calls back
};

}  // namespace es::daemon
