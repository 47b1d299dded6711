#pragma once
// Runs the programs of this machine that the command line relies on, such as ssh and docker.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/base/time.h"

namespace es::client {

constexpr int kExitBySignal = 255;

// Searches $PATH for the first of `arguments`, and returns the process ID. A descriptor of -1 is
// /dev/null. The child stays in this process group, so that it can ask at the terminal, and gets
// Ctrl-C. Errors: kNotFound if there is no such program; kIo.
Result<int> spawn_program(const std::vector<std::string>& arguments, int input, int output,
                          int errors);

// Blocks until the process has ended, and returns its exit code, or kExitBySignal.
int wait_for_program(int pid);

// Runs a program, and returns its standard output, up to 4 MiB; nothing if it fails.
std::optional<std::string> output_of_program(const std::vector<std::string>& arguments);

struct ProgramAnswer {
  int exit_code = 0;
  std::string output;
  std::string errors;
};

// Runs a program with `input` as its standard input. All bytes pass through pipes and touch no
// disk, so they may be secret. Errors: those of spawn_program(); kLimit if `input` does not fit into
// a pipe, or an output exceeds 1 MiB; kTimeout. After an error, the program has been killed.
Result<ProgramAnswer> ask_program(const std::vector<std::string>& arguments, std::string_view input,
                                  Duration timeout);

}  // namespace es::client
