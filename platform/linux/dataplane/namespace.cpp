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

constexpr const char* kOwn = "/proc/thread-self/ns/net";

// Remembers the thread's namespace and returns to it. In another one, the daemon would lose its
// connections to all nodes, so a failure ends it.
class Excursion {
 public:
  Excursion() : home_(::open(kOwn, O_RDONLY | O_CLOEXEC)) {}
  ~Excursion() { ES_ASSERT(!home_ || setns(home_.get(), CLONE_NEWNET) == 0); }
  Excursion(const Excursion&) = delete;

  explicit operator bool() const { return static_cast<bool>(home_); }

 private:
  os::FileHandle home_;
};

}  // namespace

Result<NetworkNamespace> NetworkNamespace::create(const std::string& path) {
  ES_CHECK(os::create_file(path, "", 0444));
  const Excursion excursion;
  const bool made = excursion && unshare(CLONE_NEWNET) == 0 &&
                    mount(kOwn, path.c_str(), nullptr, MS_BIND, nullptr) == 0;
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

Status NetworkNamespace::try_out(const std::function<Status()>& work) {
  const Excursion excursion;
  if (!excursion || unshare(CLONE_NEWNET) != 0)
    return os::os_error("cannot create a network namespace");
  return work();
}

Status NetworkNamespace::run(const std::function<Status()>& work) const {
  const Excursion excursion;
  if (!excursion || setns(file_.get(), CLONE_NEWNET) != 0)
    return os::os_error("cannot enter a network namespace");
  return work();
}

os::FileHandle NetworkNamespace::open_socket(int family, int type) const {
  const Excursion excursion;
  const bool is_inside = excursion && setns(file_.get(), CLONE_NEWNET) == 0;
  return os::FileHandle(is_inside ? ::socket(family, type, 0) : -1);
}

}  // namespace es::dataplane
