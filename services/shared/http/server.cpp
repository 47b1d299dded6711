#include "services/shared/http/server.h"

#include <algorithm>

#include <unistd.h>

#include <utility>

#include "platform/linux/loop/stream.h"
#include "services/shared/http/listen_socket.h"

namespace es::http {

namespace {
// Beyond max_connections, this many clients are accepted only to send them an error. Further ones
// are closed at once, so that a flood cannot use up the descriptors.
constexpr size_t kMaxRefusedConnections = 16;
}  // namespace

Server::Server(loop::Loop& loop, ServerOptions options, Handler& handler)
    : loop_(loop),
      options_(std::move(options)),
      handler_(handler),
      reaper_(loop,
              [this] {
                std::erase_if(connections_, [](const auto& one) { return one->is_closed(); });
              }),
      listener_(loop.native(), this, loop::init_pipe) {}

Result<std::unique_ptr<Server>> Server::open(loop::Loop& loop, ServerOptions options,
                                             Handler& handler) {
  ES_ASSERT(options.path.empty() || options.address.empty());
  if (options.path.empty() && options.address.empty())
    return std::unique_ptr<Server>(new Server(loop, std::move(options), handler));
  ES_TRY(os::FileHandle listener, options.path.empty() ? listen_tcp(options.address)
                                                       : listen_unix(options.path, options.group));
  std::unique_ptr<Server> server(new Server(loop, std::move(options), handler));
  // On Linux, libuv's pipe handle takes any stream socket.
  ES_ASSERT(uv_pipe_open(server->listener_.get(), listener.release()) == 0);
  ES_ASSERT(loop::listen<&Server::on_client>(server->listener_, kListenBacklog) == 0);
  return server;
}

Server::~Server() { ES_ASSERT(is_closed()); }

void Server::close() {
  if (!listener_.open()) return;
  if (!options_.path.empty()) ::unlink(options_.path.c_str());
  listener_.reset();
  for (const auto& connection : connections_) connection->close();
}

void Server::on_client(int status) {
  if (status == 0) accept(listener_);
}

void Server::accept(const loop::Handle<uv_pipe_t>& listener) {
  if (!listener_.open()) return;
  size_t others = connections_.size();
  if (options_.drops_idle_clients && others >= options_.max_connections) {
    if (const auto idle = std::ranges::find_if(connections_, &Connection::is_idle);
        idle != connections_.end()) {
      (*idle)->close();
      others = options_.max_connections - 1;
    }
  }
  Connection& client = *connections_.emplace_back(new Connection(loop_, *this));
  if (!client.accept(listener) || others >= options_.max_connections + kMaxRefusedConnections)
    client.close();
  else if (others >= options_.max_connections)
    client.refuse(503, "the daemon has too many clients; try again later");
  else
    client.open();
}

void Server::adopt(os::FileHandle socket) {
  Connection& client = *connections_.emplace_back(new Connection(loop_, *this));
  client.adopt(std::move(socket));
  client.open();
}

}  // namespace es::http
