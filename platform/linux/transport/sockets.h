#pragma once
// Functions that the sockets of this module share.

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/stream.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/transport/native_address.h"

namespace es::transport {

// The address of one end of a socket; empty if it is no longer connected. `get_name` is
// uv_..._getsockname or uv_..._getpeername.
template <class T>
SocketAddress address_of(const loop::Handle<T>& socket,
                         int (*get_name)(const T*, sockaddr*, int*)) {
  sockaddr_storage storage{};
  int size = sizeof storage;
  auto* const native = reinterpret_cast<sockaddr*>(&storage);
  return get_name(socket.get(), native, &size) == 0 ? from_native(native) : SocketAddress();
}

// Calls the method on_connection(int status) of the handle's owner for each connection. Port 0
// selects a free port. Returns the actual address. Errors: kInvalid, kIo (the port is in use, or
// the address is not ours).
template <auto on_connection>
Result<SocketAddress> listen_on(const loop::Handle<uv_tcp_t>& tcp, const SocketAddress& address,
                                int backlog) {
  ES_TRY(const sockaddr_storage native, to_native(address));
  int code = uv_tcp_bind(tcp.get(), reinterpret_cast<const sockaddr*>(&native), 0);
  if (code == 0) code = loop::listen<on_connection>(tcp, backlog);
  // Libuv negates errno
  if (code != 0) return os::os_error("cannot listen on " + address.to_string(), -code);
  return address_of(tcp, uv_tcp_getsockname);
}

}  // namespace es::transport
