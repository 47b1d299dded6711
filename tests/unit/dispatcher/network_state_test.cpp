// The network state that each node gets.

#include <algorithm>

#include "core/dispatcher/network_state.h"
#include "tests/unit/dispatcher/fixture.h"

namespace es::dispatcher {

namespace {

struct NetworkFixture : Fixture {
  Network network;

  NetworkFixture() {
    network.id = NetworkId::draw(prng);
    network.spec.name = "front";
    network.subnet = {10u << 24, 24};
    apply({network});
  }
  // With an address in the network.
  Task member(NodeId node, uint32_t address) {
    Task task = assigned_task(node);
    task.addresses = {{network.id, network.subnet.address + address, 24}};
    return task;
  }
  static state::Action end_of(const Task& task) {
    TaskStatus ended;
    ended.state = TaskState::kComplete;
    return state::TaskUpdate{task.id, std::nullopt, ended, std::nullopt};
  }
  static state::Action removal_of(const Task& task) {
    return state::Removal{state::kKind<Task>, state::ObjectId{task.id.bits}, {}};
  }
  // Applies the pending messages to `known`.
  void receive(std::set<wire::NetworkStateId>& known) {
    for (const wire::Assignments& one : sent()) {
      for (const wire::NetworkStateId id : one.removed_network_state) known.erase(id);
      for (const wire::NetworkState& item : one.network_state) known.insert(wire::id_of(item));
    }
  }
};

}  // namespace

TEST_CASE("a node gets the tasks in its networks, and forgets them when it leaves") {
  NetworkFixture f;
  const Task own = f.member(f.board, 2);
  const Task other = f.member(NodeId::draw(f.prng), 3);
  std::set<wire::NetworkStateId> known;
  f.open();
  f.apply({other});
  f.receive(known);
  CHECK(known.empty());
  f.apply({own});
  f.receive(known);
  CHECK(known == std::set{wire::NetworkStateId{f.network.id.bits},
                          wire::NetworkStateId{own.id.bits}, wire::NetworkStateId{other.id.bits}});
  f.apply({NetworkFixture::end_of(own)});
  f.receive(known);
  CHECK(known.empty());
}

TEST_CASE("a node leaves the network of a task that was fenced before it ended") {
  NetworkFixture f;
  Task own = f.member(f.board, 2);
  own.connectivity = Connectivity::kFenced;
  std::set<wire::NetworkStateId> known;
  f.open();
  f.apply({own});
  f.receive(known);
  CHECK(known == std::set{wire::NetworkStateId{f.network.id.bits}});
  f.apply({NetworkFixture::end_of(own)});
  f.receive(known);
  CHECK(known.empty());
}

TEST_CASE("a node gets the changes of a network that it left and joined again during a gap") {
  NetworkFixture f;
  const Task own = f.member(f.board, 2);
  const Task other = f.member(NodeId::draw(f.prng), 3);
  std::set<wire::NetworkStateId> known;
  f.apply({own, other});
  f.open();
  f.receive(known);
  CHECK(known.contains(wire::NetworkStateId{other.id.bits}));
  CHECK(f.dispatcher.on_connection_lost(f.board));
  f.apply({NetworkFixture::end_of(own)});
  f.receive(known);
  f.apply({NetworkFixture::removal_of(other)});
  f.receive(known);
  f.apply({f.member(f.board, 4)});
  f.dispatcher.acknowledged(f.now, f.board, 1);
  f.receive(known);
  CHECK_FALSE(known.contains(wire::NetworkStateId{other.id.bits}));
}

TEST_CASE("an endpoint has the task's host name, and follows what its placeholders read") {
  NetworkFixture f;
  Node node;
  node.id = f.board;
  node.description.hostname = "Pi";
  Service service;
  service.id = ServiceId::draw(f.prng);
  service.spec.name = "db";
  service.spec.labels = {{"rack", "a"}};
  service.spec.task.own().container.hostname =
      "{{.Node.Hostname}}-{{.Task.Slot}}{{.Service.Labels.rack}}";
  Task task = f.member(f.board, 2);
  task.service_id = service.id;
  task.spec = service.spec.task;
  const auto received_name = [&] {
    std::string name = "nothing";
    for (const wire::Assignments& one : f.sent()) {
      for (const wire::NetworkState& item : one.network_state) {
        if (const auto* endpoint = std::get_if<wire::Endpoint>(&item)) name = endpoint->hostname;
      }
    }
    return name;
  };
  f.apply({node, service, task});
  f.open();
  CHECK(received_name() == "pi-1a");
  node = *f.tables.node(node.id);
  node.description.hostname = "zero";
  f.apply({node});
  CHECK(received_name() == "zero-1a");
  service = *f.tables.service(service.id);
  service.spec.labels["rack"] = std::string(kMaxContainerHostnameBytes, 'b');
  f.apply({service});
  CHECK(received_name().empty());
}

TEST_CASE("all nodes get the tasks of a service that publishes a port") {
  NetworkFixture f;
  Network ingress = f.network;
  ingress.id = NetworkId::draw(f.prng);
  ingress.spec.name = kIngressName;
  ingress.spec.ingress = true;
  Service service;
  service.id = ServiceId::draw(f.prng);
  service.spec.name = "web";
  Task task = f.assigned_task(NodeId::draw(f.prng));
  task.service_id = service.id;
  task.addresses = {{ingress.id, ingress.subnet.address + 7, 32}};
  std::set<wire::NetworkStateId> known;
  f.apply({ingress, service, task});
  f.open();
  f.receive(known);
  CHECK(known.empty());

  service = *f.tables.service(service.id);
  service.endpoint.ports = {{{}, PortProtocol::kTcp, 80, 8080, PublishMode::kIngress}};
  f.apply({service});
  f.receive(known);
  CHECK(known == std::set{wire::NetworkStateId{ingress.id.bits},
                          wire::NetworkStateId{service.id.bits},
                          wire::NetworkStateId{task.id.bits}});
  f.apply({state::Removal{state::kKind<Service>, state::ObjectId{service.id.bits}, {}},
           NetworkFixture::removal_of(task)});
  f.receive(known);
  CHECK(known.empty());
}

TEST_CASE("a network is encrypted by default between two nodes that both can") {
  struct Kernel {
    uint32_t level;
    const char* key;
    bool has_lost_wireguard;
    bool encrypts;
  };
  const Kernel kernels[] = {{13, "key", false, true},
                            {13, "", false, false},
                            {13, "", true, true},
                            {11, "key", false, false}};
  const auto node_with = [](NodeId id, const Kernel& kernel) {
    Node node;
    node.id = id;
    node.feature_level = kernel.level;
    node.description.tunnel_key = kernel.key;
    node.has_lost_wireguard = kernel.has_lost_wireguard;
    return node;
  };
  for (const Kernel& here : kernels) {
    for (const Kernel& there : kernels) {
      NetworkFixture f;
      f.network.id = NetworkId::draw(f.prng);
      f.network.spec.name = "back";
      f.network.spec.default_encryption = DefaultEncryption::kOn;
      const Task other = f.member(NodeId::draw(f.prng), 3);
      f.apply({f.network, node_with(f.board, here), node_with(other.node_id, there), other});
      const auto state_of = [&](auto id) {
        return state_for_node(f.tables, f.board, {f.network.id}, wire::NetworkStateId{id.bits})
            .value();
      };
      CHECK(std::get<wire::NetworkRange>(state_of(f.network.id)).is_encrypted == here.encrypts);
      CHECK(std::get<wire::Endpoint>(state_of(other.id)).addresses.at(0).is_encrypted ==
            (here.encrypts && there.encrypts));
    }
  }
}

}  // namespace es::dispatcher
