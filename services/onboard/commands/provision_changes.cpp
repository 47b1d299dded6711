#include "services/onboard/commands/provision_changes.h"

#include <fcntl.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "core/base/text.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"
#include "services/onboard/commands/disk_mounts.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli::site {

namespace {

using Lines = std::vector<std::string>;

// It has a line "KEY VALUE" for each setting that was applied; first_boot.sh begins it.
constexpr const char* kAppliedSettingsFile = "/etc/edgeswarm.applied";
constexpr const char* kProfileDirectory = "/etc/NetworkManager/system-connections/";
constexpr const char* kRadioStateFile = "/var/lib/NetworkManager/NetworkManager.state";
constexpr size_t kMaxEditedFileBytes = 1 << 20;
constexpr const char* kNewWifiProfile =
    "[connection]\nid=site-wlan0\ntype=wifi\ninterface-name=wlan0\nauth-retries=0\n"
    "autoconnect-retries=0\n[wifi]\nhidden=true\n[ipv4]\nmethod=auto\n";

// A missing file has no lines.
Result<Lines> read_lines_of(const std::string& path) {
  if (!os::exists(path)) return Lines();
  ES_TRY(const std::string text, os::read_file(path, kMaxEditedFileBytes));
  const auto lines = split_nonempty(text, '\n');
  return Lines(lines.begin(), lines.end());
}

// Follows a link, and writes nothing if the file has these lines.
Status write_lines_to(const std::string& path, const Lines& lines, unsigned mode) {
  if (const auto old = read_lines_of(path); old.ok() && *old == lines) return {};
  return os::write_file_atomically(os::exists(path) ? os::resolved_path(path) : path,
                                   joined_with(lines, "\n") + "\n", mode);
}

// The lines of one section of a key file, without its header; at the end if there is none.
auto section_in(Lines& lines, const std::string& name) {
  auto begin = std::ranges::find(lines, "[" + name + "]");
  if (begin != lines.end()) ++begin;
  const auto is_header = [](const std::string& line) { return line.starts_with('['); };
  return std::ranges::subrange(begin, std::find_if(begin, lines.end(), is_header));
}

void set_key_in(Lines& lines, const std::string& section, const std::string& key,
                const std::string& value) {
  if (std::ranges::count(lines, "[" + section + "]") == 0) lines.push_back("[" + section + "]");
  const auto found = section_in(lines, section);
  const auto old = std::ranges::find_if(
      found, [&](const std::string& line) { return trimmed(cut_at(line, '=').first) == key; });
  *(old == found.end() ? lines.emplace(old) : old) = key + "=" + value;
}

// See nm-settings-keyfile(5). A list of bytes can hold any name.
void set_wifi_name(Lines& profile, const std::string& ssid) {
  std::string bytes;
  for (const unsigned char byte : ssid) bytes += std::to_string(byte) + ";";
  set_key_in(profile, "wifi", "ssid", bytes);
}

void set_wifi_passphrase(Lines& profile, const std::string& password) {
  const auto old = section_in(profile, "wifi-security");
  if (password == config::kOpenWifi) {
    profile.erase(old.begin(), old.end());
    std::erase(profile, "[wifi-security]");
    return;
  }
  if (old.empty()) set_key_in(profile, "wifi-security", "key-mgmt", "wpa-psk");
  std::string escaped;
  for (const char c : password)
    escaped += c == '\\' ? "\\\\" : c == ' ' ? "\\s" : std::string(1, c);
  set_key_in(profile, "wifi-security", "psk", escaped);
}

// Returns an empty path if the card has made none.
std::string find_wifi_profile() {
  os::DirectoryReader reader{std::string(kProfileDirectory)};
  if (!reader) return {};
  while (const dirent* const entry = reader.next()) {
    const std::string name = entry->d_name;
    if (name.starts_with("site-wlan0-") && name.ends_with(".nmconnection"))
      return kProfileDirectory + name;
  }
  return {};
}

// sshd takes the home directory from this file, too. See passwd(5).
std::string home_of_root() {
  for (const std::string& line : read_lines_of("/etc/passwd").value_or({})) {
    if (!line.starts_with("root:")) continue;
    const std::string without_shell = line.substr(0, line.rfind(':'));
    return without_shell.substr(without_shell.rfind(':') + 1);
  }
  return "/root";
}

class CardChanges {
 public:
  CardChanges(const config::BoardSettings& board, Lines applied)
      : board_(board), applied_(std::move(applied)) {}

  // `revokes`: false if a key may be missing only because its line is wrong.
  Status apply_ssh_keys(bool revokes) {
    Lines wanted;
    for (const std::string& key : board_.ssh_keys) wanted.push_back("ssh-key " + key);
    const Lines before = applied_lines("ssh-key");
    for (const std::string& line : before) {
      if (!revokes && std::ranges::count(wanted, line) == 0) wanted.push_back(line);
    }
    if (wanted == before) return {};
    const std::string directory = home_of_root() + "/.ssh";
    ES_CHECK(os::make_directories(directory, 0700));
    ES_TRY(Lines keys, read_lines_of(directory + "/authorized_keys"));
    std::erase_if(keys, [&](const std::string& key) {
      const std::string line = "ssh-key " + std::string(trimmed(key));
      return std::ranges::count(before, line) > 0 && std::ranges::count(wanted, line) == 0;
    });
    for (const std::string& key : board_.ssh_keys) {
      if (!is_applied("ssh-key " + key) && std::ranges::count(keys, key) == 0) keys.push_back(key);
    }
    ES_CHECK(write_lines_to(directory + "/authorized_keys", keys, 0600));
    return record("ssh-key", wanted);
  }

  // A card without these lines keeps its Wi-Fi, which may be the only way to the board.
  Status apply_wifi() {
    const std::string name = "wifi-ssid " + layers::digest_of(board_.wifi_ssid);
    const std::string password = "wifi-password " + layers::digest_of(board_.wifi_password);
    if (board_.wifi_ssid.empty() || (is_applied(name) && is_applied(password))) return {};
    std::string path = find_wifi_profile();
    const bool is_new = path.empty();
    const auto start = split_nonempty(kNewWifiProfile, '\n');
    ES_TRY(Lines profile, is_new ? Lines(start.begin(), start.end()) : read_lines_of(path));
    if (is_new || !is_applied(name)) set_wifi_name(profile, board_.wifi_ssid);
    if (is_new || !is_applied(password)) set_wifi_passphrase(profile, board_.wifi_password);
    if (is_new) {
      path = std::string(kProfileDirectory) + "site-wlan0-card.nmconnection";
      ES_TRY(Lines radio, read_lines_of(kRadioStateFile));
      set_key_in(radio, "main", "WirelessEnabled", "true");
      ES_CHECK(write_lines_to(kRadioStateFile, radio, 0644));
    }
    ES_CHECK(write_lines_to(path, profile, 0600));
    ES_CHECK(record("wifi-ssid", {name}));
    return record("wifi-password", {password});
  }

  Status apply_wifi_country() {
    const std::string line = "wifi-country " + board_.wifi_country;
    if (board_.wifi_ssid.empty() || board_.wifi_country.empty() || is_applied(line)) return {};
    const std::string command = "raspi-config nonint do_wifi_country " + board_.wifi_country;
    if (const auto ran = os::run_commands({command}); !ran.ok())
      return Error{Errc::kIo, "`" + command + "` has failed: " + ran.error().message};
    return record("wifi-country", {line});
  }

 private:
  bool is_applied(const std::string& line) const { return std::ranges::count(applied_, line) > 0; }

  Lines applied_lines(const std::string& key) const {
    Lines lines = applied_;
    std::erase_if(lines, [&](const std::string& line) { return !line.starts_with(key + " "); });
    return lines;
  }

  Status record(const std::string& key, const Lines& lines) {
    if (applied_lines(key) == lines) return {};
    std::erase_if(applied_, [&](const std::string& line) { return line.starts_with(key + " "); });
    applied_.insert(applied_.end(), lines.begin(), lines.end());
    return write_lines_to(kAppliedSettingsFile, applied_, 0600);
  }

  const config::BoardSettings& board_;
  Lines applied_;
};

Status apply_changes(const config::Settings& settings,
                     const std::vector<config::ConfigError>& errors) {
  // A file with nothing about the board may be what a power cut has left, so it revokes no key.
  if (settings.hostname.empty() && settings.board.ssh_keys.empty() &&
      settings.board.wifi_ssid.empty())
    return {};
  const bool keeps_wifi = std::ranges::any_of(errors, &config::ConfigError::concerns_wifi);
  const bool keeps_keys = std::ranges::any_of(errors, &config::ConfigError::concerns_ssh_keys);
  ES_TRY(Lines applied, read_lines_of(kAppliedSettingsFile));
  CardChanges changes(settings.board, std::move(applied));
  for (const Status& done :
       {changes.apply_ssh_keys(!keeps_keys), keeps_wifi ? Status() : changes.apply_wifi(),
        changes.apply_wifi_country(), add_disk_mounts(settings.board.disk_labels)})
    ES_CHECK(done);
  return {};
}

// The settings are a link to the card, which is all that the owner of an unreachable board can read.
// The card is written only if the text has changed.
Status report_on_card(const std::string& settings_path,
                      const std::vector<config::ConfigError>& errors) {
  const std::string target = os::link_target(AT_FDCWD, settings_path);
  if (!target.starts_with('/')) return {};
  const std::string path = target.substr(0, target.rfind('/')) + "/edgeswarm-error.txt";
  std::string text;
  for (const config::ConfigError& error : errors) text += "edgeswarm.conf: " + error.message + "\n";
  if (text == os::read_small_file(path, kMaxEditedFileBytes).value_or("")) return {};
  return text.empty() ? os::remove_file(path) : os::write_file_atomically(path, text, 0600);
}

}  // namespace

Status provision_changes(const std::string& settings_path) {
  config::Settings settings;
  ES_TRY(auto errors, config::apply_config_file(settings_path, settings));
  if (const auto copy = config::find_misnamed_copy(settings_path)) errors.push_back(*copy);
  Status reported = report_on_card(settings_path, errors);
  ES_CHECK(apply_changes(settings, errors));
  if (errors.empty()) return reported;
  return invalid(settings_path + ": " + errors.front().summary +
                 "; the other lines count, and a wrong one replaces no Wi-Fi and no ssh key");
}

}  // namespace es::client::cli::site
