#pragma once
// AgentSession: the agent's session with the leader (compare SwarmKit's agent/session.go). It
// registers, passes assignments to the agent, sends its reports, and checks that no message was
// lost. LeaderLink decides which manager it asks, and when.

#include <string_view>
#include <vector>

#include "core/agent/agent.h"
#include "core/node/membership/local_membership.h"
#include "core/node/options.h"
#include "core/node/session/leader_link.h"
#include "core/node/storage/disk_monitor.h"

namespace es::node {

class AgentSession {
 public:
  enum class InfoResult : uint8_t { kIgnored, kOpened, kUpdated };

  // The referenced objects must outlive the session.
  AgentSession(const LocalNodeOptions& options, const LocalMembership& membership,
               const WriteQueue& writes, const DiskMonitor& disk, agent::Agent& agent)
      : options_(options),
        membership_(membership),
        writes_(writes),
        disk_(disk),
        agent_(agent),
        link_(membership.record().managers) {}

  const LeaderLink& link() const { return link_; }
  bool is_open() const { return link_.session() != 0; }
  // From the leader of the last session. Only managers get them.
  const std::vector<wire::NodeStatus>& node_statuses() const { return node_statuses_; }
  const std::optional<SignedKeyList>& key_list() const { return key_list_; }

  // Messages from a node that is not the leader of the session are ignored.
  InfoResult receive(Step& step, NodeId from, const wire::SessionInfo& info);
  void receive(Step& step, NodeId from, const wire::Assignments& assignments);
  void receive(Step& step, NodeId from, const wire::SessionState& state);

  void set_managers(std::vector<wire::ManagerAddress> all) { link_.set_managers(std::move(all)); }
  void set_extra_timeout(NodeId node, Duration extra) { link_.set_extra_timeout(node, extra); }
  // A manager says that `leader` leads in `term`.
  void follow_hint(Step& step, uint64_t term, const wire::ManagerAddress& leader);
  void send_register(Step& step, const wire::ManagerAddress& to) const;
  // Closes the session, and registers again at once. `reason` is for the log.
  void reopen(Step& step, std::string_view reason);
  // Like reopen(), for a change that the leader must not miss. Without a session, an older registration
  // may be on its way to any manager, and would open the next one. So each manager gets the new one.
  void correct_registration(Step& step, std::string_view reason);
  // Closes the session if `node` is its leader. `reason` is for the log.
  void peer_lost(Step& step, NodeId node, std::string_view reason);
  // Gossip says so, which any member can forge. If `node` is the leader, the session is closed only
  // if it does not answer a probe.
  void peer_reported_dead(Instant now, NodeId node);
  // Messages from `node` on the bulk channel may be lost.
  void bulk_lost(Instant now, NodeId node);
  // Schedules a session check at once, because the session may be broken.
  void check_now(Instant now) { link_.check_now(now); }
  // Closes the session, and forgets its leader and term. `reason` is for the log.
  void start_over(Step& step, std::string_view reason);
  // Forgets the leader, because this node is fenced.
  void abandon(Instant now);

  // Sends the reports, acknowledgements and checks that are due. Returns true if it sent a check.
  bool advance(Step& step);
  void register_if_due(Step& step);
  Instant next_deadline() const;

 private:
  bool open(Step& step, NodeId from, const wire::SessionInfo& info);
  void closed(Step& step, NodeId leader, std::string_view reason);
  void acknowledge_assignments(Step& step);

  const LocalNodeOptions& options_;
  const LocalMembership& membership_;
  const WriteQueue& writes_;
  const DiskMonitor& disk_;
  agent::Agent& agent_;
  LeaderLink link_;
  std::vector<wire::NodeStatus> node_statuses_;
  std::optional<SignedKeyList> key_list_;
  uint32_t info_hash_ = 0;    // of the last SessionInfo
  bool ack_pending_ = false;  // assignments arrived that are not acknowledged yet
  uint64_t acknowledged_assignments_ = 0;
  size_t late_ack_bytes_ = 0;  // of those whose acknowledgement goes with the next session check
};

}  // namespace es::node
