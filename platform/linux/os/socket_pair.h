#pragma once
// Pairs of connected Unix sockets, which join a stream between nodes to a job or to a server.

#include <sys/socket.h>

#include <functional>
#include <utility>

#include "core/base/done.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/portable.h"

namespace es::os {

struct SocketPair {
  FileHandle near;
  FileHandle far;
};

// Errors: kIo.
inline Result<SocketPair> socket_pair(Blocking blocking = Blocking::kNo) {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | kSocketFlags, 0, ends) != 0)
    return os_error("cannot create a socket");
  return SocketPair{adopt(ends[0], blocking), adopt(ends[1], blocking)};
}

// Returns a callback for the answer to a new stream. It joins the stream to one end of a socket
// pair, and passes the other end, or the error, to `done`.
inline std::function<FileHandle(const Status&)> through_socket_pair(Done<FileHandle> done) {
  return [done = std::move(done)](const Status& answer) {
    Result<SocketPair> pair = answer.ok() ? socket_pair() : answer.error();
    done(pair.ok() ? Result<FileHandle>(std::move(pair->near)) : pair.error());
    return pair.ok() ? std::move(pair->far) : FileHandle();
  };
}

}  // namespace es::os
