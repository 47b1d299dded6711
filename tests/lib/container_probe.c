// The part of the probe of a container's environment (container_probe.sh) that busybox cannot do.
// Without arguments: the order of addresses, and the system calls that the filter refuses. With
// paths: their extended attributes.

#define _GNU_SOURCE
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

static void print_addresses(const char* name) {
  const struct addrinfo hints = {.ai_flags = AI_ADDRCONFIG, .ai_socktype = SOCK_STREAM};
  struct addrinfo* found = NULL;
  char text[64];
  getaddrinfo(name, NULL, &hints, &found);
  if (found && !getnameinfo(found->ai_addr, found->ai_addrlen, text, 64, 0, 0, NI_NUMERICHOST))
    printf("first address of %s: %s\n", name, text);
}

// With these arguments, a call that passes the filter fails, too, and does nothing.
static void print_call(const char* name, long number) {
  errno = 0;
  syscall(number, -1L, -1L, -1L, -1L, -1L, -1L);
  const char* result = errno == EPERM ? "EPERM" : errno == ENOSYS ? "ENOSYS" : "allowed";
  printf("system call %s: %s\n", name, result);
}
#define PRINT_CALL(name) print_call(#name, SYS_##name)

static void print_attributes(const char* path) {
  char names[1024];
  unsigned char value[256];
  const ssize_t length = llistxattr(path, names, sizeof names);
  for (const char* name = names; name - names < length; name += strlen(name) + 1) {
    printf("%s %s: ", path, name);
    const ssize_t size = lgetxattr(path, name, value, sizeof value);
    for (ssize_t i = 0; i < size; ++i) printf("%02x", value[i]);
    printf("\n");
  }
}

int main(int argc, char** argv) {
  for (int i = 1; i < argc; ++i) print_attributes(argv[i]);
  if (argc > 1) return 0;
  print_addresses("localhost");
  PRINT_CALL(add_key);
  PRINT_CALL(bpf);
  PRINT_CALL(chroot);
  PRINT_CALL(clone3);
  PRINT_CALL(io_uring_setup);
  PRINT_CALL(kcmp);
  PRINT_CALL(mbind);
  PRINT_CALL(name_to_handle_at);
  PRINT_CALL(perf_event_open);
  PRINT_CALL(pidfd_getfd);
  PRINT_CALL(process_madvise);
  PRINT_CALL(process_mrelease);
  PRINT_CALL(process_vm_readv);
  PRINT_CALL(ptrace);
  PRINT_CALL(set_mempolicy_home_node);
  PRINT_CALL(unshare);
  PRINT_CALL(userfaultfd);
  return 0;
}
