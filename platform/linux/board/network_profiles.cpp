#include "platform/linux/board/network_profiles.h"

#include <sys/stat.h>

#include <algorithm>

#include "core/base/text.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"

namespace es::board {

namespace {

constexpr std::string_view kNetplanDirectory = "/etc/netplan/";
constexpr std::string_view kGeneratedPrefix = "/etc/netplan/90-NM-";
constexpr std::string_view kLastingProfiles = "/etc/NetworkManager/system-connections/";
constexpr std::string_view kVolatileProfiles = "/run/NetworkManager/system-connections/";
constexpr std::string_view kYamlSuffix = ".yaml";
// NetworkManager makes a profile from its file within this time after it has written that.
constexpr int64_t kGenerationTimeoutS = 60;

// `directory` ends with a slash.
std::vector<std::string> paths_in(std::string_view directory, std::string_view suffix) {
  std::vector<std::string> paths;
  os::DirectoryReader reader{std::string(directory)};
  while (const dirent* const entry = reader ? reader.next() : nullptr) {
    const std::string_view name = entry->d_name;
    if (!name.starts_with('.') && name.ends_with(suffix))
      paths.push_back(std::string(directory).append(name));
  }
  std::ranges::sort(paths);
  return paths;
}

std::string text_of_file(const std::string& path) {
  return os::read_small_file(path, 64 << 10).value_or("");
}

bool has_line(std::string_view text, std::string_view line) {
  return std::ranges::contains(split_nonempty(text, '\n'), line);
}

int64_t modified_s(const std::string& path) {
  struct stat info{};
  return stat(path.c_str(), &info) == 0 ? info.st_mtime : 0;
}

// Returns "wlan0:" for the definition of wlan0. NetworkManager indents by two blanks.
std::string definition_in(std::string_view yaml) {
  for (const std::string_view line : split_nonempty(yaml, '\n')) {
    if (line.find_first_not_of(' ') == 4 && line.ends_with(':')) return std::string(line.substr(4));
  }
  return {};
}

// Returns the profile that netplan has made of the file, if that has all that the file says.
Result<std::string> generated_profile(const std::string& path, const std::string& uuid) {
  const std::string yaml = text_of_file(path);
  const std::string definition = definition_in(yaml);
  for (const std::string& other : paths_in(kNetplanDirectory, kYamlSuffix)) {
    if (!other.starts_with(kGeneratedPrefix) && text_of_file(other).contains(definition))
      return precondition(other + " adds to it");
  }
  for (const std::string& candidate : paths_in(kVolatileProfiles, ".nmconnection")) {
    std::string profile = text_of_file(candidate);
    if (!has_line(profile, "uuid=" + uuid)) continue;
    const bool has_secret = profile.contains("\npsk=") || profile.contains("\npassword=");
    if (yaml.contains("regulatory-domain:") || (yaml.contains("password:") && !has_secret))
      return precondition("it has more than NetworkManager's profile");
    if (modified_s(path) > modified_s(candidate) + kGenerationTimeoutS)
      return precondition("it was edited after the boot");
    return profile;
  }
  return precondition("NetworkManager has not loaded it");
}

// Returns the profile as NetworkManager's own library reads it. That needs no daemon, and so touches no link.
Result<std::string> loaded_form(const std::string& profile, const std::string& uuid) {
  const auto answer = os::ask_program({"nmcli", "--offline", "connection", "modify"},
                                      {.input = profile, .timeout = seconds(30)});
  if (answer.ok() && answer->exit_code == 0 && has_line(answer->output, "uuid=" + uuid))
    return answer->output;
  return precondition("nmcli cannot load a copy of it");
}

}  // namespace

bool has_unconnected_wifi() {
  const auto is_unconnected_radio = [](const std::string& device) {
    return os::exists(device + "/phy80211") &&
           !text_of_file(device + "/operstate").starts_with("up");
  };
  const auto has_wifi_profile = [](std::string_view directory) {
    return std::ranges::any_of(paths_in(directory, ""), [](const std::string& path) {
      const std::string profile = text_of_file(path);
      return has_line(profile, "type=wifi") || has_line(profile, "type=802-11-wireless");
    });
  };
  return os::exists("/run/NetworkManager") &&
         std::ranges::any_of(paths_in("/sys/class/net/", ""), is_unconnected_radio) &&
         (has_wifi_profile(kLastingProfiles) || has_wifi_profile(kVolatileProfiles));
}

// Whenever a secret agent registers, NetworkManager lifts that one block, and applies all its other rules. So a
// profile stays down if a person has taken it down. The agent never ends by itself.
Status retry_failed_handshakes(const os::Cancellation& cancellation) {
  const auto answer = os::ask_program({"nmcli", "agent", "secret"},
                                      {.timeout = seconds(4), .cancellation = &cancellation});
  return answer.ok() || answer.error().code == Errc::kTimeout ? Status() : answer.error();
}

std::vector<std::string> fragile_netplan_files() {
  if (!os::exists("/etc/rpi-issue") || !os::exists("/etc/NetworkManager")) return {};
  std::vector<std::string> paths = paths_in(kNetplanDirectory, kYamlSuffix);
  std::erase_if(paths, [](const std::string& path) {
    return definition_in(text_of_file(path)).empty() && path.starts_with(kGeneratedPrefix);
  });
  return paths;
}

// The generated profile hides the copy until the next boot, so NetworkManager sees no change.
Status make_profile_durable(const std::string& netplan_file) {
  if (!netplan_file.starts_with(kGeneratedPrefix))
    return precondition("NetworkManager has not written it");
  const std::string uuid = netplan_file.substr(
      kGeneratedPrefix.size(), netplan_file.size() - kGeneratedPrefix.size() - kYamlSuffix.size());
  ES_TRY(const std::string profile, generated_profile(netplan_file, uuid));
  ES_TRY(const std::string expected, loaded_form(profile, uuid));
  const std::string path = std::string(kLastingProfiles) + uuid + ".nmconnection";
  ES_CHECK(os::make_directories(std::string(kLastingProfiles), 0700));
  ES_CHECK(os::write_file_atomically(path, profile, 0600));
  if (loaded_form(text_of_file(path), uuid).value_or("") == expected)
    return os::remove_file(netplan_file);
  ES_CHECK(os::remove_file(path));
  return precondition("its copy has loaded differently");
}

}  // namespace es::board
