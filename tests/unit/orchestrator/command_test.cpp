#include "core/state/bounds.h"
#include "doctest.h"
#include "tests/unit/orchestrator/small_cluster.h"

namespace es::orchestrator {

TEST_CASE("an invalid service specification gives one clear error") {
  struct Case {
    const char* message;
    std::function<void(ServiceSpec&)> edit;
    Errc code = Errc::kInvalid;
  };
  const Case cases[] = {
      {"meta: name must be provided", [](ServiceSpec& s) { s.name.clear(); }},
      {"meta: name must be 63 characters or fewer",
       [](ServiceSpec& s) { s.name = std::string(64, 'a'); }},
      {"name must be valid as a DNS name component", [](ServiceSpec& s) { s.name = "a.b"; }},
      {"name must be valid as a DNS name component", [](ServiceSpec& s) { s.name = "-a"; }},
      {"name must be valid as a DNS name component", [](ServiceSpec& s) { s.name = "a_"; }},
      {"ContainerSpec: image reference must be provided",
       [](ServiceSpec& s) { s.task.own().container.image.clear(); }},
      {"ContainerSpec: \"a b\" is not a valid repository/tag",
       [](ServiceSpec& s) { s.task.own().container.image = "a b"; }},
      {"ContainerSpec: \":latest\" is not a valid repository/tag",
       [](ServiceSpec& s) { s.task.own().container.image = ":latest"; }},
      {"ContainerSpec: \"@sha256:zz\" is not a valid repository/tag",
       [](ServiceSpec& s) { s.task.own().container.image = "@sha256:zz"; }},
      {"ContainerSpec: \"UPPER/../x\" is not a valid repository/tag",
       [](ServiceSpec& s) { s.task.own().container.image = "UPPER/../x"; }},
      {"invalid memory value 4194303: Must be at least 4MiB",
       [](ServiceSpec& s) { s.task.own().resources.limits.memory_bytes = 4 * kMiB - 1; }},
      {"invalid memory value -1: Must be at least 4MiB",
       [](ServiceSpec& s) { s.task.own().resources.reservations.memory_bytes = -1; }},
      {"invalid cpu value 999999 nano: Must be at least 0.001",
       [](ServiceSpec& s) { s.task.own().resources.reservations.cpu_nano = 999'999; }},
      {"the memory reservation exceeds the memory limit",
       [](ServiceSpec& s) {
         s.task.own().resources.limits.memory_bytes = 8 * kMiB;
         s.task.own().resources.reservations.memory_bytes = 9 * kMiB;
       }},
      {"TaskSpec: restart-delay cannot be negative",
       [](ServiceSpec& s) { s.task.own().restart.delay = seconds(-1); }},
      {"TaskSpec: restart-window cannot be negative",
       [](ServiceSpec& s) { s.task.own().restart.window = seconds(-1); }},
      {"TaskSpec: unknown restart condition",
       [](ServiceSpec& s) { s.task.own().restart.condition = static_cast<RestartCondition>(9); }},
      {"constraint \"node.id=x\" needs the operator == or !=, as in node.labels.az==az1",
       [](ServiceSpec& s) { s.task.own().placement.constraints = {"node.id=x"}; }},
      {"ContainerSpec: duplicate mount point: /data",
       [](ServiceSpec& s) {
         s.task.own().container.mounts = {{.source = "/a", .target = "/data"},
                                          {.source = "/b", .target = "/data"}};
       }},
      {"ContainerSpec: ulimit nofile: the soft limit -1 must be between 0 and the hard limit 1024 "
       "(-1: no limit)",
       [](ServiceSpec& s) {
         s.task.own().container.ulimits = {
             {"memlock", -1, -1}, {"core", 0, -1}, {"nofile", -1, 1024}};
       }},
      {"ContainerSpec: invalid ulimit type: foo",
       [](ServiceSpec& s) { s.task.own().container.ulimits = {{"NOFILE", 1, 1}, {"foo", 1, 1}}; }},
      {"ContainerSpec: unknown capability: \"FOO\"",
       [](ServiceSpec& s) {
         s.task.own().container.capability_add = {"cap_net_admin", "ALL", "FOO"};
       }},
      {"ContainerSpec: unknown capability: \"CAP_\"",
       [](ServiceSpec& s) { s.task.own().container.capability_drop = {"CAP_"}; }},
      {"ContainerSpec: invalid signal: SIGFOO",
       [](ServiceSpec& s) { s.task.own().container.stop_signal = "SIGFOO"; }},
      {"ContainerSpec: the working directory 'srv' is invalid, it needs to be an absolute path",
       [](ServiceSpec& s) { s.task.own().container.dir = "srv"; }},
      {"ContainerSpec: mount \"/./\": the target cannot be the root of the container",
       [](ServiceSpec& s) { s.task.own().container.mounts = {{.source = "/a", .target = "/./"}}; }},
      {"ContainerSpec: host \"foo\" must be an IP address and a name, separated by a space",
       [](ServiceSpec& s) { s.task.own().container.hosts = {"10.0.0.1 db", "foo"}; }},
      {"ContainerSpec: OomScoreAdj must be between -1000 and 1000, not 1001",
       [](ServiceSpec& s) { s.task.own().container.oom_score_adj = 1001; }},
      {"ContainerSpec: OomScoreAdj must be between -1000 and 1000, not -9223372036854775808",
       [](ServiceSpec& s) { s.task.own().container.oom_score_adj = INT64_MIN; }},
      {"ContainerSpec: a host name can have at most 64 characters",
       [](ServiceSpec& s) { s.task.own().container.hostname = std::string(65, 'a'); }},
      {"ContainerSpec: a command, argument or variable contains a zero byte",
       [](ServiceSpec& s) { s.task.own().container.env = {std::string("A=\0b", 4)}; }},
      {"ContainerSpec: sysctl \"vm.swappiness\" cannot be set for a container",
       [](ServiceSpec& s) { s.task.own().container.sysctls = {{"vm.swappiness", "1"}}; }},
      {"ContainerSpec: sysctl net.ipv4.ip_forward cannot be set in the node's network",
       [](ServiceSpec& s) {
         s.task.own().networks = {{"host", {}}};
         s.task.own().container.sysctls = {{"net.ipv4.ip_forward", "1"}};
       }},
      {"a replicated job needs at least 1 concurrent task",
       [](ServiceSpec& s) {
         s.mode = {};
         s.mode.replicated_job = ReplicatedJobMode{0, 3};
       }},
      {"ContainerSpec: mount \"data\": the target must be an absolute path",
       [](ServiceSpec& s) {
         s.task.own().container.mounts = {{.source = "/a", .target = "data"}};
       }},
      {"ContainerSpec: mount \"/a/../b\": the target must not contain \"..\"",
       [](ServiceSpec& s) {
         s.task.own().container.mounts = {{.source = "/a", .target = "/a/../b"}};
       }},
      {"ContainerSpec: mount \"/data\": a tmpfs cannot have a source",
       [](ServiceSpec& s) {
         s.task.own().container.mounts = {
             {.type = MountType::kTmpfs, .source = "/a", .target = "/data"}};
       }},
      {"TaskTemplate.ContainerSpec.Hostname: unknown placeholder {{.Bogus}}; use a field such as "
       "{{.Service.Name}}, {{.Task.Slot}} "
       "or {{.Node.Hostname}}, or {{index .Service.Labels \"key\"}}",
       [](ServiceSpec& s) { s.task.own().container.hostname = "a-{{.Bogus}}"; }},
      {"TaskTemplate.ContainerSpec.Env: {{.Task.Slot has no }}",
       [](ServiceSpec& s) { s.task.own().container.env = {"A={{.Task.Slot"}; }},
      {"TaskTemplate.ContainerSpec.Mounts: {{.Service.Labels.rack}}: the service does not have "
       "this label",
       [](ServiceSpec& s) {
         s.task.own().container.mounts = {{.source = "/a", .target = "/{{.Service.Labels.rack}}"}};
       }},
      {"ContainerSpec: mount \"/a/../b\": the target must not contain \"..\"",
       [](ServiceSpec& s) {
         s.labels = {{"up", ".."}};
         s.task.own().container.mounts = {
             {.source = "/a", .target = "/a/{{.Service.Labels.up}}/b"}};
       }},
      {"placeholders can read the labels of a service that has at most 16384 bytes of them, not "
       "16385",
       [](ServiceSpec& s) {
         s.labels = {{"k", std::string(16'384, 'x')}};
         s.task.own().container.env = {"A={{index .Service.Labels \"none\"}}"};
       }},
      {"TaskTemplate.LogDriver: there is no log driver \"syslog\"; use memory, local, json-file, "
       "journald or none",
       [](ServiceSpec& s) { s.task.own().log_driver = LogDriver{"syslog", {}}; }},
      {"a log driver can have at most 256 options, not 257",
       [](ServiceSpec& s) {
         LogDriver& driver = s.task.own().log_driver.emplace();
         for (int i = 0; i < 257; ++i) driver.options[std::to_string(i)];
       }},
      {"TaskSpec: update-delay cannot be negative",
       [](ServiceSpec& s) { s.update.emplace().delay = seconds(-1); }},
      {"TaskSpec: rollback-monitor cannot be negative",
       [](ServiceSpec& s) { s.rollback.emplace().monitor = seconds(-1); }},
      {"TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1",
       [](ServiceSpec& s) { s.update.emplace().max_failure_ratio_millionths = 1'000'001; }},
      {"exactly one service mode must be given",
       [](ServiceSpec& s) { s.mode.global = GlobalMode{}; }},
      {"exactly one service mode must be given", [](ServiceSpec& s) { s.mode = {}; }},
      {"job-mode services cannot have update or rollback options",
       [](ServiceSpec& s) {
         s.mode = {};
         s.mode.global_job = GlobalJobMode{};
         s.update.emplace();
       }},
      {"a service can have at most 10000 replicas",
       [](ServiceSpec& s) { s.mode.replicated->replicas = 10'001; }},
      {"network 0000000000000000000000001 is named twice",
       [](ServiceSpec& s) {
         const std::string id = NetworkId{{0, 1}}.to_string();
         s.task.own().networks = {{id, {}}, {id, {}}};
       }},
      {"EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
       [](ServiceSpec& s) {
         s.endpoint =
             EndpointSpec{"dnsrr", {{{}, PortProtocol::kTcp, 80, 80, PublishMode::kIngress}}};
       }},
      {"EndpointSpec: duplicate published ports provided",
       [](ServiceSpec& s) {
         const PublishedPort port{{}, PortProtocol::kTcp, 80, 80, PublishMode::kIngress};
         s.endpoint = EndpointSpec{{}, {port, port}};
       }},
      {"network overlay not found",
       [](ServiceSpec& s) { s.task.own().networks = {{"overlay", {}}}; }, Errc::kNotFound},
      {"service web would have a specification of 614429 bytes; the limit is 524288",
       [](ServiceSpec& s) { s.task.own().container.env = {"A=" + std::string(600 * 1024, 'x')}; }},
  };
  for (const Case& one : cases) {
    CAPTURE(one.message);
    SmallCluster cluster;
    const uint64_t before = cluster.changes();
    ServiceSpec spec = spec_of("web");
    one.edit(spec);
    const auto result = cluster.execute(CreateService{spec});
    REQUIRE_FALSE(result.ok());
    CHECK(result.error().message == one.message);
    CHECK(result.error().code == one.code);
    CHECK(cluster.changes() == before);
  }
}

TEST_CASE("durations in a specification have a limit, far below the highest time") {
  struct Case {
    std::string what;
    std::function<void(ServiceSpec&, Duration)> set;
  };
  const Case cases[] = {
      {"TaskSpec: restart-delay",
       [](ServiceSpec& s, Duration d) { s.task.own().restart.delay = d; }},
      {"TaskSpec: restart-window",
       [](ServiceSpec& s, Duration d) { s.task.own().restart.window = d; }},
      {"ContainerSpec: stop-grace-period",
       [](ServiceSpec& s, Duration d) { s.task.own().container.stop_grace_period = d; }},
      {"TaskSpec: update-delay", [](ServiceSpec& s, Duration d) { s.update.emplace().delay = d; }},
      {"TaskSpec: update-monitor",
       [](ServiceSpec& s, Duration d) { s.update.emplace().monitor = d; }},
      {"TaskSpec: rollback-delay",
       [](ServiceSpec& s, Duration d) { s.rollback.emplace().delay = d; }},
      {"TaskSpec: rollback-monitor",
       [](ServiceSpec& s, Duration d) { s.rollback.emplace().monitor = d; }},
  };
  for (const Case& one : cases) {
    CAPTURE(one.what);
    SmallCluster cluster;
    const auto with = [&](Duration value) {
      ServiceSpec spec = spec_of("web");
      one.set(spec, value);
      return cluster.execute(CreateService{spec});
    };
    for (const int64_t ns : {INT64_MAX, hours(876'000).ns + 1}) {
      CHECK(with({ns}).error().message ==
            one.what + " cannot be " + std::to_string(ns) +
                " ns; the limit is 3153600000000000000 ns (100 years)");
    }
    CHECK(with({INT64_MIN}).error().message == one.what + " cannot be negative");
    CHECK(with(hours(876'000)).ok());
  }
}

TEST_CASE("a service gets warnings about nodes that cannot enforce its limits") {
  struct Case {
    const char* what;
    std::function<void(TaskSpec&)> ask;
    std::vector<std::string> warnings;
  };
  const Case cases[] = {
      {"nothing", [](TaskSpec&) {}, {}},
      {"a limit",
       [](TaskSpec& task) { task.resources.limits.memory_bytes = 8 * kMiB; },
       {"memory limits are not enforced on 4 nodes (m1, m2, m3, …): their memory controller is "
        "off"}},
      {"a reservation",
       [](TaskSpec& task) { task.resources.reservations.memory_bytes = 8 * kMiB; },
       {"memory cannot be reserved on 4 nodes (m1, m2, m3, …): their memory controller is off"}},
      {"a limit on one node",
       [](TaskSpec& task) {
         task.resources.limits.memory_bytes = 8 * kMiB;
         task.placement.constraints = {"node.hostname==m2"};
       },
       {"memory limits are not enforced on 1 node (m2): its memory controller is off"}},
      {"limits of CPU and processes",
       [](TaskSpec& task) {
         task.resources.limits.cpu_nano = 500'000'000;
         task.resources.limits.pids = 20;
       },
       {"CPU limits are not enforced on 1 node (m1): its cpu controller is off",
        "PID limits are not enforced on 1 node (m2): its pids controller is off"}},
      {"a limit where the controller is on",
       [](TaskSpec& task) {
         task.resources.limits.memory_bytes = 8 * kMiB;
         task.placement.constraints = {"node.hostname==good"};
       },
       {}},
  };
  SmallCluster cluster;
  cluster.add_node("good");
  for (const char* name : {"m1", "m2", "m3", "m4"}) {
    cluster.add_node(name);
    cluster.change_node(name, [](Node& node) { node.description.memory_controller = false; });
  }
  cluster.change_node("m1", [](Node& node) { node.description.cpu_controller = false; });
  cluster.change_node("m2", [](Node& node) { node.description.pids_controller = false; });
  cluster.create(spec_of("old"));
  for (const Case& one : cases) {
    CAPTURE(one.what);
    ServiceSpec spec = spec_of("new");
    one.ask(spec.task.own());
    const auto created = cluster.execute(CreateService{spec});
    REQUIRE(created.ok());
    CHECK(created->warnings == one.warnings);
    REQUIRE(cluster.execute(RemoveService{cluster.service("new").id}).ok());
    spec.name = "old";
    const auto updated = cluster.execute(
        UpdateService{cluster.service("old").id, cluster.service("old").meta.version, spec});
    REQUIRE(updated.ok());
    CHECK(updated->warnings == one.warnings);
  }
}

TEST_CASE("a warning names a port that cannot keep the client's address") {
  SmallCluster cluster;
  cluster.add_node("good");
  cluster.add_node("small");
  cluster.change_node("small", [](Node& node) { node.description.lacks_policy_routing = true; });
  ServiceSpec spec = spec_of("web");
  spec.endpoint = EndpointSpec{{}, {{{}, PortProtocol::kTcp, 80, 8080}}};
  spec.endpoint->ports[0].keeps_source = true;
  const auto created = cluster.execute(CreateService{spec});
  REQUIRE(created.ok());
  REQUIRE(created->warnings.size() == 1);
  CHECK(created->warnings[0].find("port 8080/tcp of other nodes while a task runs on small") !=
        std::string::npos);
  spec.task.own().placement.constraints = {"node.hostname!=small"};
  const auto updated = cluster.execute(
      UpdateService{cluster.service("web").id, cluster.service("web").meta.version, spec});
  REQUIRE(updated.ok());
  CHECK(updated->warnings.empty());
}

TEST_CASE("services: names, versions, modes") {
  SmallCluster cluster;
  cluster.add_node("n1");
  cluster.create(spec_of("web"));
  for (const char* name : {"web", "WEB"}) {
    CHECK(cluster.execute(CreateService{spec_of(name)}).error().message ==
          "name conflicts with an existing object: service web already exists");
  }

  const Service service = cluster.service("web");
  ServiceSpec spec = service.spec;
  CHECK(cluster.execute(UpdateService{ServiceId{{1, 1}}, {}, spec}).error().code ==
        Errc::kNotFound);
  CHECK(cluster.execute(UpdateService{service.id, {service.meta.version.index - 1}, spec})
            .error()
            .code == Errc::kOutOfSequence);
  const auto no_previous =
      cluster.execute(UpdateService{service.id, service.meta.version, {}, true});
  CHECK(no_previous.error().message == "service web does not have a previous spec");
  spec.name = "web2";
  CHECK(cluster.execute(UpdateService{service.id, service.meta.version, spec}).error().message ==
        "renaming services is not supported");
  spec = service.spec;
  spec.mode = {};
  spec.mode.global = GlobalMode{};
  CHECK(cluster.execute(UpdateService{service.id, service.meta.version, spec}).error().message ==
        "service mode change is not allowed");
  CHECK(cluster.execute(RemoveService{ServiceId{{1, 1}}}).error().code == Errc::kNotFound);
}

TEST_CASE("services: together they are bounded, an update counts once") {
  SmallCluster cluster;  // there are no nodes, so the tasks only wait
  cluster.create(spec_of("a", 100));
  const auto more = cluster.execute(CreateService{spec_of("b", 9'901)});
  REQUIRE_FALSE(more.ok());
  CHECK(more.error().code == Errc::kLimit);
  CHECK(more.error().message ==
        "all services together would have 10001 replicas; the limit is 10000");
  cluster.scale("a", 200);
  CHECK(cluster.tasks("a").size() == 200);
}

TEST_CASE(
    "the tables have a total limit: then commands that grow them are refused, and those that "
    "shrink them are not") {
  SmallCluster cluster;
  cluster.add_node("n1");
  ServiceSpec large = spec_of("large");
  large.task.own().container.env = {std::string(1'000, 'x')};
  cluster.create(large);
  const Service service = cluster.service("large");
  const auto run = [&](const Command& command, size_t state_bytes) {
    cluster.state_bytes = state_bytes;
    return cluster.execute(command);
  };
  const auto refused = run(CreateService{spec_of("more")}, state::kMaxStateBytes);
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().code == Errc::kLimit);
  CHECK(refused.error().message.ends_with(
      "bytes; the limit is 33554432: remove services that you do not need"));
  // The old version counts, too, because its tasks still use it for a while.
  ServiceSpec other = large;
  other.task.own().container.env = {std::string(1'000, 'y')};
  CHECK(run(UpdateService{service.id, service.meta.version, other}, state::kMaxStateBytes - 1'900)
            .error()
            .code == Errc::kLimit);
  Node node = cluster.node("n1");
  node.spec.labels["more"] = "x";
  CHECK(
      run(UpdateNode{node.id, node.meta.version, node.spec}, state::kMaxStateBytes).error().code ==
      Errc::kLimit);
  ClusterSpec settings = cluster.tables().cluster()->spec;
  settings.labels["more"] = "x";
  const Version of_settings = cluster.tables().cluster()->meta.version;
  CHECK(run(UpdateCluster{of_settings, settings, {}}, state::kMaxStateBytes).error().code ==
        Errc::kLimit);

  CHECK(run(CreateService{spec_of("more")}, state::kMaxStateBytes - 1'000).ok());
  CHECK(run(RemoveService{service.id}, state::kMaxStateBytes).ok());
  node.spec.labels.clear();
  CHECK(run(UpdateNode{node.id, node.meta.version, node.spec}, state::kMaxStateBytes).ok());
}

TEST_CASE("a full cluster can be cleaned up") {
  SmallCluster cluster;
  cluster.add_node("n1");
  ServiceSpec spec = spec_of("web", 2);
  spec.task.own().container.env = {std::string(1'000, 'x')};
  cluster.create(spec);
  cluster.state_bytes = state::kMaxStateBytes + 1;
  const auto update = [&](const std::string& name, bool rollback) {
    const Service service = cluster.service(name);
    return cluster.execute(UpdateService{service.id, service.meta.version, spec, rollback});
  };
  spec.mode.replicated->replicas = 0;
  CHECK(update("web", false).ok());
  cluster.state_bytes = 0;
  spec.task.own().container.env = {std::string(1'000, 'y')};
  REQUIRE(update("web", false).ok());
  cluster.state_bytes = state::kMaxStateBytes + 1;
  CHECK(update("web", true).ok());
  // When the reserve for these commands is used up as well, services can still be removed.
  cluster.state_bytes = state::kMaxStateBytes + state::kReservedStateBytes;
  spec = spec_of("never-updated");
  cluster.state_bytes = 0;
  cluster.create(spec);
  spec.mode.replicated->replicas = 0;
  cluster.state_bytes = state::kMaxStateBytes + state::kReservedStateBytes;
  CHECK(update("never-updated", false).error().code == Errc::kLimit);
  CHECK(cluster.execute(RemoveService{cluster.service("never-updated").id}).ok());
  // Small changes are always accepted if users cannot make many of them.
  Node node = cluster.node("n1");
  node.spec.availability = NodeAvailability::kDrain;
  node.spec.role = NodeRole::kManager;
  CHECK(cluster.execute(UpdateNode{node.id, node.meta.version, node.spec}).ok());
  ClusterSpec settings = cluster.tables().cluster()->spec;
  settings.task_history = 1;
  CHECK(
      cluster.execute(UpdateCluster{cluster.tables().cluster()->meta.version, settings, {}}).ok());
}

TEST_CASE("the commands of one draft see how much the others make the tables grow") {
  SmallCluster cluster;
  state::Draft draft(cluster.tables());
  state::Liveness liveness;
  Prng prng(1);
  size_t state_bytes = state::kMaxStateBytes - 10'000;
  const CommandContext context{liveness, {}, prng, state_bytes};
  int accepted = 0;
  for (int i = 0; i < 10; ++i) {
    ServiceSpec spec = spec_of("s" + std::to_string(i));
    spec.task.own().container.env = {std::string(3'000, 'x')};
    if (execute(CreateService{spec}, draft, context).ok()) ++accepted;
  }
  CHECK(accepted == 3);
  CHECK(state_bytes <= state::kMaxStateBytes);
}

TEST_CASE("two commands of one draft cannot both be based on the same version") {
  SmallCluster cluster;
  cluster.add_node("n1");
  cluster.create(spec_of("web"));
  const Service service = cluster.service("web");
  state::Draft draft(cluster.tables());
  state::Liveness liveness;
  Prng prng(1);
  size_t state_bytes = 0;
  const CommandContext context{liveness, {}, prng, state_bytes};
  CHECK(
      execute(UpdateService{service.id, service.meta.version, service.spec}, draft, context).ok());
  const auto second =
      execute(UpdateService{service.id, service.meta.version, service.spec}, draft, context);
  REQUIRE_FALSE(second.ok());
  CHECK(second.error().code == Errc::kOutOfSequence);
  // A name that an earlier command in the draft has taken conflicts, too.
  CHECK(execute(CreateService{spec_of("db")}, draft, context).ok());
  CHECK(execute(CreateService{spec_of("db")}, draft, context).error().code == Errc::kConflict);
}

TEST_CASE("an update raises the version even if it changes nothing") {
  SmallCluster cluster;
  cluster.add_node("n1");
  cluster.create(spec_of("web"));
  cluster.run(seconds(1));
  const Service service = cluster.service("web");
  const Node node = cluster.node("n1");
  const Cluster settings = *cluster.tables().cluster();
  const auto tasks = cluster.tasks("web").size();
  CHECK(cluster.execute(UpdateService{service.id, service.meta.version, service.spec}).ok());
  CHECK(cluster.execute(UpdateNode{node.id, node.meta.version, node.spec}).ok());
  CHECK(cluster.execute(UpdateCluster{settings.meta.version, settings.spec, {}}).ok());
  cluster.run(seconds(1));
  CHECK(cluster.service("web").meta.version > service.meta.version);
  CHECK(cluster.node("n1").meta.version > node.meta.version);
  CHECK(cluster.tables().cluster()->meta.version > settings.meta.version);
  CHECK(cluster.tasks("web").size() == tasks);
  const auto again = cluster.execute(UpdateService{service.id, service.meta.version, service.spec});
  CHECK(again.error().code == Errc::kOutOfSequence);
}

TEST_CASE("nodes: the last manager stays; managers and ready nodes cannot be removed") {
  SmallCluster cluster;
  cluster.add_node("n1");
  cluster.add_node("n2");
  cluster.change_node("n1", [](Node& node) { node.spec.role = NodeRole::kManager; });

  Node manager = cluster.node("n1");
  NodeSpec demoted = manager.spec;
  demoted.role = NodeRole::kWorker;
  CHECK(cluster.execute(UpdateNode{manager.id, manager.meta.version, demoted}).error().message ==
        "attempting to demote the last manager of the swarm");
  CHECK(cluster.execute(RemoveNode{manager.id, true}).error().code == Errc::kPrecondition);

  const Node worker = cluster.node("n2");
  CHECK(cluster.execute(RemoveNode{worker.id, false}).error().message ==
        "node " + worker.id.to_string() + " is not down and can't be removed");
  NodeSpec promoted = worker.spec;
  promoted.role = NodeRole::kManager;
  CHECK(cluster.execute(UpdateNode{worker.id, {99999}, promoted}).error().code ==
        Errc::kOutOfSequence);
  CHECK(cluster.execute(UpdateNode{worker.id, worker.meta.version, promoted}).ok());
  CHECK(cluster.execute(UpdateNode{manager.id, manager.meta.version, demoted}).ok());
  CHECK(cluster.execute(RemoveNode{manager.id, true}).ok());
  CHECK(cluster.tables().rows<Node>().size() == 1);
}

TEST_CASE("nodes: names are unique, unknown roles and availabilities refused") {
  SmallCluster cluster;
  cluster.add_node("n1");
  cluster.add_node("n2");
  cluster.change_node("n1", [](Node& node) { node.spec.name = "front"; });
  const Node second = cluster.node("n2");
  NodeSpec spec = second.spec;
  spec.name = "front";
  CHECK(cluster.execute(UpdateNode{second.id, second.meta.version, spec}).error().code ==
        Errc::kConflict);
  spec = second.spec;
  spec.availability = static_cast<NodeAvailability>(7);
  CHECK(cluster.execute(UpdateNode{second.id, second.meta.version, spec}).error().message ==
        "unknown node availability");
}

TEST_CASE("cluster: a new secret rotates a token") {
  SmallCluster cluster;
  const Cluster before = *cluster.tables().cluster();
  const std::string fresh(16, 'w');
  REQUIRE(cluster.execute(UpdateCluster{before.meta.version, before.spec, {fresh, ""}}).ok());
  CHECK(cluster.tables().cluster()->join_secrets.worker == fresh);
  CHECK(cluster.tables().cluster()->join_secrets.manager == before.join_secrets.manager);
  CHECK(cluster.execute(UpdateCluster{before.meta.version, before.spec, {}}).error().code ==
        Errc::kOutOfSequence);
  const auto version = cluster.tables().cluster()->meta.version;
  CHECK(cluster.execute(UpdateCluster{version, before.spec, {"short", ""}}).error().code ==
        Errc::kInvalid);
}

}  // namespace es::orchestrator
