#pragma once
// DirectConnection: a TLS connection that carries the bytes of one stream and nothing else
// (docs/internals/design/operation.md#streams). A job owns it, so the event loop sees none of them.

#include <cstdint>
#include <string>

#include "core/base/id.h"
#include "platform/linux/os/file_handle.h"
#include "platform/linux/transport/tls_session.h"

namespace es::transport {

struct DirectConnection {
  NodeId peer;          // as its certificate says
  uint64_t ticket = 0;  // names the stream
  bool is_dialed = false;
  os::FileHandle socket;  // does not block
  TlsSession session;
};

// The local end of a stream, and how far it has come.
struct LocalEnd {
  os::FileHandle socket;  // does not block
  std::string unwritten = {};
  bool has_sent_end = false;
  bool has_received_end = false;
};

// Copies both directions, and blocks. It returns when the other side has passed on all that it will,
// or when the connection is lost; all that has arrived is written by then. To stop it, shut both
// sockets down. The caller closes them.
void pump(const LocalEnd& local, DirectConnection& connection);

}  // namespace es::transport
