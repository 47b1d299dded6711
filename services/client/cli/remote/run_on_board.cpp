#include "services/client/cli/remote/run_on_board.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"
#include "services/client/engine/endpoint.h"
#include "services/shared/config/config_file.h"

namespace es::client::cli {

namespace {

// Arguments: name, size. Prints the path. Prefers the home directory, because /tmp and, with the
// card image, /var are in memory. A lost connection looks like the end of the input.
constexpr const char* kReceiveFileScript = R"sh(
directory=$(mktemp -d "$HOME/.edgeswarm.XXXXXX" 2>/dev/null || mktemp -d -p /var/tmp) || exit 1
cat >"$directory/$1" && [ "$(wc -c <"$directory/$1")" = "$2" ] && echo "$directory/$1" && exit
rm -rf "$directory"; exit 1)sh";

// sudo needs a terminal for its password, which would mix the prompt into the output. In that case,
// this prints a file for the output.
constexpr const char* kOutputFileScript =
    R"sh(if [ "$(id -u)" = 0 ] || sudo -n true 2>/dev/null; then echo none; else mktemp; fi)sh";

constexpr int kExitNoRoot = 77;  // EX_NOPERM of sysexits.h

// Arguments: script, path from kReceiveFileScript or "".
constexpr const char* kAsRootScript = R"sh(
trap '[ -z "$2" ] || rm -rf "${2%/*}"' EXIT; trap 'exit 130' HUP INT PIPE TERM
sudo=; [ "$(id -u)" = 0 ] || sudo=sudo
[ -z "$sudo" ] || sudo -n true 2>/dev/null || { [ -t 0 ] && sudo -v; } || exit 77
$sudo sh -c "$1" sh "$2")sh";

// The login shell may have another syntax, so it only starts sh.
std::string sh_command(const std::string& script) {
  return "sh -c " + shell_quoted(script) + " sh";
}

// Returns the path of the copy.
Result<std::string> copy_to_board(const SshUrl& url, const std::string& path) {
  ES_TRY(const os::FileHandle file, os::open_file(path, O_RDONLY));
  struct stat found{};
  if (fstat(file.get(), &found) != 0 || !S_ISREG(found.st_mode))
    return invalid(path + " must be a regular file");
  return query_board(url,
                     "set -- " + shell_quoted(path.substr(path.rfind('/') + 1)) + " " +
                         std::to_string(found.st_size) + kReceiveFileScript,
                     file.get());
}

}  // namespace

Result<std::string> query_board(const SshUrl& url, const std::string& script, int input) {
  int ends[2];
  if (pipe(ends) != 0) return os::os_error("cannot create a pipe");
  os::FileHandle reader = os::adopt(ends[0], os::Blocking::kYes);
  os::FileHandle writer = os::adopt(ends[1], os::Blocking::kYes);
  ES_TRY(SshProcess ssh,
         SshProcess::start(url, sh_command(script), {.input = input, .output = writer.get()}));
  writer = {};
  ES_TRY(const std::string output, os::read_rest(reader.get(), "ssh", os::kSmallFileBytes));
  reader = {};
  if (const int exit_code = ssh.wait(); exit_code != 0) return ssh.failure(exit_code);
  // The start-up files of the login shell may print something first.
  const std::string_view lines = trimmed(output);
  return std::string(lines.substr(lines.rfind('\n') + 1));
}

Result<int> run_as_root(const Console& console, const SshUrl& url, const std::string& script,
                        const std::string& file) {
  // Below, the messages of ssh would be mixed with those of the script.
  const bool is_redirected =
      !console.is_terminal && isatty(STDIN_FILENO) == 1 && isatty(STDERR_FILENO) == 1;
  ES_TRY(const std::string found,
         query_board(url, is_redirected ? kOutputFileScript : "echo none"));
  const std::string output = found.starts_with('/') ? shell_quoted(found) : "";
  ES_TRY(const std::string copy, file.empty() ? std::string() : copy_to_board(url, file));
  const bool has_terminal = !output.empty() || (console.is_terminal && isatty(STDIN_FILENO) == 1);
  const std::string command = sh_command(kAsRootScript + (output.empty() ? "" : " >" + output)) +
                              " " + shell_quoted(script) + " " + shell_quoted(copy);
  ES_TRY(SshProcess ssh,
         SshProcess::start(url, command,
                           {.input = has_terminal ? STDIN_FILENO : -1,
                            .output = output.empty() ? STDOUT_FILENO : STDERR_FILENO,
                            .shows_errors = true,
                            .has_terminal = has_terminal}));
  const int exit_code = ssh.wait();
  if (!output.empty()) {
    ES_TRY(SshProcess cat, SshProcess::start(url, sh_command("cat " + output + " && rm " + output),
                                             {.output = STDOUT_FILENO}));
    if (const int code = cat.wait(); code != 0) return cat.failure(code);
  }
  if (exit_code == kExitSshFailed || exit_code == kExitCommandMissing)
    return ssh.failure(exit_code);
  if (exit_code != kExitNoRoot) return exit_code;
  return Error{Errc::kUnauthorized,
               "this command needs root at " + url.to_string() +
                   "; log in as root or as a user who may use sudo" +
                   (has_terminal ? "" : ", and use a terminal if sudo needs a password")};
}

std::string edgeswarm_on_board(const SshUrl& url) {
  return "edgeswarm -H " +
         endpoint_url(url.socket.empty() ? std::string(kDefaultSocket) : url.socket);
}

Result<int> run_on_board(const Call& call, const std::string& flags, const std::string& config,
                         const std::string& file) {
  ES_TRY(const SshUrl url, SshUrl::parse(call.endpoint));
  std::string script = "command -v edgeswarm >/dev/null || exit 127; exec " +
                       edgeswarm_on_board(url) + " " + std::string(call.command.name) + " " + flags;
  if (!config.empty() && config != config::kDefaultConfigFile)
    script += " --config " + shell_quoted(config);
  return run_as_root(call.console, url, script + (file.empty() ? "" : " \"$1\""), file);
}

}  // namespace es::client::cli
