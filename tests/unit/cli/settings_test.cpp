// The daemon's flags, and edgeswarm.conf.

#include "services/cli/settings/config_file.h"

#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <sstream>

#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "services/cli/cli.h"
#include "services/cli/settings/board_files.h"
#include "tests/unit/cli/recorder.h"

namespace es::cli::settings_test {
namespace {

Settings started;  // the options that the daemon would use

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

class ConfigFile {
 public:
  explicit ConfigFile(const std::string& text) {
    ES_ASSERT(::close(::mkstemp(path.data())) == 0);
    std::ofstream(path) << text;
  }
  ~ConfigFile() { ::unlink(path.c_str()); }
  ConfigFile(const ConfigFile&) = delete;
  ConfigFile& operator=(const ConfigFile&) = delete;

  std::string path = "/tmp/es-config-XXXXXX";
};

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
  REQUIRE(run({"daemon", "--data-dir", "/d", "--gossip-port", "7", "--hostname", "pi-1", "--label",
               "a=1", "--label", "b", "--listen-addr", "10.0.0.1", "--offer-cpus", "1.5",
               "--offer-memory", "64m", "--runtime", "/usr/bin/runc"})
              .code == 0);
  CHECK(started.data_dir == "/d");
  CHECK(started.gossip_port == 7);
  CHECK(started.hostname == "pi-1");
  CHECK(started.engine_labels == Labels{{"a", "1"}, {"b", ""}});
  CHECK(started.listen == SocketAddress{"10.0.0.1", 2377});
  CHECK(started.offered_cpu_nano == 1'500'000'000);
  CHECK(started.offered_memory_bytes == 64 << 20);
  CHECK(started.runtime == "/usr/bin/runc");
}

TEST_CASE("the command line overrides the file") {
  const ConfigFile file("# a board\n\n hostname = pi-2 \r\nlabel = a=1\nrun-dir=/file");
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
    const ConfigFile file(text);
    const RunResult result = run({"daemon", "--config", file.path});
    CHECK(result.code == kExitUsage);
    const std::string begin = "edgeswarm daemon: --config: \"" + file.path + "\": ";
    CHECK(result.err.starts_with(begin));
    return result.first_line().substr(begin.size());
  };
  CHECK(refused("\nrun-dir = x") == "line 2: run-dir: \"x\": must be an absolute path");
  CHECK(refused("run-dri = /x") == "line 1: unknown key \"run-dri\"; did you mean run-dir?");
  CHECK(refused("run-dir") == "line 1: must be KEY = VALUE");
  CHECK(refused("config = /x") == "line 1: a configuration file cannot include another one");
  CHECK(run({"daemon", "--config", "/nosuch"}).code == kExitUsage);
}

const std::string kToken = identity::JoinToken{
    NodeRole::kWorker,
    std::string(32, 'a'),
    std::string(16, 's'),
    {}}.to_string();
const std::string kSshKey =
    "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f me@home";

TEST_CASE("the file that we ship sets nothing, and names every key") {
  const std::string text = os::read_small_file("config/edgeswarm.conf").value();
  Settings settings;
  CHECK(apply_config(text, settings).empty());
  for (const auto table : {daemon_flags(), file_keys()}) {
    for (const Setting& setting : table) {
      CAPTURE(setting.key);
      const size_t at = text.find("\n#" + std::string(setting.key) + " = ");
      REQUIRE(at != text.npos);
      const std::string_view example = cut_at(std::string_view(text).substr(at + 2), '\n').first;
      const bool is_accepted =
          setting.apply(std::string(trimmed(cut_at(example, '=').second)), settings).ok();
      CHECK(is_accepted == (example.find("...") == example.npos));
    }
  }
}

TEST_CASE("a file from Windows; a wrong line does not hide the others") {
  Settings settings;
  const auto errors = apply_config(
      "\xef\xbb\xbfwifi-ssid = \" my #1 = best \"\r\nwifi-pasword = x\r\nwifi-password = "
      "none\r\nwifi-country = gb\r\nssh-key=" +
          kSshKey + "\r\n",
      settings);
  REQUIRE(errors.size() == 1);
  CHECK(errors[0].message == "line 2: unknown key \"wifi-pasword\"; did you mean wifi-password?");
  CHECK(settings.board.wifi_ssid == " my #1 = best ");
  CHECK(settings.board.wifi_country == "GB");
  CHECK(settings.board.ssh_keys == std::vector{kSshKey});
  CHECK(apply_config(std::string("\xff\xfe#\0", 4), settings).at(0).message ==
        "the file is in UTF-16; save it as UTF-8");
}

TEST_CASE("errors in the file describe a valid value, and quote no secret") {
  for (const auto& [line, message] : std::initializer_list<std::pair<std::string, const char*>>{
           {kToken, "line 1: must be KEY = VALUE"},
           {kToken + "=", "line 1: must be KEY = VALUE"},
           {"wifi-password hush=hush", "line 1: must be KEY = VALUE"},
           {"wifi-password = hush",
            "line 1: wifi-password: must have 8 to 63 characters, or 64 hexadecimal digits"},
           {"wifi-password = hushhush\rx", "line 1: wifi-password: contains a control character"},
           {"wifi-ssid = Home # upstairs",
            "line 1: wifi-ssid: "
            "put a comment on its own line, or a value with '#' in double quotes"},
           {"first-board = 1", "line 1: first-board: must be yes or no"},
           {"first-board = yes\njoin-token = " + kToken,
            "a board cannot have both join-token and first-board; remove one of them"},
           {"address = 10.0.0.2",
            "line 1: address: must be an IPv4 address with the length of its prefix, such as "
            "192.168.1.10/24"},
           {"ssh-key = ssh-rsa" + kSshKey.substr(11),
            "line 1: ssh-key: must be the line in a file such as ~/.ssh/id_ed25519.pub"}}) {
    Settings settings;
    CHECK(apply_config(line, settings).at(0).message == message);
  }
  Settings settings;
  const std::string result =
      apply_config("join-token = " + kToken.substr(0, 60), settings).at(0).message;
  CHECK(result.starts_with("line 1: join-token: "));
  CHECK(result.find(kToken.substr(12, 8)) == result.npos);
}

TEST_CASE("a wrong password neither stops the daemon nor opens the Wi-Fi") {
  const ConfigFile file(
      "wifi-ssid = Home\nwifi-password = short\nhostname = pi-2\naddress = 10.0.0.2/8");
  const RunResult result = run({"daemon", "--config", file.path});
  CHECK(result.code == 0);
  CHECK(result.err.find("line 2: wifi-password: must have") != std::string::npos);
  CHECK(started.hostname == "pi-2");
  CHECK(board_files(started.board).at(2).text.empty());
  CHECK(board_files(started.board).at(0).text.find("DHCP=ipv4") != std::string::npos);
}

TEST_CASE("a used line becomes a comment of the same length") {
  const std::string line = "join-token=" + kToken;
  const ConfigFile file("#join-token = example\r\n  " + line + "\r\nhostname = a\r\n" + line);
  REQUIRE(erase_setting(file.path, kJoinTokenKey).ok());
  const std::string comment = "#join-token used" + std::string(line.size() - 16, ' ');
  CHECK(os::read_small_file(file.path).value() ==
        "#join-token = example\r\n  " + comment + "\r\nhostname = a\r\n" + comment);
}

TEST_CASE("the static address is for Wi-Fi if there is one") {
  BoardSettings board{"", "", "", "10.0.0.2/24", "10.0.0.1", {"10.0.0.53"}, {}};
  const auto has = [&board](size_t file, const char* text) {
    return board_files(board).at(file).text.find(text) != std::string::npos;
  };
  CHECK(has(0, "DNS=10.0.0.53\nAddress=10.0.0.2/24\n\n[Route]\nGateway=10.0.0.1\n"));
  CHECK(has(1, "DHCP=ipv4\nLinkLocalAddressing=yes\n"));
  CHECK(board_files(board).at(2).text.empty());
  board.wifi_ssid = "a\"}";
  board.wifi_password = kOpenWifi;
  CHECK(has(0, "DHCP=ipv4"));
  CHECK(has(1, "Address=10.0.0.2/24"));
  CHECK(has(2, "ssid=61227d\nkey_mgmt=NONE\n"));
  board.wifi_password = "hush hush";
  CHECK(has(2, "psk=\"hush hush\"\n"));
  CHECK(board_files(board).at(2).mode == 0600);
}

TEST_CASE("the daemon's help fits 80 columns and shows no flags of clients") {
  const std::string help = run({"help", "daemon"}).out;
  CHECK(run({"daemon", "-h"}).out == help);
  CHECK(help.starts_with(
      "Usage:  edgeswarm daemon [OPTIONS]\n\nRun the daemon\n\nOptions:\n      --certs-dir DIR"));
  CHECK(help.find("unix://PATH") == std::string::npos);
  CHECK(help.find("\nExamples:\n  edgeswarm daemon\n") != std::string::npos);
  std::istringstream lines(help);
  for (std::string line; std::getline(lines, line);) CHECK(line.size() <= 80);
}

}  // namespace
}  // namespace es::cli::settings_test
