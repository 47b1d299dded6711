// The flags of `edgeswarm daemon`.

#include <sstream>

#include "doctest/doctest.h"
#include "services/client/cli/args/settings_flags.h"
#include "services/client/cli/cli.h"
#include "services/shared/config/board_files.h"
#include "tests/unit/cli/recorder.h"
#include "tests/unit/config/config_file.h"

namespace es::client::cli::daemon_flags_test {
namespace {

config::Settings started;  // the options that the daemon would use

constexpr Command kDaemon{"daemon",
                          "",
                          "[OPTIONS]",
                          "Run the daemon",
                          [](Call& call) -> Result<int> {
                            started = {};
                            return read_daemon_flags(call, started).value_or(0);
                          },
                          false};

struct RunResult {
  int code = 0;
  std::string out;
  std::string err;
  std::string first_line() const { return err.substr(0, err.find('\n')); }
};

RunResult run(std::vector<std::string> words, const std::string& host = "") {
  Recorder recorder;
  const int code = dispatch(std::move(words), host, recorder.console, &kDaemon);
  return {code, recorder.out, recorder.err};
}

TEST_CASE("flags before and after \"daemon\" are the same") {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"daemon", "--run-dir", "/x"},
        {"--run-dir", "/x", "daemon"},
        {"--run-dir=/x", "daemon"},
        {"--run-dir", "/other", "daemon", "--run-dir=/x"}}) {
    REQUIRE(run(words).code == 0);
    CHECK(started.run_dir == "/x");
    CHECK(started.data_dir == "/var/lib/edgeswarm");
  }
  // The daemon ignores EDGESWARM_HOST, and has no -H: both are for clients.
  CHECK(run({"daemon"}, "tcp://nonsense").code == 0);
  CHECK(run({"-H", "unix:///x", "daemon"}).first_line() == "edgeswarm daemon: unknown flag -H");
}

TEST_CASE("every flag of the daemon") {
  REQUIRE(run({"daemon",        "--data-dir",     "/d",  "--gossip-port",  "7",   "--hostname",
               "pi-1",          "--engine-label", "a=1", "--engine-label", "b",   "--listen-addr",
               "10.0.0.1",      "--offer-cpus",   "1.5", "--offer-memory", "64m", "--runtime",
               "/usr/bin/runc", "--log-level",    "warn"})
              .code == 0);
  CHECK(started.data_dir == "/d");
  CHECK(started.gossip_port == 7);
  CHECK(started.hostname == "pi-1");
  CHECK(started.engine_labels == Labels{{"a", "1"}, {"b", ""}});
  CHECK(started.listen == SocketAddress{"10.0.0.1", 2377});
  CHECK(started.offered_cpu_nano == 1'500'000'000);
  CHECK(started.offered_memory_bytes == 64 << 20);
  CHECK(started.runtime == "/usr/bin/runc");
  CHECK(started.log_level == LogLevel::kWarn);
}

TEST_CASE("the group of the socket") {
  REQUIRE(run({"daemon", "--socket-group", "docker"}).code == 0);
  CHECK(started.socket_group == "docker");
  CHECK(run({"daemon", "--socket-group="}).code == kExitUsage);
}

TEST_CASE("the command line overrides the file") {
  const config::ConfigFile file(
      "# a board\n\n hostname = pi-2 \r\nengine-label = a=1\nrun-dir=/file");
  REQUIRE(run({"daemon", "--run-dir", "/x", "--config", file.path}).code == 0);
  CHECK(started.hostname == "pi-2");
  CHECK(started.engine_labels == Labels{{"a", "1"}});
  CHECK(started.run_dir == "/x");
}

TEST_CASE("errors name the flag, or the line of the file") {
  struct Case {
    std::vector<std::string> flags;
    const char* message;
  };
  for (const Case& c : {
           Case{{"--nosuch"}, "unknown flag --nosuch"},
           Case{{"--data-dri", "/x"}, "unknown flag --data-dri; did you mean --data-dir?"},
           Case{{"--data-dir"}, "flag --data-dir needs a value"},
           Case{{"--data-dir", "x"}, "--data-dir: \"x\": must be an absolute path"},
           Case{{"--gossip-port", "0"}, "--gossip-port: \"0\": must be a port between 1 and 65535"},
           Case{{"--offer-memory", "lots"},
                "--offer-memory: \"lots\": must be a size such as 4096, 512m or 1.5GiB"},
           Case{{"--listen-addr", "1.2.3.4:0"},
                "--listen-addr: \"1.2.3.4:0\": the port must be between 1 and 65535"},
           Case{{"--log-level", "all"}, "--log-level: \"all\": must be debug, info, warn or error"},
           Case{{"words"}, "unexpected argument \"words\""},
       }) {
    CAPTURE(c.message);
    std::vector<std::string> words{"daemon"};
    words.insert(words.end(), c.flags.begin(), c.flags.end());
    const RunResult result = run(words);
    CHECK(result.code == kExitUsage);
    CHECK(result.first_line() == "edgeswarm daemon: " + std::string(c.message));
  }
  const auto refused = [](const std::string& text) {
    const config::ConfigFile file(text);
    const RunResult result = run({"daemon", "--config", file.path});
    CHECK(result.code == kExitUsage);
    const std::string begin = "edgeswarm daemon: --config: \"" + file.path + "\": ";
    CHECK(result.err.starts_with(begin));
    return result.first_line().substr(begin.size());
  };
  CHECK(refused("\nrun-dir = x") == "line 2: run-dir: \"x\": must be an absolute path");
  CHECK(refused("run-dri = /x") == "line 1: unknown key \"run-dri\"; did you mean run-dir?");
  CHECK(refused("run-dir") == "line 1: must be KEY = VALUE");
  CHECK(run({"daemon", "--config", "/nosuch"}).code == kExitUsage);
}

TEST_CASE("a wrong password neither stops the daemon nor opens the Wi-Fi") {
  const config::ConfigFile file(
      "wifi-ssid = Home\nwifi-password = short\nhostname = pi-2\naddress = 10.0.0.2/8");
  const RunResult result = run({"daemon", "--config", file.path});
  CHECK(result.code == 0);
  CHECK(result.err.find("line 2: wifi-password: must have") != std::string::npos);
  CHECK(started.hostname == "pi-2");
  CHECK(config::board_files(started.board).at(2).text.empty());
  CHECK(config::board_files(started.board).at(0).text.find("DHCP=ipv4") != std::string::npos);
}

TEST_CASE("the daemon's help fits 80 columns and shows no flags of clients") {
  const std::string help = run({"help", "daemon"}).out;
  CHECK(run({"daemon", "-h"}).out == help);
  CHECK(help.starts_with(
      "Usage:  edgeswarm daemon [OPTIONS]\n\nRun the daemon\n\nOptions:\n      --card-queue "));
  CHECK(help.find("unix://PATH") == std::string::npos);
  CHECK(help.find("\nExamples:\n  edgeswarm daemon\n") != std::string::npos);
  std::istringstream lines(help);
  for (std::string line; std::getline(lines, line);) CHECK(line.size() <= 80);
}

}  // namespace
}  // namespace es::client::cli::daemon_flags_test
