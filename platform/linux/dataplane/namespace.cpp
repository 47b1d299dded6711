#include "platform/linux/dataplane/namespace.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/base/assert.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"

namespace es::dataplane {

namespace {

constexpr const char* kThreadNetns = "/proc/thread-self/ns/net";

// Restores the thread's network namespace on destruction. A failure aborts, because in another
// namespace the daemon could reach no node.
class NetnsGuard {
 public:
  NetnsGuard() : original_(::open(kThreadNetns, O_RDONLY | O_CLOEXEC)) {}
  ~NetnsGuard() { ES_ASSERT(!original_ || setns(original_.get(), CLONE_NEWNET) == 0); }
  NetnsGuard(const NetnsGuard&) = delete;

  explicit operator bool() const { return static_cast<bool>(original_); }

 private:
  os::FileHandle original_;
};

}  // namespace

Result<NetworkNamespace> NetworkNamespace::create(const std::string& path) {
  ES_CHECK(os::create_file(path, "", 0444));
  const NetnsGuard guard;
  const bool made = guard && unshare(CLONE_NEWNET) == 0 &&
                    mount(kThreadNetns, path.c_str(), nullptr, MS_BIND, nullptr) == 0;
  if (!made) {
    const Error error = os::os_error("cannot create a network namespace");
    unlink(path.c_str());
    return error;
  }
  return open(path);
}

Result<NetworkNamespace> NetworkNamespace::open(const std::string& path) {
  ES_TRY(os::FileHandle file, os::open_file(path, O_RDONLY));
  return NetworkNamespace(std::move(file));
}

void NetworkNamespace::remove(const std::string& path) {
  umount2(path.c_str(), MNT_DETACH);
  unlink(path.c_str());
}

Status NetworkNamespace::run_temporary(const std::function<Status()>& work) {
  const NetnsGuard guard;
  if (!guard || unshare(CLONE_NEWNET) != 0)
    return os::os_error("cannot create a network namespace");
  return work();
}

Status NetworkNamespace::run(const std::function<Status()>& work) const {
  const NetnsGuard guard;
  if (!guard || setns(file_.get(), CLONE_NEWNET) != 0)
    return os::os_error("cannot enter a network namespace");
  return work();
}

os::FileHandle NetworkNamespace::open_socket(int family, int type) const {
  const NetnsGuard guard;
  const bool is_inside = guard && setns(file_.get(), CLONE_NEWNET) == 0;
  return os::FileHandle(is_inside ? ::socket(family, type, 0) : -1);
}

}  // namespace es::dataplane
