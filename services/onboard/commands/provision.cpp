#include "services/onboard/commands/provision.h"

#include <unistd.h>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "platform/linux/board/board.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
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

}  // namespace

// Continues after each error, so that an operator can still log in and correct it.
Result<int> provision_board(const Console& console, const std::string& path,
                            const std::string& directory) {
  config::Settings settings;
  std::vector<Error> errors;
  auto problems = config::apply_config_file(path, settings);
  if (!problems.ok()) errors.push_back(problems.error());
  for (const config::ConfigError& problem : std::move(problems).value_or({}))
    errors.push_back(invalid(path + ": " + problem.message));
  const std::string name = settings.hostname.empty() ? default_hostname() : settings.hostname;
  if (sethostname(name.data(), name.size()) != 0)
    errors.push_back(os::os_error("cannot set the host name"));
  for (const config::BoardFile& file : config::board_files(settings.board)) {
    if (const Status put = put_board_file(directory, file); !put.ok())
      errors.push_back(put.error());
  }
  if (const Status added = add_disk_mounts(settings.board.disk_labels); !added.ok())
    errors.push_back(added.error());
  for (const Error& error : errors) console.error("edgeswarm: " + one_line(error.message) + "\n");
  return errors.empty() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::cli
