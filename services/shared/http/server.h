#pragma once
// Server: an HTTP/1.1 server on a unix or TCP socket, on an event loop and its thread. The process
// must ignore SIGPIPE, because clients can disconnect at any time.

#include <list>
#include <memory>
#include <optional>
#include <string>

#include "core/base/result.h"
#include "core/model/address.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/timer.h"
#include "services/shared/http/connection.h"
#include "services/shared/http/handler.h"

namespace es::http {

struct ServerOptions {
  // At most one of `path` and `address` is set. With neither, clients come only through accept().
  std::string path;
  SocketAddress address;          // for TCP; port 0: a free one
  std::optional<unsigned> group;  // owns the socket file, which has mode 0660
  // Further clients get status 503. Limits the memory for buffers (see kMaxQueuedBytes).
  size_t max_connections = 128;
  // Instead, the oldest client that waits for no response is dropped, so that strangers on a network
  // cannot lock others out.
  bool drops_idle_clients = false;
  Timeouts timeouts;
  Headers common_headers;  // in every response
};

class Server final : private Connection::Owner {
 public:
  // Starts to listen. `loop` and `handler` outlive the server. Errors: those of listen_unix() and
  // listen_tcp().
  static Result<std::unique_ptr<Server>> open(loop::Loop& loop, ServerOptions options,
                                              Handler& handler);

  // Serves the client that waits at another listening socket. Does nothing after close().
  void accept(const loop::Handle<uv_pipe_t>& listener);
  // Serves the client at the other end of a connected socket. Pre: close() was not called.
  void adopt(os::FileHandle socket);

  // Stops listening, removes the socket file and drops all clients. The loop must run until
  // is_closed().
  void close();
  bool is_closed() const { return !listener_.open() && connections_.empty(); }
  // Pre: is_closed().
  ~Server() override;

  size_t connection_count() const { return connections_.size(); }
  // With the port in use; empty unless the server listens on TCP.
  const SocketAddress& address() const { return options_.address; }

 private:
  Server(loop::Loop& loop, ServerOptions options, Handler& handler);

  void on_client(int status);

  Handler& handler() override { return handler_; }
  const Headers& common_headers() const override { return options_.common_headers; }
  const Timeouts& timeouts() const override { return options_.timeouts; }
  void on_closed() override { reaper_.after({}); }

  loop::Loop& loop_;
  ServerOptions options_;
  Handler& handler_;
  std::list<std::unique_ptr<Connection>> connections_;
  loop::Timer reaper_;
  loop::Handle<uv_pipe_t> listener_;
};

}  // namespace es::http
