// Kernel support, and the reconciliation of the nftables tables.

#include "tests/unit/linux_dataplane/testbed.h"

namespace es::dataplane::test {

TEST_CASE("this kernel can do what tasks need, and foreign tables that drop packets are found") {
  if (!can_make_networks()) return;
  const NetworkSupport support = try_networks();
  CHECK(support.tasks.ok());
  CHECK(support.overlay.ok());
  const Status seen = NetworkNamespace::run_temporary([]() -> Status {
    CHECK(forwarding_warnings().empty());
    CHECK(std::system("nft 'add table inet strict; add chain inet strict forward "
                      "{ type filter hook forward priority 0; policy drop; }; "
                      "add table inet zones; add chain inet zones forward "
                      "{ type filter hook forward priority 10; ct state established accept; "
                      "counter reject with icmpx admin-prohibited; }; "
                      "add table ip easy; add chain ip easy forward "
                      "{ type filter hook forward priority 0; ct state invalid drop; }'") == 0);
    std::vector<std::string> tables;
    for (const std::string& sentence : forwarding_warnings())
      tables.push_back(sentence.substr(0, sentence.find(" drops")));
    CHECK(tables == std::vector<std::string>{"the firewall table inet strict",
                                             "the firewall table inet zones"});
    CHECK(tables_that_drop_incoming({}).empty());
    return {};
  });
  CHECK(seen.ok());
}

TEST_CASE("who listens at a port") {
  const std::string table =
      "  sl  local_address rem_address   st tx_queue\n"
      "   0: 3500007F:0035 00000000:0000 0A 00000000\n"
      "   1: 0100007F:0050 00000000:0000 0A 00000000\n"
      "   2: 00000000:0050 00000000:0000 0A 00000000\n"
      "   3: 0200000A:1F90 0300000A:C001 06 00000000\n"
      "   4: cut off";
  const auto find = [&](uint32_t port, PortProtocol protocol = PortProtocol::kTcp) {
    return availability_in(table, {protocol, port});
  };
  CHECK(find(53) == Availability::kNotAtLocalhost);
  CHECK(find(80) == Availability::kTaken);
  CHECK(find(8080) == Availability::kFree);  // a closed connection
  CHECK(find(8080, PortProtocol::kUdp) == Availability::kTaken);
  CHECK(find(22) == Availability::kFree);
}

TEST_CASE("the next daemon installs the rules for its tasks, too") {
  if (!can_make_networks()) return;
  Testbed bed;
  bed.create(task_number(1), kFirst);
  TaskNetwork next(bed.loop(), bed.directory() + "/tasks", no_servers, Logger(), true);
  CHECK(next.update({wire::NetworkRange{{{1, 1}}, *parse_subnet("10.1.0.0/24")}}, {}).ok());
  CHECK(std::system("nft list table ip edgeswarm | grep -q 10.1.0.0/24") == 0);
}

TEST_CASE("a resync writes only what differs from the kernel's tables") {
  if (!can_make_networks()) return;
  Testbed bed;
  const NetworkId front{{1, 1}};
  constexpr uint64_t kPrefix = uint64_t{0xfd} << 56;
  std::vector<wire::NetworkState> state = {wire::NetworkRange{
      .id = front, .subnet = *parse_subnet("10.1.0.0/24"), .ipv6_prefix = kPrefix}};
  for (uint32_t i = 0; i < 6; ++i) {
    const ServiceId service{{3, i % 2}};
    const uint32_t first = *parse_ipv4("10.1.0.2");
    state.emplace_back(wire::ServiceEntry{service, "web", {{front, {}, first + i % 2}}, {}});
    state.emplace_back(wire::Endpoint{task_number(1 + i),
                                      {},
                                      service,
                                      1,
                                      true,
                                      {{front, first + 2 + i, 24, false, false, kPrefix}},
                                      {}});
  }
  REQUIRE(bed.tasks().update(state, {}).ok());
  // A rule that is written again gets another handle. Its map may then begin with another task.
  const auto listed = [&](const std::string& what) {
    const std::string file = bed.directory() + "/listed";
    REQUIRE(std::system(("nft -s " + what + " | sed 's/map {.*}//' | sort >" + file).c_str()) == 0);
    return os::read_small_file(file).value();
  };
  const std::string all = listed("list ruleset");
  const std::string other = listed("--handle list chain ip edgeswarm to-10.1.0.3");

  SUBCASE("nothing after a restart of the daemon") {
    KernelWatch table(bed.loop(), table_changes(), [] {});
    REQUIRE(table.restart().ok());
    bed.restart();
    CHECK(bed.tasks().update(state, {}, wire::NetworkStateScope::kComplete).ok());
    CHECK_FALSE(table.has_changes());
  }
  SUBCASE("one chain, if a task has ended in the meantime") {
    bed.restart();
    state.erase(state.begin() + 2);
    CHECK(bed.tasks().update(state, {}, wire::NetworkStateScope::kComplete).ok());
    CHECK(listed("list ruleset").find("10.1.0.4") == std::string::npos);
    CHECK(listed("list chain ip edgeswarm to-10.1.0.2").find("mod 2") != std::string::npos);
    CHECK(listed("--handle list chain ip edgeswarm to-10.1.0.3") == other);
  }
  SUBCASE("what somebody has changed by hand") {
    struct Case {
      const char* command;
      bool keeps_others;
    };
    const Case cases[] = {
        {"flush chain ip edgeswarm to-10.1.0.2", true},
        {"insert rule ip6 edgeswarm forward accept", true},
        {"add chain ip edgeswarm forward { policy drop; }", true},
        {"flush chain ip edgeswarm guard; delete chain ip edgeswarm guard", true},
        {"add chain ip edgeswarm mine; add rule ip edgeswarm input jump mine", true},
        {"add element ip edgeswarm nodes { 192.0.2.9 }", true},
        {"delete element ip edgeswarm virtual_addresses { 10.1.0.2 }; "
         "add element ip edgeswarm virtual_addresses { 10.1.0.2 : goto to-10.1.0.3 }",
         true},
        {"add set ip edgeswarm mine { type ipv4_addr; }", false},
        {"add table ip edgeswarm { flags dormant; }", false},
        {"flush ruleset", false},
    };
    for (const auto& [command, keeps_others] : cases) {
      const std::string line = std::string("nft '") + command + "'";
      CAPTURE(line);
      REQUIRE(std::system(line.c_str()) == 0);
      REQUIRE(listed("list ruleset") != all);
      CHECK(bed.tasks().update({}, {}).ok());
      CHECK(listed("list ruleset") == all);
      if (keeps_others) CHECK(listed("--handle list chain ip edgeswarm to-10.1.0.3") == other);
    }
  }
}

TEST_CASE("nothing remains after the last task") {
  if (!can_make_networks()) return;
  Testbed bed;
  bed.create(task_number(1), kFirst);
  bed.create(task_number(2), kSecond);
  bed.tasks().remove(task_number(1));
  CHECK(std::system("nft list table ip edgeswarm >/dev/null") == 0);
  bed.tasks().remove(task_number(2));
  bed.tasks().remove(task_number(2));
  CHECK(std::system("test -z \"$(nft list ruleset)\"") == 0);
  CHECK(std::system("test -z \"$(ip -o link | grep es-)\"") == 0);
  CHECK(std::filesystem::is_empty(bed.directory() + "/tasks"));
}

}  // namespace es::dataplane::test
