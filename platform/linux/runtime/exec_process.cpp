#include "platform/linux/runtime/exec_process.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <cstring>

#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "platform/linux/os/remove_tree.h"
#include "platform/linux/runtime/child_process.h"
#include "platform/linux/runtime/task_directory.h"

namespace es::runtime {

namespace {

// Creates a pipe, stores end `our_end` in `ours`, and returns the other end.
Result<os::FileHandle> open_pipe(os::FileHandle& ours, int our_end) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return os::os_error("cannot create a pipe");
  ours = os::FileHandle(ends[our_end]);
  fcntl(ours.get(), F_SETFL, O_NONBLOCK);
  return os::FileHandle(ends[1 - our_end]);
}

// Returns a path to the open file that other processes can use. It is short enough for the address
// of a socket.
std::string public_path(const os::FileHandle& file) {
  return "/proc/" + std::to_string(getpid()) + "/fd/" + std::to_string(file.get());
}

}  // namespace

ExecProcess::~ExecProcess() {
  if (directory_) static_cast<void>(os::remove_tree(path_));
}

Status ExecProcess::start(const ExecPlan& plan, const std::string& process, Streams streams) {
  path_ = plan.directory;
  if (mkdir(path_.c_str(), 0700) != 0) return os::os_error("cannot create " + path_);
  ES_TRY(directory_, os::open_file(path_, O_RDONLY | O_DIRECTORY));
  ES_CHECK(os::create_file(path_ + "/process.json", process, 0600));
  const auto open_stream = [streams](os::FileHandle& ours, int our_end) {
    return streams == Streams::kNone ? open_null_device() : open_pipe(ours, our_end);
  };
  ES_TRY(const os::FileHandle child_input, open_stream(input, 1));
  ES_TRY(const os::FileHandle child_output, open_stream(output, 0));
  ES_TRY(const os::FileHandle child_errors, open_stream(errors, 0));
  std::vector<std::string> command = plan.command;
  if (streams == Streams::kTerminal) {
    console = TaskDirectory::listen_in(directory_, "console", 1);
    if (!console) return os::os_error("cannot create a socket for the terminal");
    command.insert(command.end() - 1,
                   {"--tty", "--console-socket", public_path(directory_) + "/console"});
  }
  ES_TRY(shim_pid_, spawn_child(public_path(plan.shim), command,
                                {directory_.get(), child_input.get(), child_output.get(),
                                 child_errors.get()}));
  end = os::open_process(shim_pid_);
  return end ? Status() : os::os_error("cannot watch the command");
}

// Takes two calls: one for the OCI runtime's connection, and one for its message.
void ExecProcess::receive_terminal() {
  const os::FileHandle socket = std::exchange(console, {});
  if (!std::exchange(is_connected_, true)) {
    console = os::FileHandle(accept4(socket.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    return;
  }
  char name[256];
  iovec part{name, sizeof name};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))];
  msghdr message{nullptr, 0, &part, 1, control, sizeof control, 0};
  if (recvmsg(socket.get(), &message, MSG_CMSG_CLOEXEC) < 0) return;
  const cmsghdr* rights = CMSG_FIRSTHDR(&message);
  if (rights == nullptr || rights->cmsg_type != SCM_RIGHTS) return;
  int terminal = -1;
  std::memcpy(&terminal, CMSG_DATA(rights), sizeof terminal);
  fcntl(terminal, F_SETFL, O_NONBLOCK);
  output = os::FileHandle(terminal);
  input = os::FileHandle(fcntl(terminal, F_DUPFD_CLOEXEC, 0));
}

int ExecProcess::exit_code() const {
  int status = 0;
  return waitpid(shim_pid_, &status, 0) == shim_pid_ && WIFEXITED(status) ? WEXITSTATUS(status)
                                                                          : 128 + SIGKILL;
}

}  // namespace es::runtime
