#pragma once
// The system calls of the shim. The shim does not use a C library, so that it needs only a few
// pages of memory per task. Each function returns what
// the kernel returns; a negative number is -errno.

#include <asm/ioctls.h>
#include <asm/poll.h>
#include <asm/statfs.h>
#include <asm/unistd.h>
#include <linux/errno.h>
#include <linux/fcntl.h>
#include <linux/mount.h>
#include <linux/prctl.h>
#include <linux/sched.h>
#include <linux/signal.h>
#include <linux/time_types.h>
#include <stddef.h>
#include <stdint.h>

#include "services/daemon/shim/raw_syscall.h"

namespace es::daemon::shim {

// Converts a pointer to an argument of a system call.
inline long address(const void* pointer) { return reinterpret_cast<long>(pointer); }

[[noreturn]] inline void exit_process(int code) {
  for (;;) raw_syscall(__NR_exit_group, code);
}

// Repeats the call if a signal interrupts it.
inline long read(int fd, void* bytes, size_t size) {
  long n;
  do n = raw_syscall(__NR_read, fd, address(bytes), static_cast<long>(size));
  while (n == -EINTR);
  return n;
}

inline long write(int fd, const void* bytes, size_t size) {
  long n;
  do n = raw_syscall(__NR_write, fd, address(bytes), static_cast<long>(size));
  while (n == -EINTR);
  return n;
}

inline int open_at(int directory, const char* path, int flags, int mode = 0) {
  return static_cast<int>(
      raw_syscall(__NR_openat, directory, address(path), flags | O_CLOEXEC, mode));
}

inline bool exists(const char* path) {
  return raw_syscall(__NR_faccessat, AT_FDCWD, address(path), 0) == 0;
}
// The flags of the mount that contains `path`. For MS_RDONLY, MS_NOSUID, MS_NODEV and MS_NOEXEC,
// statfs(2) uses the same bits as mount(2).
inline long mount_flags(const char* path) {
#if defined(__arm__)
  statfs64 info{};  // the 32-bit call fails on large file systems
  const long result = raw_syscall(__NR_statfs64, address(path), sizeof info, address(&info));
#else
  statfs info{};
  const long result = raw_syscall(__NR_statfs, address(path), address(&info));
#endif
  return result < 0 ? result : static_cast<long>(info.f_flags);
}
inline void close(int fd) { raw_syscall(__NR_close, fd); }
inline long rename_at(int directory, const char* from, const char* to) {
  return raw_syscall(__NR_renameat, directory, address(from), directory, address(to));
}
inline long make_directory(const char* path, int mode) {
  return raw_syscall(__NR_mkdirat, AT_FDCWD, address(path), mode);
}
inline long unlink_at(int directory, const char* path) {
  return raw_syscall(__NR_unlinkat, directory, address(path), 0);
}
inline long truncate(int fd, size_t size) {
  return raw_syscall(__NR_ftruncate, fd, static_cast<long>(size));
}
inline long seek(int fd, size_t offset) {
  return raw_syscall(__NR_lseek, fd, static_cast<long>(offset), 0);
}
// Returns the size of the file.
inline long seek_to_end(int fd) { return raw_syscall(__NR_lseek, fd, 0, 2 /* SEEK_END */); }
inline long close_on_exec(int fd) { return raw_syscall(__NR_fcntl, fd, F_SETFD, FD_CLOEXEC); }
inline long make_nonblocking(int fd) { return raw_syscall(__NR_fcntl, fd, F_SETFL, O_NONBLOCK); }
inline long duplicate(int fd, int as) { return raw_syscall(__NR_dup3, fd, as, 0); }
inline long make_pipe(int ends[2]) { return raw_syscall(__NR_pipe2, address(ends), O_CLOEXEC); }

inline int fork() { return static_cast<int>(raw_syscall(__NR_clone, SIGCHLD)); }
inline int process_id() { return static_cast<int>(raw_syscall(__NR_getpid)); }
inline long execute(const char* path, char** argv, char** envp) {
  return raw_syscall(__NR_execve, address(path), address(argv), address(envp));
}
constexpr int kNoHang = 1;  // WNOHANG
// `pid` -1: any child.
inline long wait_for(int pid, int& status, int flags) {
  long n;
  do n = raw_syscall(__NR_wait4, pid, address(&status), flags, 0);
  while (n == -EINTR);
  return n;
}

// Reaps all children that have ended. True if `pid` was one of them; `status` is its wait status.
inline bool reap_children(int pid, int& status) {
  bool found = false;
  int child_status = 0;
  for (long child; (child = wait_for(-1, child_status, kNoHang)) > 0;) {
    if (child != pid) continue;
    status = child_status;
    found = true;
  }
  return found;
}

// Returns the previous mask.
inline uint64_t set_signal_mask(uint64_t blocked) {
  uint64_t before = 0;
  raw_syscall(__NR_rt_sigprocmask, SIG_SETMASK, address(&blocked), address(&before),
              sizeof blocked);
  return before;
}
// Waits for one of `signals`, which must be blocked.
inline long next_signal(uint64_t signals) {
  return raw_syscall(__NR_rt_sigtimedwait, address(&signals), 0, 0, sizeof signals);
}
inline void send_signal(int pid, long signal) { raw_syscall(__NR_kill, pid, signal); }
// Makes this process the leader of a new group. If it has a terminal, the group becomes the
// terminal's foreground group. SIGTTOU must be blocked.
inline void become_group_leader() {
  raw_syscall(__NR_setpgid, 0, 0);
  const int group = process_id();
  raw_syscall(__NR_ioctl, 0, TIOCSPGRP, address(&group));
}

// Returns a descriptor that is readable after a child has ended. Blocks SIGCHLD, also in new
// children until they unblock it.
constexpr uint64_t kChildSignal = uint64_t{1} << (SIGCHLD - 1);
inline long open_child_signals() {
  const long blocked =
      raw_syscall(__NR_rt_sigprocmask, SIG_BLOCK, address(&kChildSignal), 0, sizeof kChildSignal);
  if (blocked != 0) return blocked;
  return raw_syscall(__NR_signalfd4, -1, address(&kChildSignal), sizeof kChildSignal,
                     O_CLOEXEC | O_NONBLOCK);
}
// Reads the pending SIGCHLD. The kernel reports it once, even if several children have ended.
inline void read_signal(int fd) {
  char record[128];  // struct signalfd_siginfo
  read(fd, record, sizeof record);
}

inline long poll(pollfd* fds, unsigned count) {
  long n;
  do n = raw_syscall(__NR_ppoll, address(fds), count, 0, 0);
  while (n == -EINTR);
  return n;
}

// Returns 0 if the time runs out. The kernel subtracts the time that has passed from `remaining`.
inline long poll(pollfd* fds, unsigned count, __kernel_old_timespec& remaining) {
  long n;
  do n = raw_syscall(__NR_ppoll, address(fds), count, address(&remaining), 0);
  while (n == -EINTR);
  return n;
}

inline int group_of(int pid) { return static_cast<int>(raw_syscall(__NR_getpgid, pid)); }
inline void become_session_leader() { raw_syscall(__NR_setsid); }
inline long become_subreaper() { return raw_syscall(__NR_prctl, PR_SET_CHILD_SUBREAPER, 1); }
inline long set_name(const char* name) {
  return raw_syscall(__NR_prctl, PR_SET_NAME, address(name));
}
// Resets what a process inherits from the way its ancestors were started, and what an OCI bundle
// does not set. The processors are those of process 1, so that isolated ones stay isolated.
inline void reset_scheduling() {
  const int priority = 0;  // struct sched_param
  raw_syscall(__NR_sched_setscheduler, 0, SCHED_NORMAL, address(&priority));
  raw_syscall(__NR_setpriority, 0 /* PRIO_PROCESS */, 0, 0);
  raw_syscall(__NR_ioprio_set, 1 /* IOPRIO_WHO_PROCESS */, 0, 0 /* IOPRIO_CLASS_NONE */);
  unsigned long processors[128 / sizeof(long)];
  const long size = raw_syscall(__NR_sched_getaffinity, 1, sizeof processors, address(processors));
  if (size > 0) raw_syscall(__NR_sched_setaffinity, 0, size, address(processors));
}
inline long unshare_mounts() { return raw_syscall(__NR_unshare, CLONE_NEWNS); }
inline long mount_propagation(const char* path, long flags) {
  return raw_syscall(__NR_mount, 0, address(path), 0, flags, 0);
}
inline long unmount_lazily(const char* path) {
  return raw_syscall(__NR_umount2, address(path), 2 /* MNT_DETACH */);
}

constexpr long kWallClock = 0;       // CLOCK_REALTIME
constexpr long kMonotonicClock = 1;  // CLOCK_MONOTONIC
// Uses 64-bit seconds on 32-bit ARM, too.
inline int64_t now_ns(long clock = kWallClock) {
#if defined(__arm__)
  constexpr long kNumber = __NR_clock_gettime64;
#else
  constexpr long kNumber = __NR_clock_gettime;
#endif
  __kernel_timespec time{};
  raw_syscall(kNumber, clock, address(&time));
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

}  // namespace es::daemon::shim
