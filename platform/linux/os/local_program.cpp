#include "platform/linux/os/local_program.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/base/text.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"

#ifdef __APPLE__
extern char** environ;
#endif

namespace es::os {

namespace {

constexpr size_t kMaxProgramAnswerBytes = 4 << 20;
constexpr int kProgramPollIntervalMs = 5;

struct ProgramPipe {
  FileHandle reader;
  FileHandle writer;
};

Result<ProgramPipe> open_program_pipe(Blocking reader, Blocking writer) {
  int ends[2];
  if (pipe(ends) != 0) return os_error("cannot create a pipe");
  return ProgramPipe{adopt(ends[0], reader), adopt(ends[1], writer)};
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
  if (error != 0) return os_error("cannot execute " + arguments[0], error);
  return static_cast<int>(pid);
}

int wait_for_program(int pid) {
  int status = 0;
  while (waitpid(pid, &status, 0) < 0) {
    if (errno != EINTR) return kExitBySignal;
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal;
}

// The end of the process counts, and not that of its output: an agent that it has started may keep
// the pipes open.
Result<ProgramAnswer> ask_program(const std::vector<std::string>& arguments,
                                  const ProgramRequest& request) {
  const std::string_view input = request.input;
  ES_TRY(ProgramPipe in, open_program_pipe(Blocking::kYes, Blocking::kNo));
  ES_TRY(const ProgramPipe out, open_program_pipe(Blocking::kNo, Blocking::kYes));
  ES_TRY(const ProgramPipe errors, open_program_pipe(Blocking::kNo, Blocking::kYes));
  if (write(in.writer.get(), input.data(), input.size()) != static_cast<ssize_t>(input.size()))
    return over_limit("the input for " + arguments[0] + " is too long");
  in.writer = FileHandle();
  ES_TRY(const int pid,
         spawn_program(arguments, in.reader.get(), out.writer.get(), errors.writer.get()));

  ProgramAnswer answer;
  bool has_ended = false;
  bool fits = true;
  int status = 0;
  Status goes_on;
  const Instant deadline = request.timeout ? steady_now() + *request.timeout : kNever;
  while (!has_ended && fits && goes_on.ok() && steady_now() < deadline) {
    pollfd pipes[] = {{out.reader.get(), POLLIN, 0}, {errors.reader.get(), POLLIN, 0}};
    poll(pipes, 2, kProgramPollIntervalMs);
    if (request.cancellation != nullptr) goes_on = request.cancellation->check();
    has_ended = waitpid(pid, &status, WNOHANG) != 0;
    fits = drain_pipe(out, answer.output) && drain_pipe(errors, answer.errors);
  }
  if (!has_ended) {
    kill(pid, SIGKILL);
    wait_for_program(pid);
  }
  ES_CHECK(goes_on);
  if (!fits) return over_limit(arguments[0] + " has printed more than 4 MiB");
  if (!has_ended)
    return Error{Errc::kTimeout,
                 arguments[0] + " has not answered within " +
                     std::to_string(request.timeout.value_or(Duration()).ms() / 1000) + "s"};
  answer.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : kExitBySignal;
  return answer;
}

std::optional<std::string> output_of_program(const std::vector<std::string>& arguments) {
  Result<ProgramAnswer> answer = ask_program(arguments);
  if (!answer.ok() || answer->exit_code != 0) return std::nullopt;
  return std::move(answer->output);
}

Result<std::string> run_commands(const std::vector<std::string>& commands) {
  const std::string script =
      "set -e; exec 2>&1; export PATH=\"$PATH:/usr/sbin:/sbin\"\n" + joined_with(commands, "\n");
  ES_TRY(ProgramAnswer answer, ask_program({"/bin/sh", "-c", script}));
  if (answer.exit_code == 0) return std::move(answer.output);
  const auto lines = split_nonempty(answer.output, '\n');
  return invalid(lines.empty() ? "a command failed" : std::string(lines.back()));
}

}  // namespace es::os
