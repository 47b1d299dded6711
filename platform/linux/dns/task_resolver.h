#pragma once
// TaskResolver: serves the UDP and TCP sockets of one task.

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/dns/name_table.h"
#include "platform/linux/dns/name_server.h"
#include "platform/linux/dns/relayed_query.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"

namespace es::dns {

// The state that the handlers of one task share.
struct Context {
  loop::Loop& loop;
  NameTable& names;
  ResponseCache& cache;
  Counters& counters;
  const NameServer::UpstreamOf& upstream;
  // Each relayed query of the node holds a copy, so that they can be counted.
  const std::shared_ptr<int>& relay_token;
  TaskId client;
};

// Handles the messages of one UDP socket or TCP connection.
class QueryHandler {
 public:
  using Send = std::function<void(std::string response)>;

  QueryHandler(const Context& context, Transport transport);

  // Calls `send` once, unless this object is destroyed first. An empty response means: send
  // nothing.
  void handle(std::string_view message, Send send);

 private:
  struct Postponed {
    std::string message;
    Send send;
    Instant deadline;
  };

  void handle(std::string_view message, Send send, Instant deadline);
  void relay(std::string_view message, Send send);

  const Context context_;
  const Transport transport_;
  std::list<std::unique_ptr<RelayedQuery>> relayed_;  // at most kMaxRelayedPerTask
  // Until the daemon knows all names. These count against kMaxRelayedPerTask, too.
  std::vector<Postponed> postponed_;
  loop::Timer retry_;
};

// A TCP connection of the task. Queries are handled one at a time, as fast as the task reads.
class ResolverConnection {
 public:
  // `closed` may destroy the stream.
  ResolverConnection(const Context& context, loop::Handle<uv_tcp_t> tcp,
                     std::function<void()> closed);

 private:
  void on_read(ssize_t size, const char* bytes);
  void on_written(int status);
  void handle_next();
  void send(const std::string& response);

  loop::Handle<uv_tcp_t> tcp_;
  std::function<void()> closed_;
  std::string received_;
  bool is_responding_ = false;
  QueryHandler handler_;
  loop::Timer idle_;
};

class TaskResolver {
 public:
  TaskResolver(const Context& context, Sockets sockets);
  int datagram_socket() const;

 private:
  void on_datagram(ssize_t size, const char* bytes, const sockaddr* from, unsigned flags);
  void on_connection(int status);

  const Context context_;
  QueryHandler handler_;
  std::list<std::unique_ptr<ResolverConnection>> connections_;  // at most kMaxTcpConnections
  loop::Handle<uv_udp_t> udp_;
  loop::Handle<uv_tcp_t> tcp_;
};

}  // namespace es::dns
