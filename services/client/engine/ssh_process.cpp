#include "services/client/engine/ssh_process.h"

#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <mutex>
#include <vector>

#include "core/base/ascii.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/local_program.h"

namespace es::client {

namespace {

// A socket's path has at most 107 bytes. ssh adds "/", 40 for %C, and 17 for a temporary name.
constexpr size_t kMaxControlDirectoryBytes = 49;

// Whoever can reach a control socket is logged in, and whoever can replace it sees all requests.
// Returns "none" if there is no directory that only this user can enter.
std::string ssh_control_path() {
  const char* const runtime_directory = std::getenv("XDG_RUNTIME_DIR");
  for (const char* parent : {runtime_directory, "/tmp"}) {
    if (parent == nullptr || parent[0] != '/') continue;
    const std::string path = parent + ("/edgeswarm-ssh-" + std::to_string(geteuid()));
    // ssh would expand these characters.
    if (path.size() > kMaxControlDirectoryBytes || path.find_first_of("%$") != path.npos) continue;
    mkdir(path.c_str(), 0700);
    struct stat found{};
    if (lstat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode) && found.st_uid == geteuid() &&
        (found.st_mode & 0077) == 0)
      return path + "/%C";
  }
  return "none";
}

// `words` are options. Everything after "--" is the host and the command.
std::vector<std::string> ssh_arguments(const SshUrl& url, std::vector<std::string> words) {
  words.insert(words.begin(), {"ssh", "-S", ssh_control_path()});
  if (!url.user.empty()) words.insert(words.end(), {"-l", url.user});
  if (!url.port.empty()) words.insert(words.end(), {"-p", url.port});
  words.insert(words.end(), {"--", url.host});
  return words;
}

Result<int> spawn_ssh(const std::vector<std::string>& arguments, int input, int output,
                      int errors) {
  Result<int> pid = os::spawn_program(arguments, input, output, errors);
  if (pid.ok() || pid.error().code != Errc::kNotFound) return pid;
  return unavailable("cannot find ssh in $PATH; install the package openssh-client");
}

// A connection is only a socket, so nothing owns its process. Each call collects the processes of
// earlier calls that have ended, so that a command that runs for days does not gather zombies.
void reap_ssh_later(int pid) {
  static std::mutex mutex;
  static std::vector<int> running;
  const std::lock_guard lock(mutex);
  running.push_back(pid);
  std::erase_if(running, [](int one) { return waitpid(one, nullptr, WNOHANG) != 0; });
}

// Returns the rest of the first line of `text` that begins with `prefix`; empty if there is none.
std::string_view ssh_line_after(std::string_view text, std::string_view prefix) {
  for (const std::string_view line : split_nonempty(text, '\n')) {
    if (line.starts_with(prefix)) return trimmed(line.substr(prefix.size()));
  }
  return {};
}

// Returns the command that forgets a changed host key; empty if `errors` reports none. Only ssh knows
// the name and the file, which depend on the user's configuration.
std::string host_key_removal(std::string_view errors) {
  const auto [host, rest] = cut_at(ssh_line_after(errors, "Host key for "), ' ');
  if (!rest.starts_with("has changed")) return {};
  const bool is_plain =
      std::ranges::all_of(host, [](char c) { return is_alphanumeric(c) || c == '.' || c == '-'; });
  const std::string command =
      "ssh-keygen -R " + (is_plain ? std::string(host) : shell_quoted(host));
  std::string_view file = ssh_line_after(errors, "Offending ");  // "ED25519 key in FILE:LINE"
  file = file.substr(0, file.rfind(':'));
  if (file.find('/') == file.npos || file.ends_with("/.ssh/known_hosts")) return command;
  return command + " -f " + shell_quoted(file.substr(file.find('/')));
}

// ssh ends with the same status for each cause, so only its words tell them apart. `line` is the
// last one of `errors`.
std::string explain_failed_login(const SshUrl& url, std::string_view errors,
                                 const std::string& line, bool needs_key) {
  if (const std::string removal = host_key_removal(errors); !removal.empty())
    return "its host key has changed; if you have written its card anew, run `" + removal +
           "`; otherwise, another machine answers at its address";
  if (needs_key && line.find("Permission denied") != line.npos)
    return line + "; with several boards, ssh cannot ask for a password: run `ssh-copy-id " +
           (url.port.empty() ? "" : "-p " + url.port + " ") +
           (url.user.empty() ? "" : url.user + "@") + url.host +
           "`, and `ssh-add` if your key has a passphrase";
  // See PerSourcePenalties in sshd_config(5).
  if (line.starts_with("Connection closed by") || line.starts_with("Connection reset by"))
    return line + "; after failed logins, sshd may refuse all for a while: try again in a minute";
  return line;
}

}  // namespace

Result<SshProcess> SshProcess::start(const SshUrl& url, const std::string& command,
                                     const SshOptions& options) {
  std::vector<std::string> words{
      options.has_terminal ? "-qt" : "-T", "-oControlMaster=auto", "-oControlPersist=60",
      // A board without power refuses nothing and closes nothing: give up after 10 s.
      "-oConnectTimeout=10", "-oServerAliveInterval=2", "-oServerAliveCountMax=4",
      // What the user has configured for interactive logins.
      "-oClearAllForwardings=yes", "-oForwardAgent=no", "-oForwardX11=no", "-oRemoteCommand=none",
      "-oPermitLocalCommand=no"};
  if (!options.may_prompt) words.emplace_back("-oBatchMode=yes");
  if (options.accepts_new_host) words.emplace_back("-oStrictHostKeyChecking=accept-new");
  // The last -S counts. The number also limits the questions for the passphrase of a key.
  if (options.tests_login) words.insert(words.end(), {"-S", "none", "-oNumberOfPasswordPrompts=0"});
  words = ssh_arguments(url, std::move(words));
  words.push_back(command);

  SshProcess process(url);
  process.needs_key_ = !options.may_prompt || options.tests_login;
  // Not a pipe: nobody reads it while the command runs.
  if (!options.shows_errors) process.errors_ = os::open_memory_file();
  ES_TRY(process.pid_, spawn_ssh(words, options.input, options.output,
                                 options.shows_errors ? STDERR_FILENO : process.errors_.get()));
  return process;
}

SshProcess::~SshProcess() {
  if (pid_ != 0) reap_ssh_later(pid_);
}

int SshProcess::wait() {
  ES_ASSERT(pid_ != 0);
  return os::wait_for_program(std::exchange(pid_, 0));
}

Error SshProcess::failure(int exit_code) const {
  lseek(errors_.get(), 0, SEEK_SET);
  const std::string errors = os::read_rest(errors_.get(), "", os::kSmallFileBytes).value_or("");
  // A banner or a warning may come first.
  std::string_view line = trimmed(errors);
  line.remove_prefix(line.rfind('\n') + 1);
  for (const std::string_view program : {"ssh: ", "edgeswarm: "}) {
    if (line.starts_with(program)) line.remove_prefix(program.size());
  }
  if (line.ends_with('.')) line.remove_suffix(1);

  const std::string url = url_.to_string();
  if (exit_code == kExitSshFailed && line.empty())
    return unavailable("lost the connection to " + url);
  if (exit_code == kExitSshFailed)
    return unavailable("cannot log in to " + url + ": " +
                       explain_failed_login(url_, errors, std::string(line), needs_key_));
  if (exit_code == kExitCommandMissing)
    return unavailable("edgeswarm is not installed at " + url + "; `edgeswarm node add` does that");
  if (errors.find("unknown command \"system dial-stdio\"") != errors.npos)
    return unavailable("edgeswarm at " + url + " is too old to be used over ssh; upgrade it");
  if (line.starts_with("permission denied for unix://")) {
    end_shared_login(url_);
    return unavailable("permission denied for the daemon's socket at " + url +
                       "; on that board, run `sudo usermod -aG edgeswarm " +
                       (url_.user.empty() ? "$USER" : url_.user) + "`");
  }
  return unavailable(url + ": " +
                     (line.empty() ? "the command ended with status " + std::to_string(exit_code)
                                   : std::string(line)));
}

Status check_login(const SshUrl& url) {
  ES_TRY(SshProcess ssh, SshProcess::start(url, "true", {.tests_login = true}));
  const int exit_code = ssh.wait();
  return exit_code == 0 ? Status() : ssh.failure(exit_code);
}

void end_shared_login(const SshUrl& url) {
  const auto pid = spawn_ssh(ssh_arguments(url, {"-O", "stop"}), -1, -1, -1);
  if (pid.ok()) os::wait_for_program(*pid);
}

}  // namespace es::client
