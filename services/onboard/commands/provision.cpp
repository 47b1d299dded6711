#include "services/onboard/commands/provision.h"

#include <unistd.h>

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/board/board.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/onboard/commands/disk_mounts.h"
#include "services/shared/config/board_files.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

namespace {

// Boards that were flashed with the same card image need different names.
std::string default_hostname() {
  constexpr size_t kDigits = 6;
  const board::Machine machine = board::Machine::here();
  for (std::string unique_id :
       {board::make_board()->description().serial, machine.text("/sys/class/net/eth0/address"),
        machine.text("/sys/class/net/wlan0/address"), machine.text("/etc/machine-id")}) {
    std::erase_if(unique_id, [](char c) { return !is_alphanumeric(c); });
    if (unique_id.size() >= kDigits && unique_id.find_first_not_of('0') != unique_id.npos)
      return "edgeswarm-" + unique_id.substr(unique_id.size() - kDigits);
  }
  return "edgeswarm";
}

Status put_board_file(const std::string& directory, const config::BoardFile& file) {
  const std::string path = directory + "/" + file.path;
  if (file.text.empty()) return os::remove_file(path);
  ES_CHECK(os::make_directories(path.substr(0, path.rfind('/')), 0755));
  return os::write_file_atomically(path, file.text, file.mode);
}

// A wrong line never takes away the Wi-Fi or a key that `directory` has, because they may be the only
// way to the board.
void keep_access(const std::vector<config::ConfigError>& problems, const std::string& directory,
                 std::vector<config::BoardFile>& files) {
  const bool keeps_wifi = std::ranges::any_of(problems, &config::ConfigError::concerns_wifi) &&
                          os::exists(directory + "/edgeswarm-board/wpa_supplicant.conf");
  const bool keeps_keys = std::ranges::any_of(problems, &config::ConfigError::concerns_ssh_keys);
  for (config::BoardFile& file : files) {
    const std::string path = directory + "/" + file.path;
    const std::string before = os::read_small_file(path, 1 << 20).value_or("");
    if (keeps_wifi && (path.ends_with("/wpa_supplicant.conf") || path.ends_with("static.network")))
      file.text = before;
    if (!keeps_keys || !path.ends_with("/authorized_keys")) continue;
    for (const std::string_view key : split_nonempty(before, '\n')) {
      const std::string line = std::string(key) + "\n";
      if (file.text.find(line) == line.npos) file.text += line;
    }
  }
}

}  // namespace

// Continues after each error, so that an operator can still log in and correct it.
Result<int> provision_board(const Console& console, const std::string& path,
                            const std::string& directory) {
  config::Settings settings;
  std::vector<Error> errors;
  auto read = config::apply_config_file(path, settings);
  if (!read.ok()) errors.push_back(read.error());
  const std::vector<config::ConfigError> problems = std::move(read).value_or({});
  for (const config::ConfigError& problem : problems)
    errors.push_back(invalid(path + ": " + problem.message));
  if (const auto copy = config::find_misnamed_copy(path)) errors.push_back(invalid(copy->message));
  const std::string name = settings.hostname.empty() ? default_hostname() : settings.hostname;
  if (sethostname(name.data(), name.size()) != 0)
    errors.push_back(os::os_error("cannot set the host name"));
  std::vector<config::BoardFile> files = config::board_files(settings.board);
  keep_access(problems, directory, files);
  for (const config::BoardFile& file : files) {
    if (const Status put = put_board_file(directory, file); !put.ok())
      errors.push_back(put.error());
  }
  if (const Status added = add_disk_mounts(settings.board.disk_labels); !added.ok())
    errors.push_back(added.error());
  for (const Error& error : errors) console.error("edgeswarm: " + one_line(error.message) + "\n");
  return errors.empty() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::cli
