#pragma once
// Dispatcher: tells each agent which tasks to run. It exists only on the leader. Its sessions begin
// and end with the leader's term, and nothing of it is in the log. Each session starts with a
// complete set of assignments, followed by changes only.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/time.h"
#include "core/dispatcher/session.h"
#include "core/state/event.h"
#include "core/state/tables.h"
#include "core/wire/session.h"

namespace es::dispatcher {

class Dispatcher {
 public:
  // Sessions are numbered (term << 32 | count), so that two leaders never give out the same number.
  explicit Dispatcher(uint64_t term) : last_session_(term << 32) {}

  // Ends the node's earlier session, and returns the number of the new one. Its assignments follow
  // when the agent knows of it.
  uint64_t open(NodeId node);
  void close(NodeId node);
  bool is_current(NodeId node, uint64_t session) const;
  // Returns false if this is not the next report: an earlier one was lost, and the session must be
  // opened again. Pre: is_current.
  bool received_report(NodeId node, uint64_t sequence);
  // The agent has all messages up to this one; 0: it is ready for the first. Pre: is_current.
  void acknowledged(Instant now, NodeId node, uint64_t sequence);
  // Messages to the node may be lost. Nothing more is sent until they are acknowledged, or the
  // session is opened again. Returns true if the agent should be asked what it has.
  bool lost(NodeId node);
  // Only counts messages as sent that must have arrived, because some may still be under way on a
  // slow link. Pre: the node has a session.
  wire::SessionState state(Instant now, NodeId node, const wire::SessionCheck& check) const;
  // The number of each open session.
  std::map<NodeId, uint64_t> sessions() const;
  // Number of sessions with more assignments than their windows allow.
  size_t waiting() const;

  // Something changed. The next flush() tells the nodes that are concerned.
  void notice(const state::Event& event);

  std::vector<Outgoing> flush(Instant now, const state::Tables& tables);

 private:
  struct Change {
    std::set<NetworkId> networks;  // that it concerns
    ServiceId service;             // that it is about
    NodeId host;                   // whose ports it is about
  };

  void note(const state::Altered<Task>& task);
  void note(const state::Altered<Node>& node);
  void note(const state::Altered<Network>& network);
  void note(const state::Altered<Service>& service);
  template <class T>
  void note(const state::Altered<T>&) {}
  void spread_facts(const state::Tables& tables);
  void spread(const state::Tables& tables, wire::FactId fact, const Change& change);
  void follow_networks(const state::Tables& tables, NodeId node, Session& session);
  void follow(NodeId node, Session& session, std::set<NetworkId> networks);
  static bool send_facts(const state::Tables& tables, NodeId node, Session& session,
                         SessionFlush& flush);
  void flush_session(Instant now, const state::Tables& tables, NodeId node, Session& session,
                     std::vector<Outgoing>& out);

  std::map<NodeId, Session> sessions_;
  // The nodes that were told about each network, and must hear of its changes: perhaps later than
  // the tables say, because messages to them wait
  std::map<NetworkId, std::set<NodeId>> followers_;
  // By fact, since the last flush
  std::map<wire::FactId, Change> changed_facts_;
  std::set<NodeId> changed_kernels_;  // they have gained or lost IPv6 or VXLAN
  // Services that have begun or ceased to publish ports since then
  std::set<ServiceId> opened_or_closed_;
  std::set<wire::FactId> moved_nodes_;  // all nodes with networks must know where these are
  std::set<NodeId> dirty_;              // may need new assignments, or can now get those that wait
  std::set<NodeId> dirty_facts_;        // may need new facts only
  uint64_t last_session_;
};

}  // namespace es::dispatcher
