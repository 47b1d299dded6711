#pragma once
// TaskResolver: the name server as one task sees it.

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

// What all parts need to answer a task.
struct Context {
  loop::Loop& loop;
  NameTable& names;
  AnswerCache& answers;
  Counters& counters;
  const NameServer::UpstreamOf& upstream;
  // Each relayed query of the node holds a copy, so that they can be counted.
  const std::shared_ptr<int>& ticket;
  TaskId asker;
};

// Answers the messages that arrive in one way.
class Answers {
 public:
  using Send = std::function<void(std::string response)>;

  Answers(const Context& context, Carrier carrier);

  // `send` is called once, with an empty response if there is none, but not after the end of this
  // object.
  void answer(std::string_view message, Send send);

 private:
  struct Postponed {
    std::string message;
    Send send;
    Instant deadline;
  };

  void answer(std::string_view message, Send send, Instant deadline);
  void relay(std::string_view message, Send send);

  const Context context_;
  const Carrier carrier_;
  std::list<std::unique_ptr<RelayedQuery>> relayed_;  // at most kMaxRelayed
  std::vector<Postponed> postponed_;                  // the same; until the daemon knows all names
  loop::Timer retry_;
};

// A TCP connection of the task. It gets one response after the other, as fast as it reads them.
class ResolverStream {
 public:
  // `closed` may destroy the stream.
  ResolverStream(const Context& context, loop::Handle<uv_tcp_t> tcp, std::function<void()> closed);

 private:
  void on_read(ssize_t size, const char* bytes);
  void on_written(int status);
  void answer_next();
  void send(const std::string& response);

  loop::Handle<uv_tcp_t> tcp_;
  std::function<void()> closed_;
  std::string received_;
  bool is_answering_ = false;
  Answers answers_;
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
  Answers answers_;
  std::list<std::unique_ptr<ResolverStream>> streams_;  // at most kMaxStreams
  loop::Handle<uv_udp_t> udp_;
  loop::Handle<uv_tcp_t> tcp_;
};

}  // namespace es::dns
