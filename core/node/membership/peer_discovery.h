#pragma once
// PeerDiscovery: finds the other nodes, and passes on what gossip learns about them.
//
// A node is identified by its certificate, not by its address, because boards get a new address
// with every lease. The leader says which nodes are managers (SessionInfo). The best source for the
// address of a manager is the manager itself: by gossip, in its hello as leader, or in its reply to
// discovery. The next best are the tables, which contain the address of its last registration. A
// node keeps the addresses on its disk. If no node that it knows replies, it searches the LAN.
//
// After a reboot, gossip finds its members through the managers. Without one, it knows nobody, so
// it finds nobody dead, and connections would go to the tasks of a board that never came back.
// Therefore, a node that restores its network state from disk counts the other nodes as lost until
// gossip reports them, and contacts these unconfirmed peers directly.

#include <set>
#include <vector>

#include "core/node/manager/manager.h"
#include "core/node/membership/path_monitor.h"
#include "core/node/session/agent_session.h"

namespace es::node {

// After this time without a session, the managers may have new addresses, so the node searches the
// LAN. Must exceed an election and a registration, so that a failover causes no search. It searches
// again with a backoff that doubles from kMinDiscoveryBackoff to kMaxDiscoveryBackoff.
constexpr Duration kDiscoveryDelay = seconds(5);
constexpr Duration kMinDiscoveryBackoff = seconds(10);
constexpr Duration kMaxDiscoveryBackoff = seconds(30);

class PeerDiscovery {
 public:
  // The referenced objects must outlive this one.
  PeerDiscovery(uint16_t gossip_port, LocalMembership& membership, gossip::Gossip& gossip,
                AgentSession& session, Manager& manager, PathMonitor& paths)
      : gossip_port_(gossip_port),
        membership_(membership),
        gossip_(gossip),
        session_(session),
        manager_(manager),
        paths_(paths) {}

  // Joins gossip. Call it once. `address`: of this node, which may differ from that on the disk.
  void start(Instant now, const SocketAddress& address);
  // Takes over the leader's lists of managers and removed nodes.
  void update(Step& step, const wire::SessionInfo& info);
  // Passes the managers of the membership on to the session, Raft and gossip.
  void use_managers(Instant now);
  // Other nodes learn the address from the next Register and by gossip.
  void own_address_changed(Step& step, const SocketAddress& address);
  // A manager has sent its own address. Other nodes are ignored.
  void set_manager_address(Instant now, NodeId node, const SocketAddress& address);
  // The result of DiscoverManagers.
  void managers_found(Step& step, const std::vector<wire::ManagerAddress>& managers);
  // Returns `manager` with the best known address.
  wire::ManagerAddress locate(wire::ManagerAddress manager) const;

  // Call this with each update of the data plane.
  void add_unconfirmed_peers(Step& step, const agent::UpdateNetwork& update);
  // Call this with each session check. Expires unconfirmed peers, and adds the leader to gossip.
  void session_checked(Step& step);
  // Sends gossip's messages, and passes on its events.
  void pump_gossip(Step& step);
  // Searches the LAN if that is due.
  void advance(Step& step);
  Instant next_deadline() const { return discover_at_; }

 private:
  struct UnconfirmedPeer {
    NodeId node;
    SocketAddress address;  // for gossip
  };

  void set_own_address(const SocketAddress& address);
  std::vector<SocketAddress> gossip_seeds() const;
  void member_changed(Step& step, const gossip::MemberRecord& member);
  void contact_unconfirmed_peers(Step& step);
  void set_absent(Step& step, std::set<NodeId> absent);

  const uint16_t gossip_port_;
  LocalMembership& membership_;
  gossip::Gossip& gossip_;
  AgentSession& session_;
  Manager& manager_;
  PathMonitor& paths_;
  Instant discover_at_ = kNever;
  Backoff backoff_{kMinDiscoveryBackoff, kMaxDiscoveryBackoff};
  std::vector<UnconfirmedPeer> unconfirmed_;
  Instant unconfirmed_until_ = kNever;
  std::set<NodeId> absent_;  // according to the leader
};

}  // namespace es::node
