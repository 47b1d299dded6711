#pragma once
// The flags that only Linux has, for the code that is also part of the client (ES_CLIENT,
// docs/internals/design/code.md#the-client). The client does without them on Linux, too, so that
// its tests cover what runs on a Mac.

#include <fcntl.h>
#include <sys/socket.h>

#include "platform/linux/os/file_handle.h"

namespace es::os {

#ifdef ES_CLIENT
constexpr int kSocketFlags = 0;
constexpr int kPathOnly = O_RDONLY | O_NONBLOCK;
#else
constexpr int kSocketFlags = SOCK_CLOEXEC;  // atomic, because other threads start programs
constexpr int kPathOnly = O_PATH;
#endif

enum class Blocking : bool { kNo, kYes };

// Takes a new descriptor, or -1, and sets its mode and FD_CLOEXEC.
inline FileHandle adopt(int descriptor, Blocking blocking) {
  if (descriptor >= 0) {
    fcntl(descriptor, F_SETFD, FD_CLOEXEC);
    fcntl(descriptor, F_SETFL, blocking == Blocking::kYes ? 0 : O_NONBLOCK);
  }
  return FileHandle(descriptor);
}

// Returns an empty handle on failure; errno says why.
inline FileHandle open_stream_socket(int family, Blocking blocking) {
  return adopt(socket(family, SOCK_STREAM | kSocketFlags, 0), blocking);
}

}  // namespace es::os
