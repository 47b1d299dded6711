// The sessions between an agent and its leader, without a cluster.

#include <doctest.h>

#include "core/wire/codec.h"
#include "tests/unit/node/lone_worker.h"

namespace es::node {

constexpr uint64_t kSession = (uint64_t{3} << 32) + 2;

TEST_CASE("a closed session never opens again, so its acknowledgements cannot be confused") {
  Worker worker;
  worker.open(kSession);
  CHECK(worker.registers_within(seconds(2)) == 0);
  worker.step(PeerLost{worker.manager.node});
  worker.open(kSession);  // the leader repeated its message before it noticed the loss
  CHECK(worker.registers_within(seconds(2)) > 0);
  worker.open(kSession + 1);
  CHECK(worker.registers_within(seconds(2)) == 0);
}

TEST_CASE(
    "a node does not reply to each message of a restarted leader, which also replies to each "
    "one") {
  Worker worker;
  wire::SessionInfo info;
  info.session = kSession;
  info.managers = {worker.manager};
  info.gossip_keys = worker.membership.gossip_keys;
  worker.receive(info, 7);
  LeaderHello hello{3, worker.manager};
  worker.receive(hello, 8);
  worker.messages = 0;
  for (int i = 0; i < 50; ++i) worker.receive(Removed{}, 8);  // within half a second
  CHECK(worker.messages <= 2);
  CHECK_FALSE(worker.node->has_left());
}

TEST_CASE(
    "a node without a session accepts an older term after a while, because all managers may be "
    "older copies") {
  constexpr uint64_t kNewer = (uint64_t{90} << 32) + 7;
  Worker worker;
  worker.open(kNewer);
  CHECK(worker.registers_within(seconds(1)) == 0);
  worker.open(kSession);  // from a former leader
  CHECK(worker.node->leader() == worker.manager.node);
  worker.step(PeerLost{worker.manager.node});
  worker.registers_within(kOlderTermTimeout - seconds(1));
  worker.open(kSession);
  CHECK(worker.registers_within(kMaxRegisterBackoff) > 0);
  worker.open(kSession);
  CHECK(worker.registers_within(seconds(2)) == 0);
  CHECK(worker.lines.back().starts_with("session: the leader's term went back"));
  CHECK(worker.lines.back().ends_with("from=90 to=3"));
  // Within one term, the worker accepts the same leader or another one as long as it does not know
  // who leads.
  worker.step(PeerLost{worker.manager.node});
  worker.registers_within(kOlderTermTimeout + milliseconds(100));
  worker.open(kSession);  // never opens the last session again
  CHECK(worker.registers_within(kMaxRegisterBackoff) > 0);
  worker.open(kSession - 1);
  CHECK(worker.registers_within(seconds(2)) == 0);
}

TEST_CASE("an agent acknowledges its session and the assignments that have arrived") {
  Worker worker;
  worker.open(kSession);
  CHECK(worker.acks == std::vector{wire::AssignmentsAck{kSession, 0}});
  worker.acks.clear();
  wire::Assignments part;
  part.session = kSession - 1;  // from an older session, so it is ignored
  part.sequence = 1;
  part.complete = true;
  part.more = true;
  worker.receive(part);
  CHECK(worker.acks.empty());
  part.session = kSession;
  worker.receive(part);
  CHECK(worker.acks == std::vector{wire::AssignmentsAck{kSession, 1}});
  CHECK(worker.registers_within(seconds(1)) == 0);
  worker.acks.clear();
  part.sequence = 3;
  worker.receive(part);
  CHECK(worker.acks.empty());
  CHECK(worker.registers_within(seconds(1)) > 0);
}

TEST_CASE(
    "assignments that may be on their way are not missing, and those reported as lost are "
    "requested at once") {
  Worker worker;
  worker.open(kSession);
  wire::Assignments part;
  part.session = kSession;
  part.sequence = 1;
  part.complete = true;
  part.more = true;
  worker.receive(part);
  for (const uint64_t sequence : {0, 1}) {
    worker.receive(wire::SessionState{kSession, sequence, false});
    CHECK(worker.registers_within(seconds(1)) == 0);
  }
  worker.receive(wire::SessionState{kSession, 2, false});
  CHECK(worker.registers_within(seconds(1)) > 0);
}

TEST_CASE("network state is acknowledged when there is much of it, or when the leader asks") {
  Worker worker;
  worker.open(kSession);
  wire::Assignments change;
  change.session = kSession;
  change.sequence = 1;
  change.complete = true;
  worker.receive(change);
  change.complete = false;
  worker.acks.clear();
  const auto remove_network_state = [&](size_t count) {
    ++change.sequence;
    change.removed_network_state.assign(count, wire::NetworkStateId{{0, 1}});
    worker.receive(change);
  };
  remove_network_state(150);
  CHECK(worker.acks.empty());
  remove_network_state(150);
  remove_network_state(1);
  CHECK(worker.acks == std::vector{wire::AssignmentsAck{kSession, 3}});
  worker.receive(wire::SessionState{kSession, 4, false});
  CHECK(worker.acks.back() == wire::AssignmentsAck{kSession, 4});
}

TEST_CASE("the role and the log change in one batch") {
  Worker worker;
  worker.promote(kSession);
  const ports::Batch& batch = worker.writes[0].batch;
  CHECK(batch.reset_log);
  REQUIRE(batch.records.contains(kMembershipRecord));
  const auto membership = wire::decode<wire::Membership>(*batch.records.at(kMembershipRecord));
  REQUIRE(membership.ok());
  CHECK(membership->role == NodeRole::kManager);
  CHECK(membership->raft_id == 5);
}

TEST_CASE(
    "the end of a task is reported when it is on the disk, or when the disk does not respond") {
  for (const bool hangs : {false, true}) {
    CAPTURE(hangs);
    Worker worker;
    worker.open(kSession);
    Task job;
    job.id = TaskId{{0, 1}};
    job.desired_state = TaskState::kComplete;
    job.spec.own().container.args = {"true"};
    wire::Assignments all;
    all.session = kSession;
    all.sequence = 1;
    all.complete = true;
    all.put = {job};
    worker.receive(all);
    worker.step(TaskPrepared{job.id, agent::Prepared{"/rootfs", {}}});
    worker.step(ContainerChanged{job.id, ports::ContainerStarted{42}});
    worker.complete_writes();
    REQUIRE_FALSE(worker.reports.empty());
    worker.reports.clear();
    worker.step(ContainerChanged{job.id, ports::ContainerExited{}});
    worker.step(Tick{});
    CHECK(worker.reports.empty());
    if (hangs) {
      worker.registers_within(kDiskTimeout + milliseconds(100));
    } else {
      worker.complete_writes();
    }
    REQUIRE(worker.reports.size() == 1);
    CHECK(worker.reports[0].observations.at(0).status.state == TaskState::kComplete);
  }
}

TEST_CASE("when a failed disk works again, the missing records are written first") {
  Worker worker;
  worker.promote(kSession);
  const uint64_t failed = worker.writes[0].id;
  worker.writes.clear();
  worker.step(Persisted{failed, Error{Errc::kIo, "the data disk fails"}});
  CHECK(worker.node->disk_error() == std::string("the data disk fails"));
  worker.registers_within(seconds(1));
  REQUIRE(worker.reopens == 1);
  CHECK(worker.writes.empty());
  ports::Loaded loaded;  // the earlier content of the disk
  loaded.hard_state = {9, 1};
  worker.step(StoreReopened{loaded});
  REQUIRE_FALSE(worker.writes.empty());
  CHECK(worker.writes[0].batch.reset_log);
  CHECK(worker.writes[0].batch.records.contains(kMembershipRecord));
  CHECK_FALSE(worker.node->disk_error());
  REQUIRE(worker.node->replica() != nullptr);
  // its log starts empty, whatever was on the disk
  CHECK(worker.node->replica()->raft().term() == 0);
}

TEST_CASE("a worker forgets removed nodes and sends them nothing, even after a restart") {
  Worker worker;
  const NodeId gone{{6, 6}};
  const SocketAddress its_address{"10.0.0.6", 7946};
  wire::SessionInfo info;
  info.session = kSession;
  info.managers = {worker.manager};
  info.gossip_keys = worker.membership.gossip_keys;
  const auto know = [&] {  // a table from a node that does not know of the removal yet
    gossip::TableSync table;
    table.cluster = worker.membership.cluster;
    table.from = worker.manager.node;
    const SocketAddress manager{worker.manager.address.ip, 7946};
    table.members = {{worker.manager.node, gossip::MemberState::kAlive, 1, manager},
                     {gone, gossip::MemberState::kAlive, 1, its_address}};
    worker.step(GossipSync{wire::encode(table)});
    return worker.node->gossip().members().contains(gone);
  };
  const auto gossips_to_it = [&] {
    worker.gossiped_to.clear();
    worker.registers_within(seconds(120));  // gossip also tries to reach dead members
    return worker.gossiped_to.contains(its_address);
  };
  worker.receive(info);
  REQUIRE(know());
  REQUIRE(gossips_to_it());

  info.removed_nodes = {gone};
  info.session = kSession + 1;  // the first session ended during the silence
  worker.receive(info);
  CHECK_FALSE(worker.node->gossip().members().contains(gone));
  CHECK_FALSE(know());
  CHECK_FALSE(gossips_to_it());
  worker.start(wire::Membership(worker.node->membership()));
  CHECK_FALSE(know());
  CHECK_FALSE(gossips_to_it());

  // The managers came back with older copies of their disks, in which the node is still a member.
  info.removed_nodes.clear();
  info.session = kSession + 2;
  worker.receive(info);
  CHECK(know());
}

}  // namespace es::node
