#pragma once
// Connects, listens, reads and writes with a Handle<uv_tcp_t> or Handle<uv_pipe_t>. The argument in
// angle brackets is the method of the handle's owner that gets the results, for example
// write<&Server::on_written>(pipe_, "x"). Each function returns 0 or an error code of libuv, and
// `status` is one, too; if the function fails, the method is not called.

#include <sys/socket.h>

#include <string>

#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"

namespace es::loop {

// The `init` argument for a Handle<uv_pipe_t>.
inline int init_pipe(uv_loop_t* loop, uv_pipe_t* pipe) { return uv_pipe_init(loop, pipe, 0); }

// Connects to `to`, then calls on_connected(int status).
template <auto on_connected>
int connect(const Handle<uv_tcp_t>& tcp, const sockaddr_storage& to) {
  auto* request = new uv_connect_t{};
  const int code = uv_tcp_connect(request, tcp.get(), reinterpret_cast<const sockaddr*>(&to),
                                  [](uv_connect_t* done, int status) noexcept {
                                    const uv_stream_t* const stream = done->handle;
                                    delete done;
                                    call_owner(stream, on_connected, status);
                                  });
  if (code != 0) delete request;
  return code;
}

// Listens, and calls on_connection(int status) for each connection.
template <auto on_connection, class T>
int listen(const Handle<T>& stream, int backlog) {
  return uv_listen(stream.stream(), backlog, [](uv_stream_t* listening, int status) noexcept {
    call_owner(listening, on_connection, status);
  });
}

// Starts reading, and calls on_read(ssize_t size, const char* bytes). `bytes` is valid during the
// call. A negative size is an error code: UV_EOF at the end.
template <auto on_read, class T>
int start_reading(const Handle<T>& stream) {
  return uv_read_start(stream.stream(), Loop::alloc_read_buffer,
                       [](uv_stream_t* from, ssize_t size, const uv_buf_t* buffer) noexcept {
                         call_owner(from, on_read, size, buffer->base);
                       });
}

// Writes all bytes, then calls on_written(int status).
template <auto on_written, class T>
int write(const Handle<T>& stream, std::string bytes) {
  struct Write {
    uv_write_t request;
    std::string bytes;
  };
  auto* sent = new Write{{}, std::move(bytes)};
  sent->request.data = sent;
  const uv_buf_t buffer =
      uv_buf_init(sent->bytes.data(), static_cast<unsigned>(sent->bytes.size()));
  const int code = uv_write(&sent->request, stream.stream(), &buffer, 1,
                            [](uv_write_t* done, int status) noexcept {
                              const uv_stream_t* const to = done->handle;
                              delete static_cast<Write*>(done->data);
                              call_owner(to, on_written, status);
                            });
  if (code != 0) delete sent;
  return code;
}

// Shuts down the sending side after all pending writes, as shutdown(2) with SHUT_WR.
template <class T>
int shutdown_write(const Handle<T>& stream) {
  auto* request = new uv_shutdown_t{};
  const int code =
      uv_shutdown(request, stream.stream(), [](uv_shutdown_t* done, int) noexcept { delete done; });
  if (code != 0) delete request;
  return code;
}

}  // namespace es::loop
