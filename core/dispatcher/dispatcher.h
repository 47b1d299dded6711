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
#include "core/dispatcher/dependency_watch.h"
#include "core/dispatcher/image_keepers.h"
#include "core/dispatcher/session.h"
#include "core/dispatcher/shared_writers.h"
#include "core/state/data_use.h"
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
  // Returns true if `session` is the node's open session.
  bool is_current(NodeId node, uint64_t session) const;
  // Returns false if this is not the next report: an earlier one was lost, and the session must be
  // opened again. Pre: is_current.
  bool received_report(NodeId node, uint64_t sequence);
  // The agent has all messages up to this one; 0: it is ready for the first. Pre: is_current.
  void acknowledged(Instant now, NodeId node, uint64_t sequence);
  // Call this when messages to the node may be lost. Nothing more is sent until they are
  // acknowledged, or the session is opened again. Returns true if the agent should be sent state(),
  // so that it can check for a gap.
  bool on_connection_lost(NodeId node);
  // Returns the reply to a SessionCheck. It counts only messages that must have arrived, because
  // others may still be in flight on a slow link. Pre: the node has a session.
  wire::SessionState state(Instant now, NodeId node, const wire::SessionCheck& check) const;
  // The number of each open session.
  std::map<NodeId, uint64_t> sessions() const;
  // Number of sessions with more assignments than their windows allow.
  size_t blocked_sessions() const;

  // Call this for each change of the tables. The next flush() sends it to the affected nodes.
  void on_event(const state::Event& event);

  // Call this before flush(), to choose the nodes that keep loaded images.
  void update_keepers(const state::Tables& tables, const state::Liveness& liveness);
  // Call this before flush(), to tell nodes which writers to shared storage they need not end.
  void update_shared_writers(const state::Tables& tables, const state::Liveness& liveness);
  // Call this before flush(), to tell tasks whether they must wait for a dependency.
  void update_dependants(const state::Tables& tables, const state::Liveness& liveness);
  DependencyWatch& dependencies() { return dependencies_; }
  // Returns the messages to send now, as far as the window of each session allows.
  std::vector<Outgoing> flush(Instant now, const state::Tables& tables);

 private:
  struct Change {
    std::set<NetworkId> networks;  // whose subscribers are affected
    ServiceId service;             // the service, or that of the task
    NodeId host;                   // the node of a task with host-mode ports
  };

  void track(const state::Altered<Task>& task);
  void track(const state::Altered<Node>& node);
  void track(const state::Altered<Network>& network);
  void track(const state::Altered<Service>& service);
  void track(const state::Altered<VolumeCopy>& copy);
  template <class T>
  void track(const state::Altered<T>&) {}
  void update_tunnel_need(const state::Tables& tables);
  void update_mount_sources(const state::Tables& tables);
  void update_device_names(const state::Tables& tables);
  void update_followed_tasks(const state::Tables& tables);
  void send_again(const Task& task);
  void fan_out_changes(const state::Tables& tables);
  void fan_out(const state::Tables& tables, wire::NetworkStateId id, const Change& change);
  void update_subscriptions(const state::Tables& tables, NodeId node, Session& session);
  void subscribe(NodeId node, Session& session, std::set<NetworkId> networks);
  static bool send_network_state(const state::Tables& tables, NodeId node, Session& session,
                                 SessionFlush& flush);
  void flush_session(Instant now, const state::Tables& tables, NodeId node, Session& session,
                     std::vector<Outgoing>& out);

  std::map<NodeId, Session> sessions_;
  // The nodes that were sent the state of each network, and so need its changes. This may lag
  // behind the tables while a session is blocked.
  std::map<NetworkId, std::set<NodeId>> subscribers_;
  // Changes of the network state since the last flush
  std::map<wire::NetworkStateId, Change> network_changes_;
  // Since the last flush, the endpoints of all their tasks may have changed. A node has another
  // host name, or has gained or lost IPv6 or VXLAN. A service has started or stopped publishing
  // ports, or has other labels for its placeholders.
  std::set<NodeId> changed_hosts_;
  std::set<ServiceId> changed_services_;
  std::set<ServiceId> relabelled_services_;       // They have got or lost kFollowLabel.
  std::set<wire::NetworkStateId> changed_peers_;  // sent to all nodes that have a network
  std::set<NodeId> dirty_;          // may need new assignments, or can now get those that wait
  std::set<NodeId> network_dirty_;  // may need new network state only
  // PathReport::needs_tunnels() of any node, as of the last flush
  bool needs_tunnels_ = false;
  bool have_reports_changed_ = true;  // since the last flush
  ImageKeepers keepers_;
  SharedWriters shared_writers_;
  DependencyWatch dependencies_;
  // As of the last flush. Not set until the log can hold the devices of nodes.
  std::optional<wire::DeviceNames> device_names_;
  bool have_device_names_changed_ = true;
  std::vector<std::string> host_paths_;  // the bind sources of all services; sorted
  bool have_host_paths_changed_ = true;
  std::optional<state::VolumeNames> volume_names_;  // not set: a service has changed since
  uint64_t last_session_;
};

}  // namespace es::dispatcher
