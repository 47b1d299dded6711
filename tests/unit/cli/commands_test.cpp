// The commands, with the real API over the fake cluster: tests pass words, and check the output and
// the exit code.

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <thread>

#include "core/base/text.h"
#include "doctest/doctest.h"
#include "platform/linux/loop/mailbox.h"
#include "platform/linux/loop/timer.h"
#include "services/client/cli/cli.h"
#include "services/client/cli/commands.h"
#include "services/client/console/human.h"
#include "services/daemon/api/docker_api.h"
#include "services/onboard/commands/table.h"
#include "services/shared/http/server.h"
#include "tests/unit/api/fake_cluster.h"
#include "tests/unit/cli/recorder.h"

namespace es::client::cli {
namespace {

// Runs the API server in its own thread. Every 5 ms, a second passes in the cluster. `prepare`
// changes the cluster before the server starts.
class Cluster {
 public:
  explicit Cluster(const std::function<void(daemon::api::FakeCluster&)>& prepare = {}) {
    std::string pattern = "/tmp/es-commands-XXXXXX";
    ES_ASSERT(::mkdtemp(pattern.data()) != nullptr);
    directory_ = pattern;
    cluster_.log = {{WallTime{1'763'613'664'000'000'000}, false, true, "hello from a task"}};
    cluster_.failing_images["bad:latest"] = "task: non-zero exit (137): out of memory";
    if (prepare) prepare(cluster_);
    ticks_.after({});
    http::ServerOptions options;
    options.path = socket();
    options.common_headers = daemon::api::DockerApi::common_headers(cluster_.host);
    server_ = std::move(http::Server::open(loop_, std::move(options), api_)).value();
    thread_ = std::thread([this] { loop_.run(); });
  }

  ~Cluster() {
    mailbox_.post([this] { loop_.stop(); });
    thread_.join();
    server_->close();
    ES_ASSERT(loop_.run_until(loop_.now() + seconds(10), [this] { return server_->is_closed(); }));
    ES_ASSERT(std::system(("rm -r " + directory_).c_str()) == 0);
  }

  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  std::string socket() const { return directory_ + "/docker.sock"; }
  std::string directory() const { return directory_; }

  struct Output {
    int code = 0;
    std::string out;
    std::string err;
    bool has(const std::string& part) const { return out.find(part) != std::string::npos; }
    std::string first_line() const { return out.substr(0, out.find('\n')); }
  };
  // `columns`: the width of the terminal; 0: no terminal.
  Output run(std::vector<std::string> words, int columns = 0) const {
    Recorder recorder;
    recorder.console.is_terminal = columns != 0;
    recorder.console.columns = columns;
    Output output;
    output.code =
        dispatch(std::move(words), "unix://" + socket(), recorder.console, nullptr, &kOnboard);
    output.out = recorder.out;
    output.err = recorder.err;
    CAPTURE(output.err);
    return output;
  }

 private:
  std::string directory_;
  daemon::api::FakeCluster cluster_;
  daemon::api::DockerApi api_{cluster_.backends()};
  loop::Loop loop_;
  loop::Mailbox mailbox_{loop_, 1};
  loop::Timer ticks_{loop_, [this] {
                       cluster_.tick();
                       ticks_.after(milliseconds(5));
                     }};
  std::unique_ptr<http::Server> server_;
  std::thread thread_;
};

TEST_CASE("the lifecycle of a service on the command line") {
  const Cluster cluster;
  const auto created = cluster.run({"service", "create", "--name", "web", "--replicas", "3",
                                    "--update-monitor", "1ms", "busybox", "sleep", "1h"});
  CHECK(created.code == kExitSuccess);
  CHECK(created.has("overall progress: 3 out of 3 tasks\n"));
  CHECK(created.has("verify: Service " + created.first_line() + " converged\n"));
  CHECK(cluster.run({"service", "ls"}).out ==
        "ID             NAME      MODE         REPLICAS   IMAGE            PORTS\n" +
            created.first_line().substr(0, 12) +
            "   web       replicated   3/3        busybox:latest\n");
  CHECK(cluster.run({"service", "ls", "-q"}).out == created.first_line().substr(0, 12) + "\n");
  CHECK(cluster.run({"service", "ps", "web", "--format", "{{.Name}} {{.DesiredState}}"}).out ==
        "web.1 Running\nweb.2 Running\nweb.3 Running\n");
  // The fake cluster's time is 2025.
  CHECK(cluster.run({"service", "ps", "web", "--format", "{{.CurrentState}}"}).first_line() ==
        "Running before the clock was set");

  CHECK(cluster.run({"service", "scale", "web=5"}).has("web scaled to 5\n"));
  CHECK(cluster.run({"service", "ls", "--format", "{{.Replicas}}"}).out == "5/5\n");
  CHECK(
      cluster
          .run({"service", "update", "-q", "--env-add", "A=1", "--update-parallelism", "0", "web"})
          .out == "web\n");
  CHECK(cluster
            .run({"service", "inspect", "web", "--format",
                  "{{.Spec.TaskTemplate.ContainerSpec.Env}}"})
            .out == "[A=1]\n");
  // Earlier tasks are listed below the updated ones.
  CHECK(cluster.run({"service", "ps", "web"}).has(" \\_ web.1"));
  CHECK(cluster.run({"service", "rollback", "-d", "web"}).code == kExitSuccess);
  CHECK(cluster
            .run({"service", "inspect", "web", "--format",
                  "{{json .Spec.TaskTemplate.ContainerSpec.Env}}"})
            .out == "null\n");
  CHECK(cluster.run({"service", "inspect", "--pretty", "web"})
            .has("Service Mode:           Replicated\n Replicas:              5\n"));

  // A prefix of the id is enough, as in Docker.
  CHECK(cluster.run({"service", "rm", created.first_line().substr(0, 6), "nope"}).err ==
        "edgeswarm: service nope not found\n");
  CHECK(cluster.run({"service", "ls", "-q"}).out.empty());
}

TEST_CASE("the progress of a task that cannot run shows why") {
  const Cluster cluster;
  REQUIRE(
      cluster
          .run({"service", "create", "-d", "--name", "bad", "--restart-condition", "none", "bad"})
          .code == kExitSuccess);
  std::string tasks;
  for (int tries = 0; tries < 200 && tasks.find("Failed") == std::string::npos; ++tries)
    tasks = cluster.run({"service", "ps", "bad"}).out;
  CHECK(tasks.find("\"task: non-zero exit (137): …\"") != std::string::npos);
  CHECK(cluster.run({"service", "ps", "--no-trunc", "bad"})
            .has("\"task: non-zero exit (137): out of memory\""));
  CHECK(cluster.run({"service", "ps", "bad"}, 80)
            .has("\n    Error: task: non-zero exit (137): out of memory\n"));
}

TEST_CASE("the tasks of a service with long names fit a narrow terminal") {
  const Cluster cluster;
  const std::string name = "greenhouse-monitoring_temperature-and-humidity-collector";
  const std::string image = "registry.example.com:5000/greenhouse/sensor-collector:2.14.1";
  REQUIRE(
      cluster.run({"service", "create", "-q", "--name", name, "--replicas", "12", image}).code ==
      kExitSuccess);
  REQUIRE(cluster.run({"service", "update", "-q", "--force", name}).code == kExitSuccess);
  for (const int columns : {72, 80, 100}) {
    const Cluster::Output tasks = cluster.run({"service", "ps", name}, columns);
    CAPTURE(tasks.out);
    CHECK(tasks.first_line().ends_with("  SINCE"));
    for (const char* part : {"greenhouse", "ollector.12  ", "  Running  ", " \\_  "})
      CHECK(tasks.has(part));
    std::istringstream lines(tasks.out);
    for (std::string line; std::getline(lines, line);)
      CHECK(text_width(line) <= static_cast<size_t>(columns));
  }
  CHECK(cluster.run({"service", "ps", name}, 119).has(name + ".12  …/"));
  for (const int columns : {0, 250}) {  // a pipe, and a wide terminal
    const Cluster::Output tasks = cluster.run({"service", "ps", name}, columns);
    CHECK(tasks.has("   DESIRED STATE   CURRENT STATE "));
    CHECK(tasks.has(" \\_ " + name + ".12   " + image));
  }
}

// Deploys the compose file `text` as the stack "s".
Cluster::Output deploy_text(const Cluster& cluster, const std::string& text, const char* flag) {
  const std::string path = cluster.directory() + "/stack.yaml";
  std::ofstream(path) << text;
  return cluster.run({"stack", "deploy", "--resolve-image", "never", flag, "-c", path, "s"});
}

TEST_CASE("a changed secret gets a new version, and the one before it stays for the rollback") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kActive;
  });
  const auto deploy = [&](const std::string& content, const char* flag = "-q") {
    const auto output = deploy_text(
        cluster,
        "services: {a: {image: a, secrets: [k], deploy: {update_config: {monitor: 1ms}}}}\n"
        "secrets: {k: {content: " +
            content + "}}",
        flag);
    CHECK(output.err == "");
    return output.out;
  };
  const auto versions = [&] {
    return std::ranges::count(cluster.run({"secret", "ls", "-q"}).out, '\n');
  };
  const auto used = [&] {
    return cluster
        .run({"service", "inspect", "--format", "{{json .Spec.TaskTemplate.ContainerSpec.Secrets}}",
              "s_a"})
        .out;
  };
  CHECK(deploy("one", "--dry-run") ==
        "Would create network s_default\nWould create secret s_k\nWould create service s_a\n");
  deploy("one");
  CHECK(deploy("one", "--dry-run") == "Nothing would change.\n");
  CHECK(deploy("two", "--dry-run") ==
        "Would update secret s_k\n  new content\nWould update service s_a\n  secret s_k\n");
  CHECK(versions() == 1);
  deploy("two");
  const std::string second = used();
  deploy("three");
  CHECK(used() != second);
  CHECK(versions() == 3);  // the releases keep theirs
  CHECK(cluster.run({"service", "rollback", "s_a"}).code == kExitSuccess);
  CHECK(used() == second);
  deploy("two");
  CHECK(used() == second);
  CHECK(cluster.run({"stack", "rm", "s"}).code == kExitSuccess);
  CHECK(versions() == 0);
}

TEST_CASE("a changed network or mode is refused before anything changes") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kActive;
  });
  REQUIRE(deploy_text(cluster, "services: {a: {image: a, deploy: {replicas: 1}}}", "-d").code ==
          kExitSuccess);
  const std::pair<const char*, const char*> cases[] = {
      {"services: {a: {image: b}}\nnetworks: {default: {internal: true, labels: [a=b]}}",
       "network s_default exists, and differs in labels, internal;"},
      {"services: {a: {image: b}}\nnetworks: {default: {ipam: {config: [{subnet: 10.99.0.0/24}]}}}",
       "differs in ipam;"},
      {"services: {b: {image: b}, a: {image: a, deploy: {mode: global}}}\n"
       "x-edgeswarm: {defaults: compose}",
       "mode of a service"}};
  for (const auto& [text, refusal] : cases) {
    const auto output = deploy_text(cluster, text, "-d");
    CAPTURE(output.err);
    CHECK(output.err.find(refusal) != std::string::npos);
    CHECK(output.out == "");
  }
  CHECK(deploy_text(cluster, "services: {a: {image: a, deploy: {replicas: 2}}}", "--dry-run").out ==
        "Would update service s_a\n  Mode.Replicated.Replicas: 1 -> 2\n");
  CHECK(cluster.run({"stack", "logs", "other"}).err ==
        "edgeswarm: nothing found in stack: other\n");
}

TEST_CASE("failover settings") {
  const Cluster cluster;
  CHECK(cluster.run({"info"}).has("  Stateful delay:       1m0s\n"));
  REQUIRE(cluster.run({"swarm", "update", "--reschedule-stateful-delay", "90s"}).code ==
          kExitSuccess);
  REQUIRE(cluster.run({"swarm", "update", "--reschedule-keep-original", "1h"}).code ==
          kExitSuccess);
  CHECK(
      cluster.run({"info"}).has("  Stateful delay:       1m30s\n"
                                "  Keep original:        1h0m0s\n"
                                "  Startup grace:        30s\n"));
  CHECK(cluster.run({"swarm", "update", "--reschedule-startup-grace", "25h"}).code == kExitUsage);
}

TEST_CASE("nodes") {
  const Cluster cluster;
  const auto nodes = cluster.run({"node", "ls"});
  CHECK(nodes.first_line() ==
        "ID                            HOSTNAME   STATUS    AVAILABILITY   MANAGER STATUS   "
        "ENGINE VERSION");
  CHECK(nodes.has(" *   es1        Ready     Active         Leader"));
  CHECK(cluster.run({"node", "update", "--availability", "drain", "--label-add", "rack=1", "es4"})
            .out == "es4\n");
  CHECK(cluster
            .run({"node", "inspect", "--format",
                  "{{.Spec.Availability}} {{index .Spec.Labels \"rack\"}}", "es4"})
            .out == "drain 1\n");
  CHECK(cluster.run({"node", "update", "--label-rm", "none", "es4"}).err ==
        "edgeswarm: the node has no label none\n");
  CHECK(cluster.run({"node", "promote", "es1"}).out == "Node es1 is already a manager.\n");
  CHECK(cluster.run({"node", "promote", "es5"}).out == "Node es5 promoted to manager.\n");
  CHECK(cluster.run({"node", "ls", "--filter", "role=manager", "--format", "{{.Hostname}}"}).out ==
        "es1\nes2\nes3\nes5\n");
  CHECK(cluster.run({"node", "demote", "es5"}).out == "Node es5 demoted to worker.\n");
  CHECK(cluster.run({"node", "inspect", "--pretty", "self"}).has("Leader:                Yes"));
  CHECK(cluster.run({"node", "inspect", "nope"}).err == "edgeswarm: node nope not found\n");
  CHECK(cluster.run({"node", "ps"}).first_line().starts_with("ID        NAME"));
}

TEST_CASE("text from users and nodes is sanitized for the terminal") {
  const Cluster cluster;
  REQUIRE(cluster
              .run({"service", "create", "-d", "--name", "web", "--label", "k\033[31m=v\033]0;x\a",
                    "--mount", "type=bind,source=/s,target=/t\033[2J", "busybox"})
              .code == kExitSuccess);
  const auto service = cluster.run({"service", "inspect", "--pretty", "web"});
  CHECK(service.has("Labels:\n k [31m=v ]0;x \n"));
  CHECK(service.has("Mounts:\n /t [2J:                bind /s\n"));
  REQUIRE(cluster.run({"node", "update", "--label-add", "n\033[31m=v\u202e", "es4"}).code ==
          kExitSuccess);
  CHECK(cluster.run({"node", "inspect", "--pretty", "es4"}).has("Labels:\n - n [31m=v \n"));
}

TEST_CASE("join-token, leave, info, version and init") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kActive;
  });
  CHECK(cluster.run({"join-token", "-q", "worker"}).out.starts_with("ESWTKN-"));
  CHECK(cluster.run({"join-token", "manager"}).has("    edgeswarm join ESWTKN-"));
  CHECK(cluster.run({"join-token", "--rotate", "worker"})
            .has("Successfully rotated worker join token."));
  CHECK(cluster.run({"join-token", "boss"}).code == kExitUsage);
  CHECK(cluster.run({"leave"}).code == kExitFailure);
  CHECK(cluster.run({"info"}).has("Cluster:                active\n"));
  CHECK(cluster.run({"version"}).has("Daemon:           0.1.0\n"));
  const auto again = cluster.run({"init"});
  CHECK(again.code == kExitFailure);
  CHECK(again.err ==
        "edgeswarm: This node is already part of a cluster. Use \"edgeswarm leave\" to leave this "
        "cluster and join another one.\n");
}

TEST_CASE("completion offers the names that fit the argument, and nothing that is hidden") {
  const Cluster cluster;
  REQUIRE(cluster
              .run({"service", "create", "-d", "--name", "wiki_app", "--label",
                    "com.docker.stack.namespace=wiki", "busybox"})
              .code == 0);
  const std::pair<std::vector<std::string>, const char*> cases[] = {
      {{"service", "rm", "other", "wi"}, "wiki_app\n"},
      {{"service", "update", "--replicas", "2", "wi"}, "wiki_app\n"},
      {{"service", "update", "--replicas", "wi"}, ""},
      {{"exec", "wiki_app", "wi"}, ""},
      {{"stack", "ps", "wi"}, "wiki\n"},
      {{"logs", "-f", "wi"}, "wiki\nwiki_app\n"},
      {{"exec", "wi"}, "wiki_app\n"},
      {{"prov"}, ""},
      {{"system", "d"}, "df\n"},
      {{"provision", "--con"}, "--config\n"},
      {{"volume", "update", "--l"}, ""},
      {{"stack", "deploy", "--resolve"}, ""}};
  for (auto [words, offered] : cases) {
    words.insert(words.begin(), {"completion", "words"});
    const std::string line = joined_with(words, " ");
    CHECK_MESSAGE(cluster.run(words).out == offered, line);
  }
}

TEST_CASE("shutdown repeats its request until the daemon has finished") {
  const daemon::api::FakeMembership* membership = nullptr;
  const Cluster cluster([&](daemon::api::FakeCluster& fake) { membership = &fake.membership; });
  CHECK(cluster.run({"shutdown"}).out == "The tasks of this node have stopped.\n");
  CHECK(cluster.run({"shutdown", "--cancel"}).out == "This node stays on, and runs its tasks.\n");
  CHECK(membership->shutdowns == std::vector{true, true, true, false});
}

TEST_CASE("a network has the properties that were asked for") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kActive;
  });
  const auto created =
      cluster.run({"network", "create", "--subnet", "10.9.0.0/24", "--ip-range", "10.9.0.128/25",
                   "--gateway", "10.9.0.200", "--internal", "--opt", "encrypted", "--opt",
                   "com.docker.network.driver.mtu=1400", "back"});
  CHECK(created.err == "");
  const auto shown = [&](const std::string& format) {
    return cluster.run({"network", "inspect", "--verbose", "--format", format, "back"})
        .first_line();
  };
  CHECK(shown("{{json .IPAM.Config}}") ==
        R"([{"Subnet":"10.9.0.0/24","IPRange":"10.9.0.128/25","Gateway":"10.9.0.200"}])");
  CHECK(shown("{{.Internal}} {{json .Options}}") ==
        R"(true {"com.docker.network.driver.mtu":"1400","encrypted":""})");
  CHECK(shown("{{json .Services}}") == "{}");
  const std::pair<std::vector<std::string>, std::string> mistakes[] = {
      {{"--subnet", "10.8.0.0"}, "\"10.8.0.0\" is not an IPv4 range such as 10.0.1.0/24"},
      {{"--ip-range", "10.8.0.0/25"}, "IP range 10.8.0.0/25 must be a part of a chosen subnet"},
      {{"--subnet", "10.8.0.0/24", "--gateway", "10.7.0.1"},
       "gateway 10.7.0.1 must be an address of subnet 10.8.0.0/24"},
      {{"--opt", "com.docker.network.driver.mtu=100"},
       "the MTU of a network must be between 576 and 65535"},
      {{"--opt", "com.docker.network.driver.mtu=large"},
       "com.docker.network.driver.mtu must be a number of bytes, not \"large\""},
      {{"--opt", "color=red"}, "option color of networks is not supported"}};
  for (const auto& [flags, message] : mistakes) {
    std::vector<std::string> words{"network", "create"};
    words.insert(words.end(), flags.begin(), flags.end());
    words.emplace_back("other");
    CHECK(cluster.run(words).err == "edgeswarm: " + message + "\n");
  }
}

TEST_CASE("a board joins with only a token, or also with addresses") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kInactive;
    fake.membership.local.is_manager = false;
  });
  CHECK(cluster.run({"join"}).code == kExitUsage);
  for (const char* command : {"init", "join"}) {
    CHECK(cluster.run({command, "--availability", "asleep"})
              .err.starts_with("edgeswarm " + std::string(command) +
                               ": --availability: \"asleep\": must be active, pause or drain\n"));
  }
  CHECK(cluster.run({"node", "ls"}).err ==
        "edgeswarm: This node is not a manager. Use \"edgeswarm init\" or \"edgeswarm join\" "
        "to connect this node to a cluster and try again.\n");
  CHECK(cluster.run({"join", "ESWTKN-1-x", "10.0.0.1:2377", "--availability", "drain"})
            .has("This node joined the cluster as a "));
}

TEST_CASE("a token is read from a file, where no other user sees it") {
  const Cluster cluster([](daemon::api::FakeCluster& fake) {
    fake.membership.local.state = daemon::api::SwarmState::kInactive;
    fake.membership.local.is_manager = false;
  });
  const std::string file = cluster.directory() + "/token";
  std::ofstream(file) << "\n  ESWTKN-1-x \n";
  CHECK(cluster.run({"join", "--token-file", file, "10.0.0.1:2377"})
            .has("This node joined the cluster as a "));
  std::ofstream(file) << " \n";
  CHECK(cluster.run({"join", "--token-file", file}).err ==
        "edgeswarm: no token found in " + file + "\n");
  CHECK(cluster.run({"join", "--token-file", file + ".none"}).err ==
        "edgeswarm: cannot open " + file + ".none: No such file or directory\n");
}

TEST_CASE("images and logs") {
  const Cluster cluster;
  CHECK(cluster.run({"image", "ls", "--format", "{{.Repository}}:{{.Tag}}"}).out ==
        "busybox:latest\n");
  const std::string archive = cluster.directory() + "/archive";
  std::ofstream(archive) << "some bytes";
  CHECK(cluster.run({"image", "load", "-i", archive}).code == kExitSuccess);
  CHECK(cluster.run({"image", "load", "-i", archive + ".none"}).err ==
        "edgeswarm: cannot open " + archive + ".none: No such file or directory\n");
  CHECK(cluster.run({"image", "tag", "busybox", "registry:5000/tools:1"}).code == kExitSuccess);
  CHECK(cluster.run({"image", "ls", "registry:5000/tools", "--format", "{{.Tag}}"}).out == "1\n");
  CHECK(cluster.run({"image", "tag", "nope", "tools"}).err == "edgeswarm: No such image: nope\n");
  CHECK(cluster.run({"image", "rm", "nope"}).err == "edgeswarm: No such image: nope\n");

  REQUIRE(
      cluster
          .run({"service", "create", "-q", "--update-monitor", "1ms", "--name", "web", "busybox"})
          .code == kExitSuccess);
  const std::string task = cluster.run({"service", "ps", "-q", "web"}).first_line();
  CHECK(cluster.run({"service", "logs", "web"}).out ==
        "web.1." + task + "@es1    | hello from a task\n");
  CHECK(cluster.run({"service", "logs", "--no-task-ids", "-t", "web"}).out ==
        "2025-11-20T04:41:04.000000000Z web.1@es1    | hello from a task\n");
  CHECK(cluster.run({"service", "logs", "--raw", task}).out == "hello from a task\n");
  CHECK(cluster.run({"service", "logs", "nope"}).err ==
        "edgeswarm: no such service or task: nope\n");
}

TEST_CASE("without a daemon there is a one-line error") {
  Recorder recorder;
  CHECK(dispatch({"-H", "unix:///tmp/es-no-such-socket", "node", "ls"}, "", recorder.console) ==
        kExitFailure);
  CHECK(recorder.err ==
        "edgeswarm: cannot connect to the daemon at unix:///tmp/es-no-such-socket: no such socket; "
        "on a board, start `edgeswarm daemon`, or select another socket with -H or --run-dir\n");

  Recorder other;
  CHECK(dispatch({"node", "ls", "--run-dir", "/tmp/es-no-such-directory"}, "", other.console) ==
        kExitFailure);
  CHECK(other.err.find("unix:///tmp/es-no-such-directory/docker.sock") != std::string::npos);
  for (const char* host : {"tcp://1.2.3.4:2375", "unix://"}) {
    Recorder refused;
    CHECK(dispatch({"node", "ls"}, host, refused.console) == kExitUsage);
    CHECK(refused.err == "edgeswarm: EDGESWARM_HOST: \"" + std::string(host) +
                             "\": must be unix://PATH or ssh://[USER@]HOST[:PORT]\nRun `edgeswarm "
                             "--help` for more information.\n");
  }
}

TEST_CASE("the daemon's address can be given only once, and in full") {
  struct Case {
    std::vector<std::string> words;
    const char* message;
  };
  constexpr const char* kBoth =
      "edgeswarm node ls: -H and --run-dir both select the daemon socket; use only one of them";
  for (const Case& c : {
           Case{{"--run-dir"}, "edgeswarm: flag --run-dir needs a value"},
           Case{{"-H"}, "edgeswarm: flag -H needs a value"},
           Case{{"--run-dir", "/x", "--host"}, "edgeswarm: flag --host needs a value"},
           Case{{"-H", "unix:///x", "--run-dir", "/x", "node", "ls"}, kBoth},
           Case{{"-H", "unix:///x", "node", "ls", "--run-dir=/x"}, kBoth},
           Case{{"-c", "home", "node", "ls", "-H", "unix:///x"},
                "edgeswarm node ls: --context selects the daemon, so leave out -H and --run-dir"},
           Case{{"node", "ls", "--run-dir="},
                "edgeswarm node ls: --run-dir: must be the directory of the daemon socket"},
           Case{{"node", "ls", "-H", "unix://"},
                "edgeswarm node ls: -H: \"unix://\": must be unix://PATH or "
                "ssh://[USER@]HOST[:PORT]"},
       }) {
    CAPTURE(c.message);
    Recorder recorder;
    CHECK(dispatch(c.words, "", recorder.console) == kExitUsage);
    CHECK(recorder.err.substr(0, recorder.err.find('\n')) == c.message);
    CHECK(recorder.out.empty());
  }
}

TEST_CASE("an empty name matches nothing") {
  const Cluster cluster;
  using Words = std::vector<std::string>;
  for (const Words& command : {Words{"service", "rm"},
                               {"service", "ps"},
                               {"service", "inspect"},
                               {"service", "logs"},
                               {"service", "update"},
                               {"service", "rollback"},
                               {"node", "rm"},
                               {"node", "ps"},
                               {"node", "inspect"},
                               {"node", "update"},
                               {"node", "promote"},
                               {"node", "demote"},
                               {"image", "rm"},
                               {"join"}}) {
    Words words = command;
    words.emplace_back();
    const auto result = cluster.run(words);
    CAPTURE(result.err);
    CHECK(result.code == kExitUsage);
    CHECK(result.err.find(": argument 1 is empty\n\nUsage:") != std::string::npos);
  }
  REQUIRE(cluster.run({"service", "create", "-d", "--name", "web", "busybox"}).code ==
          kExitSuccess);
  CHECK(cluster.run({"service", "rm", "web", ""}).err.find(": argument 2 is empty") !=
        std::string::npos);
  CHECK(cluster.run({"service", "inspect", "web"}).code == kExitSuccess);
  for (const std::string name : {"..", ".", "a b", "%", "?x=1"}) {
    CHECK(cluster.run({"service", "inspect", name}).err ==
          "edgeswarm: service " + name + " not found\n");
    CHECK(cluster.run({"service", "rm", name}).err ==
          "edgeswarm: service " + name + " not found\n");
    CHECK(cluster.run({"node", "demote", name}).err == "edgeswarm: node " + name + " not found\n");
  }
  CHECK(cluster.run({"service", "create", "-d", "busybox", "echo", ""}).code == kExitSuccess);
}

TEST_CASE("errors name the flag, not the field of the API") {
  const Cluster cluster;
  const auto refused = [&](const std::string& mount) {
    return cluster.run({"service", "create", "-d", "--mount", mount, "busybox"}).err;
  };
  CHECK(refused("type=volume,source={{.Bad,target=/v") == "edgeswarm: --mount: {{.Bad has no }}\n");
  CHECK(refused("type=bind,source=v,target=/v") ==
        "edgeswarm: mount \"/v\": the source of a bind mount must be an absolute path\n");
  const char* const kTooMany = "9223372036854775808";
  CHECK(cluster
            .run({"service", "create", "-d", "--limit-memory", "64m", "--limit-pids", kTooMany,
                  "busybox"})
            .err == "edgeswarm: --limit-pids: the number is out of range\n");
  REQUIRE(cluster.run({"service", "create", "-d", "--name", "web", "busybox"}).code ==
          kExitSuccess);
  CHECK(cluster.run({"service", "update", "-d", "--limit-pids", kTooMany, "web"}).err ==
        "edgeswarm: --limit-pids: the number is out of range\n");
}

TEST_CASE("invalid UTF-8 is refused, because JSON would change it") {
  const Cluster cluster;
  const auto refused = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {"service", "create", "-d"});
    const auto result = cluster.run(words);
    CHECK(result.code == kExitFailure);
    return result.err;
  };
  CHECK(refused({"--env", "A=1", "--env", "B=caf\xe9", "busybox"}) ==
        "edgeswarm: --env: \"B=caf?\": must be UTF-8 text\n");
  CHECK(refused({"--label", "a.b/c~d=\xff", "busybox"}) ==
        "edgeswarm: --label: \"?\": must be UTF-8 text\n");
  CHECK(refused({"--label", "\xff=1", "busybox"}) ==
        "edgeswarm: --label: \"?\": must be UTF-8 text\n");
  CHECK(refused({"--hostname", "pi\xfc", "busybox"}) ==
        "edgeswarm: --hostname: \"pi?\": must be UTF-8 text\n");
  CHECK(refused({"busybox", "echo", "caf\xe9"}) == "edgeswarm: \"caf?\": must be UTF-8 text\n");
  CHECK(cluster.run({"service", "ls", "-q"}).out.empty());
  CHECK(cluster.run({"service", "ls", "--filter", "name=\xff"}).code == kExitUsage);
  REQUIRE(
      cluster.run({"service", "create", "-d", "--name", "web", "--env", "B=caf\u00e9", "busybox"})
          .code == kExitSuccess);
  CHECK(cluster.run({"service", "update", "-d", "--env-add", "B=caf\xe9", "web"}).err ==
        "edgeswarm: --env-add: \"B=caf?\": must be UTF-8 text\n");
  CHECK(cluster.run({"node", "update", "--label-add", "a=\xff", "es4"}).err ==
        "edgeswarm: \"?\": must be UTF-8 text\n");
}

TEST_CASE("an invalid image reference is a usage error") {
  const Cluster cluster;
  REQUIRE(cluster.run({"service", "create", "-d", "--name", "web", "busybox"}).code ==
          kExitSuccess);
  for (const std::string image : {"", ":latest", "@sha256:zz", "UPPER/../x", "a b"}) {
    CAPTURE(image);
    const std::string wrong = "\"" + image +
                              "\": invalid reference format: must be NAME, NAME:TAG or "
                              "NAME@DIGEST, with NAME in lower case\n";
    const auto created = cluster.run({"service", "create", "-d", image});
    CHECK(created.code == kExitUsage);
    CHECK(created.err.starts_with("edgeswarm service create: IMAGE: " + wrong));
    const auto updated = cluster.run({"service", "update", "-d", "--image", image, "web"});
    CHECK(updated.code == kExitUsage);
    CHECK(updated.err.starts_with("edgeswarm service update: --image: " +
                                  (image.empty() ? "the image name is empty\n" : wrong)));
  }
}

std::string advice_on(const std::string& line) {
  Recorder recorder;
  std::vector<std::string> words;
  std::istringstream split(line);
  for (std::string word; split >> word;) words.push_back(word);
  CHECK(dispatch(words, "", recorder.console) == kExitUsage);
  const size_t quote = recorder.err.find("\": ");
  return quote == std::string::npos
             ? recorder.err
             : recorder.err.substr(quote + 3, recorder.err.find('\n') - quote - 3);
}

TEST_CASE("a Docker-only command gets a hint or a reason") {
  CHECK(
      advice_on("run -it busybox") ==
      "use `edgeswarm stack run SERVICE COMMAND`, or for a new service `edgeswarm service create`");
  CHECK(advice_on("compose pull") == "use `edgeswarm stack deploy`");
  CHECK(advice_on("image push busybox") == advice_on("push busybox"));
  CHECK(advice_on("container diff") ==
        "containers run only as tasks of services; list them with `edgeswarm node ps`");
}

TEST_CASE("every Docker command gets a hint that names existing commands") {
  // The commands in `docker --help`, except those that edgeswarm has, too.
  std::istringstream all(
      "run build push search builder buildx compose manifest plugin trust commit create "
      "diff export import pause port rename rm start unpause update");
  for (std::string name; all >> name;) {
    const std::string advice = advice_on(name);
    CAPTURE(advice);
    CHECK_FALSE(advice.starts_with("edgeswarm: "));
    constexpr std::string_view kOurs = "`edgeswarm ";
    for (size_t at = advice.find(kOurs); at != std::string::npos; at = advice.find(kOurs, at + 1)) {
      std::istringstream words(advice.substr(at + kOurs.size()));
      std::string first, second;
      words >> first >> second;
      const std::string one = first.substr(0, first.find('`'));
      CHECK(find_command(one == first ? one + " " + second.substr(0, second.find('`')) : one) !=
            nullptr);
    }
  }
}

TEST_CASE("unknown commands") {
  Recorder recorder;
  CHECK(dispatch({"service", "lz"}, "", recorder.console) == kExitUsage);
  CHECK(recorder.err ==
        "edgeswarm: unknown command \"service lz\"; did you mean `edgeswarm service ls`?\n"
        "Run `edgeswarm service --help` for a list of commands.\n");
  Recorder harmful;
  CHECK(dispatch({"x\033[2J"}, "", harmful.console) == kExitUsage);
  CHECK(harmful.err ==
        "edgeswarm: unknown command \"x [2J\"\nRun `edgeswarm --help` for a list of commands.\n");
  Recorder none;
  CHECK(dispatch({}, "", none.console) == kExitSuccess);
  CHECK(none.out.starts_with("Usage:  edgeswarm [-H "));
}

}  // namespace
}  // namespace es::client::cli
