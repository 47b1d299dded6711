#include "platform/linux/runtime/child_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "platform/linux/os/mount_calls.h"
#include "platform/linux/os/os_error.h"

namespace es::runtime {

namespace {

constexpr int kMaxFiles = 8;  // must cover the shim's descriptors, 3 to 8

void set_attributes(posix_spawnattr_t& attributes) {
  sigset_t none;
  sigset_t all;
  sigemptyset(&none);
  sigfillset(&all);
  posix_spawnattr_init(&attributes);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
}

// Returns no file if this process may not mount, or Linux is older than 5.2.
os::FileHandle create_null_device() {
  const os::FileHandle context(os::fsopen("tmpfs", FSOPEN_CLOEXEC));
  if (!context || os::fsconfig(context.get(), FSCONFIG_CMD_CREATE, nullptr, nullptr, 0) != 0)
    return {};
  const os::FileHandle root(os::fsmount(context.get(), FSMOUNT_CLOEXEC, 0));
  // With this name, /proc shows it as the usual device.
  if (!root || mkdirat(root.get(), "dev", 0755) != 0 ||
      mknodat(root.get(), "dev/null", S_IFCHR | 0600, makedev(1, 3)) != 0)
    return {};
  return os::FileHandle(openat(root.get(), "dev/null", O_RDWR | O_CLOEXEC));
}

}  // namespace

Result<os::FileHandle> open_null_device() {
  // One for all children, because an unmount waits for the kernel's grace period.
  static const os::FileHandle kDevice = create_null_device();
  os::FileHandle file(kDevice ? fcntl(kDevice.get(), F_DUPFD_CLOEXEC, kFirstPassedFd)
                              : open("/dev/null", O_RDWR | O_CLOEXEC));
  if (!file) return os::os_error("cannot open /dev/null");
  return file;
}

Result<int> spawn_child(const std::string& program, const std::vector<std::string>& arguments,
                        const std::vector<int>& files) {
  ES_ASSERT(files.size() <= kMaxFiles);
  ES_TRY(const os::FileHandle null, open_null_device());
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (int number = 0; number < kFirstPassedFd; ++number)
    posix_spawn_file_actions_adddup2(&actions, null.get(), number);
  // The copies have higher numbers than the targets, so that assigning one file cannot close
  // another.
  std::vector<os::FileHandle> copies;
  for (const int file : files) {
    copies.emplace_back(fcntl(file, F_DUPFD_CLOEXEC, kFirstPassedFd + kMaxFiles));
    if (file < 0) continue;
    posix_spawn_file_actions_adddup2(&actions, copies.back().get(),
                                     kFirstPassedFd + static_cast<int>(copies.size()) - 1);
  }
  posix_spawnattr_t attributes;
  set_attributes(attributes);

  std::vector<char*> argv;
  for (const std::string& argument : arguments) argv.push_back(const_cast<char*>(argument.c_str()));
  argv.push_back(nullptr);
  char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
  char* environment[] = {path, nullptr};

  pid_t pid = 0;
  const int error =
      posix_spawn(&pid, program.c_str(), &actions, &attributes, argv.data(), environment);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return os::os_error("cannot execute " + program, error);
  return static_cast<int>(pid);
}

}  // namespace es::runtime
