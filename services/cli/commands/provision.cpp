#include <unistd.h>

#include "core/base/ascii.h"
#include "platform/linux/board/board.h"
#include "platform/linux/board/machine.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/os_error.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/settings/board_files.h"
#include "services/cli/settings/config_file.h"
#include "services/cli/args/syntax.h"

namespace es::cli {

namespace {

// Boards that were flashed with the same card image need different names.
std::string default_hostname() {
  constexpr size_t kDigits = 6;
  const board::Machine machine = board::Machine::here();
  for (std::string mark :
       {board::make_board()->description().serial, machine.text("/sys/class/net/eth0/address"),
        machine.text("/sys/class/net/wlan0/address"), machine.text("/etc/machine-id")}) {
    std::erase_if(mark, [](char c) { return !is_alphanumeric(c); });
    if (mark.size() >= kDigits && mark.find_first_not_of('0') != mark.npos)
      return "edgeswarm-" + mark.substr(mark.size() - kDigits);
  }
  return "edgeswarm";
}

Status put_board_file(const std::string& directory, const BoardFile& file) {
  const std::string path = directory + "/" + file.path;
  if (file.text.empty()) return os::remove_file(path);
  ES_CHECK(os::make_directories(path.substr(0, path.rfind('/')), 0755));
  return os::write_file_atomically(path, file.text, file.mode);
}

}  // namespace

// Goes on after each error, so that somebody can still log in and correct it.
Result<int> provision(Call& call) {
  std::string path;
  std::string directory = "/run";
  Syntax syntax(call, {"provision --config /boot/firmware/edgeswarm.conf"});
  declare_config(syntax, path);
  syntax.text(directory, "output", "DIR", "Write the files below DIR (default /run)");
  if (const auto code = syntax.parse()) return *code;

  if (path.empty()) path = kDefaultConfigFile;
  Settings settings;
  std::vector<Error> errors;
  auto faults = take_config_file(path, settings);
  if (!faults.ok()) errors.push_back(faults.error());
  for (const ConfigFault& fault : std::move(faults).value_or({}))
    errors.push_back(invalid(path + ": " + fault.sentence));
  const std::string name = settings.hostname.empty() ? default_hostname() : settings.hostname;
  if (sethostname(name.data(), name.size()) != 0)
    errors.push_back(os::os_error("cannot set the host name"));
  for (const BoardFile& file : board_files(settings.board)) {
    if (const Status put = put_board_file(directory, file); !put.ok()) errors.push_back(put.error());
  }
  for (const Error& error : errors)
    call.console.err("edgeswarm: " + one_line(error.message) + "\n");
  return errors.empty() ? kDone : kFailed;
}

}  // namespace es::cli
