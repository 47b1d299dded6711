#include "core/allocator/allocator.h"

#include <set>
#include <string>

#include "core/allocator/ports.h"
#include "core/allocator/subnet.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/static_address.h"
#include "doctest.h"

namespace es::allocator {

namespace {

// A cluster in which the test plays the scheduler.
struct Bench {
  state::Tables tables;
  Prng prng{7};
  Allocator allocator;
  Service service;
  uint64_t slots = 0;

  Bench() {
    Cluster cluster;
    cluster.id = ClusterId::draw(prng);
    service.id = ServiceId::draw(prng);
    service.spec.name = "web";
    state::Draft draft(tables);
    draft.put(cluster);
    draft.put(service);
    apply(draft);
    run(draft);
  }

  void apply(state::Draft& draft) {
    const state::Applied applied =
        tables.apply(tables.index() + 1, state::Change{{}, {}, draft.take_actions()});
    REQUIRE_FALSE(applied.refused);
  }

  void run(state::Draft& draft) {
    allocator.run(draft, prng, {});
    apply(draft);
    allocator.run(draft, prng, {});
    CHECK(draft.take_actions().empty());
  }
  Task assigned() {
    Task task;
    task.id = TaskId::draw(prng);
    task.service_id = service.id;
    task.spec = service.spec.task;
    task.slot = ++slots;
    task.node_id = NodeId::draw(prng);
    task.status.state = TaskState::kAssigned;
    task.desired_state = TaskState::kRunning;
    return task;
  }
  state::Ref<Task> place(const Task& task) {
    state::Draft draft(tables);
    draft.put(task);
    run(draft);
    return tables.task(task.id);
  }
  void end(const state::Ref<Task>& task) {
    Task ended = *task;
    ended.status.state = TaskState::kComplete;
    place(ended);
  }
  // Shrinks the ingress network, in which every task has an address.
  void shrink_ingress(uint32_t prefix_bits) {
    Network network = *tables.network_by_name(kIngressName);
    network.subnet.prefix_bits = prefix_bits;
    state::Draft draft(tables);
    draft.put(network);
    run(draft);
  }
};

std::string address_of(const state::Ref<Task>& task) {
  return task->addresses.empty() ? "none" : ipv4_text(task->addresses.front().address);
}

}  // namespace

TEST_CASE("a task gets its address together with its node, and keeps it") {
  Bench bench;
  const auto first = bench.place(bench.assigned());
  CHECK(address_of(first) == "10.255.0.2");
  CHECK(address_of(bench.place(bench.assigned())) == "10.255.0.3");
  Task running = *first;
  running.status.state = TaskState::kRunning;
  running.addresses.clear();
  CHECK(address_of(bench.place(running)) == "10.255.0.2");
}

TEST_CASE("tasks in the network of their node, or in none, get no address") {
  Bench bench;
  for (const char* network : {kHostNetwork, kNoNetwork}) {
    Task task = bench.assigned();
    task.spec.own().networks = {{network, {}}};
    CHECK(address_of(bench.place(task)) == "none");
  }
}

TEST_CASE("an address is free when its task has ended, but not used again at once") {
  Bench bench;
  const auto first = bench.place(bench.assigned());
  bench.end(first);
  CHECK(bench.tables.addresses().empty());
  CHECK(address_of(bench.place(bench.assigned())) == "10.255.0.3");
}

TEST_CASE("a task waits if its network has no address left, and gets the next one that is free") {
  Bench bench;
  bench.shrink_ingress(29);  // 8 addresses, 5 for tasks
  std::vector<state::Ref<Task>> tasks;
  std::set<std::string> addresses;
  for (int i = 0; i < 5; ++i) {
    tasks.push_back(bench.place(bench.assigned()));
    addresses.insert(address_of(tasks.back()));
  }
  CHECK(addresses == std::set<std::string>{"10.255.0.2", "10.255.0.3", "10.255.0.4", "10.255.0.5",
                                           "10.255.0.6"});
  const Task late = bench.assigned();
  auto waiting = bench.place(late);
  CHECK(waiting->status.state == TaskState::kPending);
  CHECK(waiting->status.err == "no address left in network ingress");
  CHECK(waiting->node_id.empty());

  bench.end(tasks[2]);
  Task again = *waiting;
  again.node_id = late.node_id;
  again.status = late.status;
  CHECK(address_of(bench.place(again)) == "10.255.0.4");
}

TEST_CASE("tasks get addresses only from the chosen part of the subnet, without the gateway") {
  Bench bench;
  Network network = *bench.tables.network_by_name(kIngressName);
  network.spec.ip_range = parse_subnet("10.255.0.4/30");
  network.spec.gateway = *parse_ipv4("10.255.0.5");
  state::Draft draft(bench.tables);
  draft.put(network);
  bench.run(draft);
  for (const char* expected : {"10.255.0.4", "10.255.0.6", "10.255.0.7", "none"})
    CHECK(address_of(bench.place(bench.assigned())) == expected);
}

TEST_CASE("the addresses that follow a static one go to tasks only when no other is free") {
  Bench bench;
  bench.shrink_ingress(27);
  Service service = *bench.tables.service(bench.service.id);
  service.spec.labels[kAddressesLabel] = "10.255.0.4,10.255.0.5";
  state::Draft draft(bench.tables);
  draft.put(service);
  bench.run(draft);
  std::string order;
  for (int i = 0; i < 28; ++i) {
    const std::string address = address_of(bench.place(bench.assigned()));
    order += " " + address.substr(address.rfind('.') + 1);
  }
  CHECK(order ==
        " 2 3 22 23 24 25 26 27 28 29 30 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 none");
}

TEST_CASE("a network gets the first free range, or the one that was asked for") {
  Bench bench;
  const state::Draft draft(bench.tables);
  CHECK(choose_subnet(draft, {}).value().to_string() == "10.213.0.0/24");
  CHECK(choose_subnet(draft, parse_subnet("172.20.0.0/16")).ok());
  for (const char* refused : {"10.255.4.0/24", "127.0.0.0/8", "169.254.0.0/16", "224.0.0.0/24",
                              "10.1.0.0/30", "0.0.0.0/0"}) {
    CAPTURE(refused);
    CHECK_FALSE(choose_subnet(draft, parse_subnet(refused)).ok());
  }
}

TEST_CASE("a network with IPv6 gets a range of its own, or the one that was asked for") {
  Bench bench;
  state::Draft draft(bench.tables);
  Network network;
  network.id = NetworkId::draw(bench.prng);
  CHECK(choose_ipv6_prefix(draft, network).value() == 0);
  network.spec.ipv6 = true;
  CHECK(ipv6_range_text(choose_ipv6_prefix(draft, network).value()).starts_with("fd"));
  for (const char* requested : {"fd00:1::/64", "2001:db8::/64", "fe80::/64", "ff02::/64"}) {
    CAPTURE(requested);
    network.spec.ipv6_prefix = *parse_ipv6_range(requested);
    const bool is_for_networks = requested[0] == '2' || requested[1] == 'd';
    const auto chosen = choose_ipv6_prefix(draft, network);
    CHECK(chosen.ok() == is_for_networks);
    if (is_for_networks) CHECK(*chosen == network.spec.ipv6_prefix);
  }
  network.spec.ipv6_prefix = bench.tables.network_by_name(kIngressName)->ipv6_prefix;
  CHECK(choose_ipv6_prefix(draft, network).error().message.ends_with("belongs to network ingress"));
}

TEST_CASE("no network uses addresses like those of the nodes") {
  Bench bench;
  state::Draft draft(bench.tables);
  for (const char* ip : {"10.213.0.12", "10.255.7.1", "192.168.1.4"}) {
    Node node;
    node.id = NodeId::draw(bench.prng);
    node.address.ip = ip;
    draft.put(node);
  }
  CHECK(choose_ingress(draft).to_string() == "10.254.0.0/16");
  CHECK(choose_subnet(draft, {}).value().to_string() == "10.214.0.0/24");

  Node node;
  node.id = NodeId::draw(bench.prng);
  node.description.hostname = "pi";
  node.description.connected_ranges = {"10.0.0.0/8", "10.214.0.0/25", "10.254.0.0/24", "fd00::/64"};
  draft.put(node);
  CHECK(choose_ingress(draft).to_string() == "10.253.0.0/16");
  CHECK(choose_subnet(draft, {}).value().to_string() == "10.214.1.0/24");
  CHECK(choose_subnet(draft, parse_subnet("10.214.0.0/24")).error().message ==
        "subnet 10.214.0.0/24 overlaps with network 10.214.0.0/25 of node pi");

  node.description.connected_ranges = {"10.0.0.0/9", "10.192.0.0/10", "172.16.0.0/12"};
  draft.put(node);
  CHECK(choose_subnet(draft, {}).value().to_string() == "10.128.0.0/24");
  CHECK_FALSE(choose_subnet(draft, parse_subnet("172.20.0.0/24")).ok());

  node.description.connected_ranges = {"10.0.0.0/9", "10.128.0.0/9"};
  draft.put(node);
  CHECK(choose_ingress(draft).to_string() == "10.254.0.0/16");
  // The routes of a worker must not stop each new network.
  CHECK(choose_subnet(draft, {}).value().to_string() == "10.214.0.0/24");
  node.manager = ManagerInfo{1};
  draft.put(node);
  CHECK(choose_subnet(draft, {}).error().code == Errc::kLimit);
}

TEST_CASE("a service keeps its ports, and gets no port of others") {
  Bench bench;
  const auto publish = [&](uint32_t published, PublishMode mode = PublishMode::kIngress) {
    Service service;
    service.id = ServiceId::draw(bench.prng);
    service.spec.name = service.id.to_string();
    service.spec.endpoint = EndpointSpec{{}, {{{}, PortProtocol::kTcp, 80, published, mode}}};
    state::Draft draft(bench.tables);
    const Status allowed = check_ports(draft, service.id, *service.spec.endpoint);
    if (!allowed.ok()) return std::pair(service.id, uint32_t{0});
    draft.put(service);
    bench.run(draft);
    return std::pair(service.id, bench.tables.service(service.id)->endpoint.ports.at(0).published);
  };
  CHECK(publish(8'080).second == 8'080);
  CHECK(publish(8'080).second == 0);
  CHECK(publish(8'080, PublishMode::kHost).second == 0);
  CHECK(publish(7'946).second == 0);
  CHECK(publish(30'000, PublishMode::kHost).second == 30'000);
  const auto chosen = publish(0);
  CHECK(chosen.second == 30'001);
  CHECK(publish(0).second == 30'002);
  Service renamed = *bench.tables.service(chosen.first);
  renamed.spec.labels["a"] = "b";
  state::Draft draft(bench.tables);
  draft.put(renamed);
  bench.run(draft);
  CHECK(bench.tables.service(chosen.first)->endpoint.ports.at(0).published == 30'001);
  CHECK(bench.tables.published_ports().size() == 3);
}

TEST_CASE("an address that moves from a task to a service in one change has one owner") {
  Bench bench;
  Network network;
  network.id = NetworkId::draw(bench.prng);
  network.spec.name = "small";
  network.subnet = *parse_subnet("10.9.0.0/29");
  state::Draft made(bench.tables);
  made.put(network);
  bench.run(made);
  std::vector<state::Ref<Task>> tasks;
  for (int i = 0; i < 5; ++i) {
    Task task = bench.assigned();
    task.spec.own().networks = {{network.id.to_string(), {}}};
    tasks.push_back(bench.place(task));
  }
  state::Draft draft(bench.tables);
  Task ended = *tasks[2];
  ended.status.state = TaskState::kComplete;
  draft.put(ended);
  Service service;
  service.id = ServiceId::draw(bench.prng);
  service.spec.name = "late";
  service.spec.task.own().networks = {{network.id.to_string(), {}}};
  draft.put(service);
  bench.run(draft);
  const auto& addresses = bench.tables.service(service.id)->endpoint.vips;
  REQUIRE(addresses.size() == 1);
  CHECK(addresses[0].address == tasks[2]->addresses[0].address);
  CHECK(bench.tables.addresses().at(network.id).size() == 5);
  Task next = bench.assigned();
  next.spec.own().networks = {{network.id.to_string(), {}}};
  CHECK(address_of(bench.place(next)) == "none");
}

TEST_CASE("a task has IPv6 in the ingress network only if it has it in another one") {
  for (const uint64_t prefix : {uint64_t{0}, uint64_t{0xfd} << 56}) {
    Bench bench;
    Network network;
    network.id = NetworkId::draw(bench.prng);
    network.spec.name = "front";
    network.subnet = *parse_subnet("10.214.0.0/24");
    network.ipv6_prefix = prefix;
    state::Draft draft(bench.tables);
    draft.put(network);
    bench.run(draft);
    Task task = bench.assigned();
    task.spec.own().networks = {{network.id.to_string(), {}}};
    CHECK((bench.place(task)->addresses.at(1).ipv6_prefix != 0) == (prefix != 0));
    CHECK(bench.place(bench.assigned())->addresses.at(0).ipv6_prefix == 0);
  }
}

TEST_CASE("a service has a VIP in the ingress network while it publishes a port there") {
  Bench bench;
  const auto vips_with = [&](PublishMode mode) {
    Service service = *bench.tables.service(bench.service.id);
    service.spec.endpoint = EndpointSpec{{}, {{{}, PortProtocol::kTcp, 80, 8080, mode}}};
    state::Draft draft(bench.tables);
    draft.put(service);
    bench.run(draft);
    return bench.tables.service(service.id)->endpoint.vips;
  };
  const NetworkAddress vip{bench.tables.network_by_name(kIngressName)->id,
                           *parse_ipv4("10.255.0.2"), 16};
  CHECK(vips_with(PublishMode::kIngress) == std::vector{vip});
  CHECK(vips_with(PublishMode::kHost).empty());
  CHECK(bench.tables.addresses().empty());
}

}  // namespace es::allocator
