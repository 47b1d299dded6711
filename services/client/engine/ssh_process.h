#pragma once
// SshProcess: the system's ssh, running one command on a board. All commands for a board share one
// login, which stays open for a minute after the last one
// (docs/internals/design/operation.md#laptops). Any thread can start one.

#include <string>
#include <utility>

#include "platform/linux/os/file_handle.h"
#include "services/client/engine/ssh_url.h"

namespace es::client {

constexpr int kExitSshFailed = 255;       // ssh(1)
constexpr int kExitCommandMissing = 127;  // sh(1)

struct SshOptions {
  // Descriptors for the command's standard input and output; -1: /dev/null.
  int input = -1;
  int output = -1;
  bool shows_errors = false;  // passes standard error on, instead of keeping it for failure()
  bool has_terminal = false;  // the command gets a pseudo-terminal
  bool may_prompt = true;     // ssh may ask at the terminal for a password, or about a host key
  bool accepts_new_host =
      false;  // ssh stores the key of an unknown host; a changed one still fails
  // ssh logs in anew, not through the shared login, and may ask only about the key of a new host.
  bool tests_login = false;
};

class SshProcess {
 public:
  // `command` is a line for the login shell. Errors: kUnavailable (ssh is not installed), kIo.
  static Result<SshProcess> start(const SshUrl& url, const std::string& command,
                                  const SshOptions& options);
  SshProcess(SshProcess&& other) noexcept
      : url_(std::move(other.url_)),
        needs_key_(other.needs_key_),
        pid_(std::exchange(other.pid_, 0)),
        errors_(std::move(other.errors_)) {}
  // Does not end the process. It ends with its command, which ends with its input.
  ~SshProcess();

  // Blocks until ssh has ended, and returns the command's exit code, or kExitSshFailed. Call it
  // only once.
  int wait();
  // Explains a result of wait() other than 0, with the remedy. Always kUnavailable.
  Error failure(int exit_code) const;

 private:
  explicit SshProcess(SshUrl url) : url_(std::move(url)) {}

  SshUrl url_;
  bool needs_key_ = false;  // ssh could not ask for a password
  int pid_ = 0;             // 0: it has ended
  os::FileHandle errors_;
};

// Succeeds if later commands can log in without a question. Makes only one attempt, because sshd
// refuses a client after a few failed ones. Errors: those of SshProcess.
Status check_login(const SshUrl& url);

// Makes the next command log in again, as it must after a change of the user's groups. Commands
// that run are not affected.
void end_shared_login(const SshUrl& url);

}  // namespace es::client
