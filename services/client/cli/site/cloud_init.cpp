#include "services/client/cli/site/cloud_init.h"

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "platform/linux/os/file.h"
#include "services/client/cli/remote/installation.h"
#include "services/client/engine/published_release.h"
#include "services/shared/config/config_file.h"
#include "services/shared/upgrade/programs.h"
#include "services/shared/version/version.h"

extern "C" const char es_embedded_first_boot_begin[];

namespace es::client::cli::site {

namespace {

// Without quotes, YAML would take the country NO for false, and a password of digits for a number.
std::string seed_string(std::string_view text) {
  std::string quoted = "\"";
  while (!text.empty()) {
    const CodePoint point = first_code_point(text);
    if (point.value == '"' || point.value == '\\') quoted += '\\';
    if (point.value >= ' ' && point.value <= '~')
      quoted += text.front();
    else if (point.value != kInvalidCodePoint)
      quoted += "\\U" + hex_text(point.value, 8);
    text.remove_prefix(point.size);
  }
  return quoted + "\"";
}

// bootcmd is the only step that cloud-init repeats. It runs too early to start services, so the script
// gets a unit of its own.
std::string seed_user_data(const config::Settings& settings) {
  std::string text = "#cloud-config\n# From `edgeswarm site create`.\nhostname: " +
                     seed_string(settings.hostname) + R"(
users: []
disable_root: false
ssh_deletekeys: false
ssh_pwauth: false
bootcmd:
  - |
    [ ! -e /run/edgeswarm-first-boot.sh ] || exit 0
    cat >/run/edgeswarm-first-boot.sh <<'END'
)";
  for (const std::string_view line : split_nonempty(es_embedded_first_boot_begin, '\n'))
    text += "    " + std::string(line) + "\n";
  text +=
      "    END\n  - [systemd-run, --no-block, --unit=edgeswarm-first-boot, sh, "
      "/run/edgeswarm-first-boot.sh,\n     " +
      seed_string(settings.hostname) + ", " + seed_string(settings.board.wifi_country);
  for (const std::string& key : settings.board.ssh_keys) text += ",\n     " + seed_string(key);
  return text + "]\n";
}

std::string seed_addressing(const config::BoardSettings& board, bool is_static) {
  std::string text = "      optional: true\n";
  text +=
      is_static ? "      addresses: [" + seed_string(board.address) + "]\n" : "      dhcp4: true\n";
  if (is_static && !board.gateway.empty())
    text += "      routes: [{to: 0.0.0.0/0, via: " + seed_string(board.gateway) + "}]\n";
  std::vector<std::string> servers;
  for (const std::string& server : board.name_servers) servers.push_back(seed_string(server));
  if (servers.empty()) return text;
  return text + "      nameservers: {addresses: [" + joined_with(servers, ", ") + "]}\n";
}

// See netplan(5). As on the card image, a static address belongs to the Wi-Fi if there is one.
std::string seed_network_config(const config::BoardSettings& board) {
  const bool has_wifi = !board.wifi_ssid.empty();
  const bool is_static = !board.address.empty();
  std::string text =
      "network:\n  version: 2\n  renderer: NetworkManager\n  ethernets:\n    eth0:\n" +
      seed_addressing(board, is_static && !has_wifi);
  if (!has_wifi) return text;
  text += "  wifis:\n    wlan0:\n" + seed_addressing(board, is_static);
  if (!board.wifi_country.empty())
    text += "      regulatory-domain: " + seed_string(board.wifi_country) + "\n";
  text += "      access-points:\n        " + seed_string(board.wifi_ssid) +
          ":\n          hidden: true\n";
  if (board.wifi_password == config::kOpenWifi) return text;
  return text + "          password: " + seed_string(board.wifi_password) + "\n";
}

// The board looks for edgeswarm*.deb, and asks dpkg for the architecture of each.
Status add_package_file(const std::string& path, BootFiles& to) {
  ES_TRY(std::string bytes, os::read_file(path, upgrade::kMaxProgramBytes));
  if (!bytes.starts_with("!<arch>\ndebian-binary"))
    return invalid(path + " is not a Debian package; use one of a release, or of `./dev package`");
  const std::string name = path.substr(path.rfind('/') + 1);
  to[name.starts_with("edgeswarm") && name.ends_with(".deb") ? name : "edgeswarm.deb"] =
      std::move(bytes);
  return {};
}

Result<BootFiles> packages_at(const std::string& path) {
  BootFiles files;
  for (const char* architecture : {"arm64", "armhf", "amd64"}) {
    if (!files.empty() && architecture == std::string_view("amd64")) break;
    if (const auto file = find_package(path, version::kVersion, architecture); file.ok())
      ES_CHECK(add_package_file(*file, files));
  }
  if (!files.empty()) return files;
  return not_found(path + " has no package of version " + version::kVersion +
                   "; name the file with --package");
}

Result<BootFiles> published_packages(const Console& console) {
  console.out("Downloading edgeswarm " + std::string(version::kVersion) + ".\n");
  PublishedRelease release;
  ES_TRY(const std::string number, release.open(version::kVersion));
  BootFiles files;
  for (const char* architecture : {"arm64", "armhf"}) {
    ES_TRY(const std::string file,
           release.fetch("edgeswarm_" + number + "_" + architecture + ".deb"));
    ES_CHECK(add_package_file(file, files));
  }
  return files;
}

}  // namespace

BootFiles cloud_init_files(const std::string& settings) {
  config::Settings card;
  config::apply_config(settings, card);
  return BootFiles{{"user-data", seed_user_data(card)},
                   {"meta-data", "dsmode: local\ninstance-id: edgeswarm-" + card.hostname + "\n"},
                   {"network-config", seed_network_config(card.board)}};
}

Result<BootFiles> package_files(const Console& console, const std::string& path) {
  if (path == "none") return BootFiles();
  if (!path.empty()) return packages_at(path);
  if (const Status enabled = PublishedRelease().check_enabled(); !enabled.ok()) {
    console.warn(
        "WARNING: the cards get no package: " + enabled.error().message +
        ".\nFor Raspberry Pi OS, copy edgeswarm_ARCH.deb to each card, or use --package.\n");
    return BootFiles();
  }
  auto files = published_packages(console);
  if (files.ok()) return files;
  return Error{files.error().code,
               files.error().message +
                   "; use --package FILE, or --package none for the experimental card image"};
}

}  // namespace es::client::cli::site
