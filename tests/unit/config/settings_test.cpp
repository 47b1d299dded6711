// edgeswarm.conf, and the files that are made from it.

#include "core/base/closest_match.h"
#include "services/shared/config/config_file.h"

#include "core/base/text.h"
#include "core/identity/join_token.h"
#include "doctest/doctest.h"
#include "platform/linux/os/file.h"
#include "services/shared/config/board_files.h"
#include "services/shared/config/site_secret.h"
#include "tests/unit/config/config_file.h"

namespace es::config::settings_test {
namespace {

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
           {"wifi-password = hushhush\rx\n", "line 1: wifi-password: contains a control character"},
           {"wifi-ssid = Home # upstairs",
            "line 1: wifi-ssid: "
            "put a comment on its own line, or a value with '#' in double quotes"},
           {"bundle-url = ftp://me:hush@host/a",
            "line 1: bundle-url: must be an http or https URL, or the name of its bundles, '=' "
            "and the URL"},
           {"bundle-url = https://host/a?token=hush\nbundle-url = default=https://host/b\n"
            "bundle-url = https://host/c",
            "line 3: bundle-url: two other lines have a URL for bundles of this name"},
           {"config = /x", "line 1: a configuration file cannot include another one"},
           {"window = 22-4", "line 1: unknown key \"window\"; did you mean bundle-window?"},
           {"first-board = 1", "line 1: first-board: must be yes or no"},
           {"first-board = yes\njoin-token = " + kToken,
            "a board cannot have both join-token and first-board; remove one of them"},
           {"address = 10.0.0.2",
            "line 1: address: must be an IPv4 address with the length of its prefix, such as "
            "192.168.1.10/24"},
           {"dt-overlay = spi,1-wire",
            "line 1: dt-overlay: must be one name, such as spi, 1-wire or pwm"},
           {"dt-overlay = ../spi",
            "line 1: dt-overlay: must be one name, such as spi, 1-wire or pwm"},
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

TEST_CASE("a wrong line stops only what it is about, and its summary has no value") {
  using enum ConfigError::Stops;
  for (const auto& one : std::initializer_list<std::pair<std::string, ConfigError::Stops>>{
           {"key-of-next-year = hush", kNothing},
           {"data-disk = hush", kNothing},
           {"bundle-window-days = hush", kNothing},
           {"data-dirs = hush\ndata-dir = /x", kNothing},
           {"hush", kNothing},
           {"pin:hush=", kNothing},
           {"log-level = hush", kNothing},
           {"registry-mirror = ftp://me:hush@host", kNothing},
           {"bundle-url = hush", kNothing},
           {"bundle-key = hush", kNothing},
           {"bundle-window = hush", kChannels},
           {"bundle-windw = 2-4", kChannels},
           {"Bundle_Window: 2-4", kChannels},
           {"bundle window = 2-4", kChannels},
           {"root-key = hush", kChannels},
           {"data-dir = hush", kDaemon},
           {"datadir = /hush", kDaemon},
           {"listen-addr hush", kDaemon}}) {
    CAPTURE(one.first);
    Settings settings;
    const ConfigError error = apply_config(one.first, settings).at(0);
    CHECK(error.stops == one.second);
    CHECK(error.summary.find("hush") == std::string::npos);
  }
}

TEST_CASE("a wrong line grants no access") {
  Settings settings;
  const std::string key = "bundle-key = sha256:" + std::string(64, 'a');
  CHECK(apply_config("remote-exec = No\ngruop = adm\nrootkey = x\n" + key, settings).size() == 3);
  CHECK(!settings.allows_remote_exec);
  CHECK(settings.socket_group == "0");
  Settings other;
  CHECK(apply_config("socket-gruop = adm", other).size() == 1);
  CHECK(other.socket_group == "0");
  CHECK(settings.bundle_keys.empty());
}

TEST_CASE("an older version takes no key for a misspelling of another") {
  std::vector<std::string_view> keys;
  for (const auto table : {daemon_flags(), file_keys()}) {
    for (const Setting& setting : table) {
      for (const std::string_view key : keys) CHECK(!is_within_one_edit(key, setting.key));
      keys.push_back(setting.key);
    }
  }
}

TEST_CASE("a used line becomes a comment of the same length") {
  const std::string line = "join-token=" + kToken;
  const ConfigFile file("#join-token = example\r\n  " + line + "\r\nhostname = a\r\n" + line);
  REQUIRE(erase_setting(file.path, kJoinTokenKey).ok());
  const std::string comment = "#join-token used" + std::string(line.size() - 16, ' ');
  CHECK(os::read_small_file(file.path).value() ==
        "#join-token = example\r\n  " + comment + "\r\nhostname = a\r\n" + comment);
}

TEST_CASE("the names of overlays go to a file, one per line") {
  Settings settings;
  CHECK(board_files(settings.board).at(4).text.empty());
  CHECK(apply_config("dt-overlay = spi\ndt-overlay = 1-wire\n", settings).empty());
  CHECK(board_files(settings.board).at(4).text == "spi\n1-wire\n");
}

TEST_CASE("erasing goes on after a power cut") {
  const std::string value = "=" + kToken;
  const std::string half(value.size() / 2, ' ');
  for (const std::string& rest :
       {value, half + value.substr(half.size()), value.substr(0, value.size() - half.size()) + half,
        std::string(value.size(), ' ')}) {
    CAPTURE(rest);
    const ConfigFile file("#oin-token" + rest + "\njoin-token = unused\n");
    REQUIRE(resume_erasing(file.path, kJoinTokenKey).ok());
    const std::string text = os::read_small_file(file.path).value();
    const auto [erased, next] = cut_at(text, '\n');
    CHECK((trimmed(erased) == "#join-token used" || trimmed(erased) == "#used"));
    CHECK(next == "join-token = unused\n");
  }
}

TEST_CASE("the secret of a site") {
  const SiteSecret secret = SiteSecret::generate({});
  const std::string text = secret.to_string();
  CHECK(SiteSecret::parse(text).value().to_string() == text);
  SiteSecret foreign = secret;
  foreign.ca_key = SiteSecret::generate({}).ca_key;
  const std::string boards = "\nsite-boards = a b";
  for (const std::string& value :
       {text, text + boards + "\nfirst-board = yes", text + boards + "\njoin-token = " + kToken,
        text.substr(0, text.size() - 4) + boards, foreign.to_string() + boards}) {
    Settings settings;
    const auto errors = apply_config("site-secret = " + value, settings);
    REQUIRE(errors.size() == 1);
    CHECK(errors[0].message.find("ESW") == std::string::npos);
    CHECK(
        (settings.site.secret.empty() && settings.join_token.empty() && !settings.is_first_board));
  }
}

TEST_CASE("the static address goes to one device: the radio if Wi-Fi is set") {
  BoardSettings board{"", "", "", "10.0.0.2/24", "10.0.0.1", {"10.0.0.53"}, {}};
  const auto has = [&board](size_t file, const char* text) {
    return board_files(board).at(file).text.find(text) != std::string::npos;
  };
  CHECK(has(0, "DHCP=ipv4"));
  CHECK(has(5, "Name=eth0\n"));
  CHECK(has(5, "DNS=10.0.0.53\nAddress=10.0.0.2/24\n\n[Route]\nGateway=10.0.0.1\n"));
  CHECK(has(0, "DHCP=ipv4\nLinkLocalAddressing=yes\n"));
  CHECK(has(1, "DHCP=ipv4\nLinkLocalAddressing=ipv4\n"));
  CHECK(has(1, "IPv6AcceptRA=no\n"));
  CHECK(board_files(board).at(2).text.empty());
  board.wifi_ssid = "a\"}";
  board.wifi_password = kOpenWifi;
  CHECK(has(0, "DHCP=ipv4"));
  CHECK(has(1, "DHCP=ipv4"));
  CHECK(has(5, "Name=wlan0\n"));
  CHECK(has(5, "Address=10.0.0.2/24"));
  CHECK(has(2, "ssid=61227d\nkey_mgmt=NONE\n"));
  board.wifi_password = "hush hush";
  CHECK(has(2, "psk=\"hush hush\"\n"));
  CHECK(board_files(board).at(2).mode == 0600);
  board.address.clear();
  CHECK(board_files(board).at(5).text.empty());
}

}  // namespace
TEST_CASE("the keys of commit 0b7c5728 keep their effect beside their new names") {
  Settings former;
  CHECK(apply_config("label = a=1\nengine-label = b=2\ngroup = users\noverlay = spi", former)
            .empty());
  CHECK(former.engine_labels == Labels{{"a", "1"}, {"b", "2"}});
  CHECK(former.socket_group == "users");
  CHECK(former.board.overlays == std::vector<std::string>{"spi"});
}

}  // namespace es::config::settings_test
