#pragma once
// ExecProcess: a command that a client runs in a container. A shim is its parent, and ends with its
// exit code.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "platform/linux/os/file_handle.h"

namespace es::runtime {

struct ExecPlan {
  std::string directory;  // does not exist yet
  os::FileHandle shim;    // the program
  std::vector<std::string> command;
};

class ExecProcess {
 public:
  ExecProcess() = default;
  ExecProcess(const ExecProcess&) = delete;
  ExecProcess& operator=(const ExecProcess&) = delete;
  ~ExecProcess();  // leaves the command running

  enum class Streams { kNone, kPipes, kTerminal };  // kNone: /dev/null

  // `process`: the member with this name of an OCI configuration. Errors: kIo.
  Status start(const ExecPlan& plan, const std::string& process, Streams streams);
  // Receives the terminal, and sets `input` and `output` to it. Call it each time `console` is
  // readable, until that is empty.
  void receive_terminal();
  // Reaps the shim, and returns the command's exit code; 137 if the shim was killed. Pre: the shim has
  // ended.
  int exit_code() const;

  // All are non-blocking. The caller may close the first three, and take the last.
  os::FileHandle input;
  os::FileHandle output;
  os::FileHandle errors;
  os::FileHandle console;  // until the terminal has arrived
  os::FileHandle end;      // the shim's pidfd

 private:
  std::string path_;
  os::FileHandle directory_;
  bool is_connected_ = false;  // `console`
  int shim_pid_ = 0;
};

}  // namespace es::runtime
