#include "services/client/engine/local_program.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "services/client/engine/archive_upload.h"

#ifdef __APPLE__
extern char** environ;
#endif

namespace es::client {

Result<int> spawn_program(const std::vector<std::string>& arguments, int input, int output,
                          int errors) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  int number = 0;
  for (const int file : {input, output, errors}) {
    if (file < 0) posix_spawn_file_actions_addopen(&actions, number, "/dev/null", O_RDWR, 0);
    if (file >= 0 && file != number) posix_spawn_file_actions_adddup2(&actions, file, number);
    ++number;
  }
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  std::vector<char*> argv;
  for (const std::string& argument : arguments) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);

  pid_t pid = 0;
  const int error = posix_spawnp(&pid, argv[0], &actions, &attributes, argv.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error == ENOENT) return not_found("cannot find " + arguments[0] + " in $PATH");
  if (error != 0) return os::os_error("cannot execute " + arguments[0], error);
  return static_cast<int>(pid);
}

int wait_for_program(int pid) {
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return kExitBySignal;
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal;
}

std::optional<std::string> output_of_program(const std::vector<std::string>& arguments) {
  const Result<os::FileHandle> file = open_temporary_file();
  if (!file.ok()) return std::nullopt;
  const Result<int> pid = spawn_program(arguments, -1, file->get(), -1);
  if (!pid.ok() || wait_for_program(*pid) != 0 || lseek(file->get(), 0, SEEK_SET) != 0)
    return std::nullopt;
  return os::read_rest(file->get(), arguments[0], 4 << 20).value_or("");
}

}  // namespace es::client
