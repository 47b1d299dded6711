#include "core/dns/name_table.h"

#include <algorithm>

#include "core/base/big_endian.h"
#include "core/model/ipv6.h"
#include "doctest.h"
#include "tests/unit/dns/query.h"

namespace es::dns {

namespace {

const NetworkId kFront{{1, 1}};
const NetworkId kBack{{1, 2}};
const NodeId kNode{{2, 1}};
const ServiceId kWeb{{3, 1}};
const ServiceId kDatabase{{3, 2}};
const TaskId kFirst{{4, 1}};
const TaskId kSecond{{4, 2}};
const TaskId kHidden{{4, 3}};

NetworkAddress at(NetworkId network, const char* address) {
  return {network, *parse_ipv4(address), 24};
}

wire::Endpoint task(TaskId id, ServiceId service, uint32_t slot,
                    std::vector<NetworkAddress> addresses, bool is_running = true) {
  return {id, kNode, service, slot, is_running, std::move(addresses), {}};
}

wire::ServiceEntry service(ServiceId id, std::string name, std::vector<wire::ServiceVip> vips) {
  return {id, std::move(name), std::move(vips), {}};
}

// `Web` has two tasks in the network "front", one of them also in "back"; `db` is in "back".
NameTable example() {
  NameTable names;
  names.update(
      {wire::NetworkRange{kFront, *parse_subnet("10.1.0.0/24"), false, "Front"},
       wire::NetworkRange{kBack, *parse_subnet("10.2.0.0/24"), false, "back"},
       service(kWeb, "Web", {{kFront, {"www", "site"}, 0}, {kBack, {}, 0}}),
       service(kDatabase, "db", {{kBack, {}, 0}}), task(kFirst, kWeb, 1, {at(kFront, "10.1.0.2")}),
       task(kSecond, kWeb, 2, {at(kFront, "10.1.0.3"), at(kBack, "10.2.0.3")}),
       task(kHidden, kDatabase, 0, {at(kBack, "10.2.0.4")})},
      {});
  return names;
}

// Returns the addresses in order, or the name of an address, or what else the response says.
std::string lookup(NameTable& names, TaskId client, std::string_view name, uint16_t type = 1) {
  const auto response = names.respond(client, query(name, type), 0);
  if (!response) return "relayed";
  if (rcode_of(*response) != 0) return "rcode " + std::to_string(rcode_of(*response));
  std::vector<std::string> found;
  for (size_t i = 0, at = query(name).size(); i < answer_count(*response); ++i) {
    const uint16_t size = u16_at(*response, at + 10);
    const std::string data = response->substr(at + 12, size);
    const uint16_t found_type = u16_at(*response, at + 2);
    if (found_type == kTypeA)
      found.push_back(ipv4_text(static_cast<uint32_t>(read_big_endian(data))));
    else
      found.push_back(found_type == kTypeAaaa ? ipv6_text(data) : data);
    at += 12u + size;
  }
  std::ranges::sort(found);
  std::string text;
  for (const std::string& one : found) text += (text.empty() ? "" : " ") + one;
  return text;
}

}  // namespace

TEST_CASE("a task finds the others of its networks by name") {
  NameTable names = example();
  for (const char* name : {"web", "WEB", "www", "site", "tasks.web", "tasks.www"}) {
    CAPTURE(name);
    CHECK(lookup(names, kFirst, name) == "10.1.0.2 10.1.0.3");
  }
  const std::string id = kSecond.to_string();
  CHECK(lookup(names, kFirst, "web.2." + id) == "10.1.0.3");
  CHECK(lookup(names, kFirst, id) == "10.1.0.3");
  CHECK(lookup(names, kFirst, "web.1." + id) == "relayed");
  CHECK(lookup(names, kHidden, "web") == "10.2.0.3");
  CHECK(lookup(names, kSecond, "web.front") == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kSecond, "web.back") == "10.2.0.3");
  CHECK(lookup(names, kSecond, "tasks.www.front") == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kFirst, "web.back") == "relayed");
  CHECK(lookup(names, kSecond, "db." + kNode.to_string() + "." + kHidden.to_string()) ==
        "10.2.0.4");
}

TEST_CASE("a host name leads to the running tasks that have it, in a common network") {
  NameTable names = example();
  const auto named = [](wire::Endpoint endpoint, const char* hostname) {
    endpoint.hostname = hostname;
    endpoint.addresses.push_back({NetworkId{{1, 3}}, endpoint.addresses[0].address + 256, 32});
    return endpoint;
  };
  wire::Endpoint first = named(task(kFirst, kWeb, 1, {at(kFront, "10.1.0.2")}), "mq.site");
  wire::Endpoint second = named(task(kSecond, kWeb, 2, {at(kFront, "10.1.0.3")}), "mq.site");
  names.update({first, second, named(task(kHidden, kDatabase, 0, {at(kBack, "10.2.0.4")}), "pg")},
               {});
  CHECK(lookup(names, kFirst, "MQ.site") == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kFirst, "mq.site.front") == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kHidden, "pg") == "10.2.0.4");
  CHECK(lookup(names, kFirst, "pg") == "relayed");  // they share only the ingress network
  second.is_running = false;
  names.update({second}, {});
  CHECK(lookup(names, kFirst, "mq.site") == "10.1.0.2");
  second.is_running = true;
  second.hostname = "www";  // an alias of the service
  names.update({second}, {});
  CHECK(lookup(names, kFirst, "www") == "10.1.0.2 10.1.0.3");
  names.update({}, {wire::NetworkStateId{kFirst.bits}});
  CHECK(lookup(names, kSecond, "mq.site") == "relayed");
}

TEST_CASE("a host name falls back to a task that is starting, but the service's name does not") {
  NameTable names = example();
  wire::Endpoint first = task(kFirst, kWeb, 1, {at(kFront, "10.1.0.2")});
  wire::Endpoint second = task(kSecond, kWeb, 2, {at(kFront, "10.1.0.3")}, false);
  first.hostname = "etcd-1";
  second.hostname = "etcd-2";
  names.update({first, second}, {});
  CHECK(lookup(names, kFirst, "etcd-2") == "relayed");  // its container does not run yet
  second.is_starting = true;
  names.update({second}, {});
  CHECK(lookup(names, kFirst, "etcd-2") == "10.1.0.3");
  CHECK(lookup(names, kFirst, "web") == "10.1.0.2");
  CHECK(lookup(names, kFirst, "tasks.web") == "10.1.0.2");
  second.hostname = "etcd-1";
  names.update({second}, {});
  CHECK(lookup(names, kFirst, "etcd-1") == "10.1.0.2");
}

TEST_CASE("tasks on a lost node are not found, unless all others are lost, too") {
  const NodeId other{{2, 2}};
  NameTable names = example();
  wire::Endpoint moved = task(kSecond, kWeb, 2, {at(kFront, "10.1.0.3")});
  moved.node = other;
  names.update({moved}, {});
  CHECK(names.mark_node(other, true) == std::set<ServiceId>{kWeb});
  CHECK(names.mark_node(other, true).empty());
  CHECK(lookup(names, kFirst, "web") == "10.1.0.2");
  names.mark_node(kNode, true);
  CHECK(lookup(names, kFirst, "web") == "10.1.0.2 10.1.0.3");
  names.mark_node(kNode, false);
  names.mark_node(other, false);
  CHECK(lookup(names, kFirst, "web") == "10.1.0.2 10.1.0.3");
}

TEST_CASE("the start of an ID is enough if it has twelve characters") {
  NameTable names;
  const TaskId id{{0x0123456789abcdef, 7}};
  names.update({task(id, kWeb, 1, {at(kFront, "10.1.0.9")})}, {});
  CHECK(lookup(names, id, id.to_string().substr(0, 12)) == "10.1.0.9");
  CHECK(lookup(names, id, id.to_string().substr(0, 11)) == "relayed");
}

TEST_CASE("a task does not find what is in other networks") {
  NameTable names = example();
  CHECK(lookup(names, kFirst, "db") == "relayed");
  CHECK(lookup(names, kFirst, kHidden.to_string()) == "relayed");
  CHECK(lookup(names, kHidden, "www") == "relayed");
  CHECK(lookup(names, TaskId{{9, 9}}, "web") == "relayed");
}

TEST_CASE("a name without a record of the type gets NODATA") {
  NameTable names = example();
  CHECK(lookup(names, kFirst, "web", 28).empty());  // AAAA
  CHECK(lookup(names, kFirst, "web", 15).empty());  // MX
  names.update({task(kFirst, kWeb, 1, {at(kFront, "10.1.0.2")}, false)}, {});
  CHECK(lookup(names, kFirst, "web") == "10.1.0.3");
  names.update({}, {wire::NetworkStateId{kSecond.bits}});
  CHECK(lookup(names, kFirst, "web").empty());
  names.update({}, {wire::NetworkStateId{kWeb.bits}});
  CHECK(lookup(names, kFirst, "web") == "relayed");
}

TEST_CASE("in a network with IPv6, names have addresses of both families") {
  NameTable names = example();
  wire::NetworkRange front{kFront, *parse_subnet("10.1.0.0/24"), false, "Front"};
  front.ipv6_prefix = *parse_ipv6_range("fd00:1::/64");
  names.update({front}, {});
  CHECK(lookup(names, kFirst, "web", kTypeAaaa) == "fd00:1::a01:2 fd00:1::a01:3");
  CHECK(lookup(names, kFirst, kSecond.to_string(), kTypeAaaa) == "fd00:1::a01:3");
  CHECK(lookup(names, kFirst, "web") == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kFirst, "web", kTypeAny) == "10.1.0.2 10.1.0.3");
  CHECK(lookup(names, kHidden, "web", kTypeAaaa).empty());
  const std::string low = "3.0.0.0.1.0.a.0.0.0.0.0.0.0.0.0.";
  const std::string ptr_name = encoded_name("Web.2." + kSecond.to_string());
  CHECK(lookup(names, kFirst, low + "0.0.0.0.0.0.0.0.1.0.0.0.0.0.d.f.ip6.arpa", kTypePtr) ==
        ptr_name);
  for (const char* other : {"0.0.0.0.0.0.0.0.2.0.0.0.0.0.d.f.ip6.arpa", "0.ip6.arpa",
                            "0.0.0.0.0.0.0.0.1.0.0.0.0.0.x.f.ip6.arpa", "ip6.arpa"})
    CHECK(lookup(names, kFirst, low + other, kTypePtr) == "relayed");
}

TEST_CASE("a PTR query returns the name of a task") {
  NameTable names = example();
  CHECK(lookup(names, kFirst, "3.0.1.10.in-addr.arpa", kTypePtr) ==
        encoded_name("Web.2." + kSecond.to_string()));
  CHECK(lookup(names, kFirst, "4.0.2.10.in-addr.arpa", kTypePtr) == "rcode 3");
  CHECK(lookup(names, kFirst, "9.0.1.10.in-addr.arpa", kTypePtr) == "rcode 3");
  CHECK(lookup(names, kFirst, "1.1.168.192.in-addr.arpa", kTypePtr) == "relayed");
}

TEST_CASE("each answer begins with another task") {
  NameTable names = example();
  const auto first = [&] {
    return names.respond(kFirst, query("web"), 0)->substr(query("web").size() + 12, 4);
  };
  const std::string one = first();
  CHECK(first() != one);
  CHECK(first() == one);
}

TEST_CASE("a service that changes its aliases keeps no old ones") {
  NameTable names = example();
  names.update({service(kWeb, "Web", {{kFront, {"web", "blog"}, 0}})}, {});
  CHECK(lookup(names, kFirst, "www") == "relayed");
  CHECK(lookup(names, kFirst, "blog") == "10.1.0.2 10.1.0.3");
  names.update({}, {wire::NetworkStateId{kWeb.bits}});
  CHECK(lookup(names, kFirst, "web") == "relayed");
}

TEST_CASE("the name of a service resolves to its VIP") {
  NameTable names = example();
  names.update({service(kWeb, "Web", {{kFront, {"www"}, *parse_ipv4("10.1.0.99")}})}, {});
  CHECK(lookup(names, kFirst, "web") == "10.1.0.99");
  CHECK(lookup(names, kFirst, "www") == "10.1.0.99");
  CHECK(lookup(names, kFirst, "tasks.web") == "10.1.0.2 10.1.0.3");
}

TEST_CASE("before the first network state, cluster names get SERVFAIL") {
  NameTable names;
  CHECK(lookup(names, kFirst, "web") == "rcode 2");
  CHECK(lookup(names, kFirst, "example.org") == "relayed");
  names.update({}, {});
  CHECK(lookup(names, kFirst, "web") == "relayed");
}

TEST_CASE("names from the disk are found, and other cluster names get SERVFAIL") {
  NameTable names = example();
  names.update({}, {}, wire::NetworkStateScope::kDnsOnly);
  CHECK(lookup(names, kSecond, "db") == "10.2.0.4");
  CHECK(lookup(names, kSecond, "newer") == "rcode 2");
}

TEST_CASE("the name of a container leads to the task of its slot, and back") {
  NameTable names = example();
  wire::ServiceEntry web = *names.service(kWeb);
  web.container_name = "shop-web-#";
  names.update({web, task({{4, 4}}, kWeb, 2, {at(kFront, "10.1.0.9")}, false)}, {});
  CHECK(lookup(names, kFirst, "shop-web-1") == "10.1.0.2");
  CHECK(lookup(names, kFirst, "Shop-Web-2") == "10.1.0.3");
  CHECK(lookup(names, kSecond, "shop-web-2.back") == "10.2.0.3");
  CHECK(lookup(names, kFirst, "shop-web-3") == "relayed");
  const auto reverse = [&] { return lookup(names, kSecond, "3.0.2.10.in-addr.arpa", kTypePtr); };
  CHECK(reverse().starts_with("\12shop-web-2\4back"));
  for (const std::string& unfit : {std::string("a..b"), std::string(64, 'a')}) {
    web.container_name = unfit;
    names.update({web}, {});
    CHECK(reverse().starts_with("\3Web"));
  }
}

TEST_CASE("a name in the client's stack hides that of another stack, also without a task") {
  NameTable names = example();
  wire::ServiceEntry web = *names.service(kWeb);
  wire::ServiceEntry own = service(kDatabase, "shop_db", {{kBack, {"db"}, 0}});
  web.stack = own.stack = "shop";
  own.container_name = "pg";
  wire::ServiceEntry other = service(
      {{3, 3}}, "blog_db",
      {{kFront, {"db", "pg"}, *parse_ipv4("10.1.0.8")}, {kBack, {"db"}, *parse_ipv4("10.2.0.8")}});
  other.stack = "blog";
  names.update({web, own, other}, {});
  const auto own_names = {"db", "db.back", "tasks.db", "pg"};
  for (const char* name : own_names) CHECK(lookup(names, kSecond, name) == "10.2.0.4");
  CHECK(lookup(names, kSecond, "blog_db") == "10.1.0.8");
  CHECK(lookup(names, kSecond, "db.front") == "10.1.0.8");
  names.update({}, {wire::NetworkStateId{kHidden.bits}});
  for (const char* name : own_names) CHECK(lookup(names, kSecond, name).empty());
}

}  // namespace es::dns
