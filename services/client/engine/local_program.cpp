#include "services/client/engine/local_program.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"
#include "services/client/engine/archive_upload.h"

#ifdef __APPLE__
extern char** environ;
#endif

namespace es::client {

namespace {

constexpr size_t kMaxProgramAnswerBytes = 1 << 20;
constexpr unsigned kProgramPollIntervalUs = 5'000;

struct ProgramPipe {
  os::FileHandle reader;
  os::FileHandle writer;
};

Result<ProgramPipe> open_program_pipe(os::Blocking reader, os::Blocking writer) {
  int ends[2];
  if (pipe(ends) != 0) return os::os_error("cannot create a pipe");
  return ProgramPipe{os::adopt(ends[0], reader), os::adopt(ends[1], writer)};
}

// Appends what the pipe holds now. Returns false if `text` has become too long.
bool drain_pipe(const ProgramPipe& from, std::string& text) {
  char buffer[4096];
  while (text.size() <= kMaxProgramAnswerBytes) {
    const ssize_t size = read(from.reader.get(), buffer, sizeof buffer);
    if (size <= 0) return true;
    text.append(buffer, static_cast<size_t>(size));
  }
  return false;
}

}  // namespace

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

// The end of the process counts, and not that of its output: an agent that it has started may keep
// the pipes open.
Result<ProgramAnswer> ask_program(const std::vector<std::string>& arguments, std::string_view input,
                                  Duration timeout) {
  ES_TRY(ProgramPipe in, open_program_pipe(os::Blocking::kYes, os::Blocking::kNo));
  ES_TRY(const ProgramPipe out, open_program_pipe(os::Blocking::kNo, os::Blocking::kYes));
  ES_TRY(const ProgramPipe errors, open_program_pipe(os::Blocking::kNo, os::Blocking::kYes));
  if (write(in.writer.get(), input.data(), input.size()) != static_cast<ssize_t>(input.size()))
    return over_limit("the input for " + arguments[0] + " is too long");
  in.writer = os::FileHandle();
  ES_TRY(const int pid,
         spawn_program(arguments, in.reader.get(), out.writer.get(), errors.writer.get()));

  ProgramAnswer answer;
  bool has_ended = false;
  bool fits = true;
  int status = 0;
  const Instant deadline = os::steady_now() + timeout;
  while (!has_ended && fits && os::steady_now() < deadline) {
    usleep(kProgramPollIntervalUs);
    has_ended = waitpid(pid, &status, WNOHANG) != 0;
    fits = drain_pipe(out, answer.output) && drain_pipe(errors, answer.errors);
  }
  if (!has_ended) {
    kill(pid, SIGKILL);
    wait_for_program(pid);
  }
  if (!fits) return over_limit(arguments[0] + " has printed more than 1 MiB");
  if (!has_ended)
    return Error{Errc::kTimeout, arguments[0] + " has not answered within " +
                                     std::to_string(timeout.ms() / 1000) + "s"};
  answer.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal;
  return answer;
}

}  // namespace es::client
