#include "services/client/console/output_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <csignal>

#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"

namespace es::client {

namespace {

constexpr std::array kEndingSignals{SIGHUP, SIGINT, SIGTERM};
const char* volatile partial_path = nullptr;

void remove_and_end(int number) {
  unlink(partial_path);
  std::signal(number, SIG_DFL);
  std::raise(number);
}

// The name is always the same, so the next run also removes what a power cut has left.
Result<os::FileHandle> create_partial(const std::string& path) {
  const os::FileHandle old(open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (old && flock(old.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    return conflict("another command is writing " + path);
  unlink(path.c_str());
  os::FileHandle file(open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!file) return os::os_error("cannot create " + path);
  flock(file.get(), LOCK_EX);
  return file;
}

}  // namespace

Status write_output_file(const std::string& path, const std::function<Status(int file)>& write) {
  struct stat existing{};
  if (lstat(path.c_str(), &existing) == 0 && !S_ISREG(existing.st_mode))
    return invalid(path + " is not a regular file; redirect standard output instead");
  const std::string temp_path = path + ".partial";
  ES_TRY(const os::FileHandle file, create_partial(temp_path));
  partial_path = temp_path.c_str();
  for (const int number : kEndingSignals) {
    if (std::signal(number, remove_and_end) == SIG_IGN) std::signal(number, SIG_IGN);  // nohup
  }
  Status saved = write(file.get());
  if (saved.ok())
    saved = fsync(file.get()) == 0
                ? os::rename_durably(temp_path, path.starts_with('/') ? path : "./" + path)
                : os::os_error("cannot write " + path);
  if (!saved.ok()) unlink(temp_path.c_str());
  for (const int number : kEndingSignals) {
    if (std::signal(number, SIG_DFL) == SIG_IGN) std::signal(number, SIG_IGN);
  }
  return saved;
}

}  // namespace es::client
