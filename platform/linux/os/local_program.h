#pragma once
// Runs the programs of this machine that edgeswarm relies on, such as ssh, docker and sh. Containers have
// platform/linux/runtime/child_process.h.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"
#include "platform/linux/os/cancellation.h"

namespace es::os {

constexpr int kExitBySignal = 255;

// Searches $PATH for the first of `arguments`, and returns the process ID. A descriptor of -1 is
// /dev/null. The child stays in this process group, so that it can ask at the terminal, and gets
// Ctrl-C. Errors: kNotFound if there is no such program; kIo.
Result<int> spawn_program(const std::vector<std::string>& arguments, int input, int output,
                          int errors);

// Blocks until the process has ended, and returns its exit code, or kExitBySignal.
int wait_for_program(int pid);

struct ProgramAnswer {
  int exit_code = 0;
  std::string output;
  std::string errors;
};

struct ProgramRequest {
  std::string_view input = {};
  std::optional<Duration> timeout = {};
  const Cancellation* cancellation = nullptr;
};

// Runs a program, and waits for it. All bytes pass through pipes and touch no disk, so they may be
// secret. Errors: those of spawn_program() and of the cancellation; kLimit if the input does not fit into
// a pipe, or an output exceeds 4 MiB; kTimeout. After an error, the program has been killed.
Result<ProgramAnswer> ask_program(const std::vector<std::string>& arguments,
                                  const ProgramRequest& request = {});

// Returns the standard output of ask_program(); nothing if the program fails.
std::optional<std::string> output_of_program(const std::vector<std::string>& arguments);

// Runs commands of sh, with the directories of root in $PATH, and stops at the first that fails. Returns what
// they print. Errors: those of ask_program(); kInvalid with the last line that they have printed.
Result<std::string> run_commands(const std::vector<std::string>& commands);

}  // namespace es::os
