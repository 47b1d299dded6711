#pragma once
// RelayedQuery: a query of a task or of the daemon for a name outside the cluster. It is forwarded
// unchanged (RFC 5625) to one upstream server after the other, until one answers. For NAME.local, the
// node's LANs are asked first, with a one-shot query of multicast DNS (RFC 6762 §5.1).

#include <functional>
#include <list>
#include <string>
#include <string_view>
#include <vector>

#include "core/dns/message.h"
#include "core/model/address.h"
#include "platform/linux/loop/handle.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/loop/timer.h"
#include "platform/linux/os/file_handle.h"

namespace es::dns {

enum class Transport : uint8_t { kUdp, kTcp };

// The upstream name servers of a task, or of the node.
struct Upstream {
  std::string servers;  // as in resolv.conf(5); the first three count
  // Opens a socket in the task's network namespace, as socket(2) does, for the servers of `--dns`.
  // Empty for the node's own servers, which the task itself may not be able to reach.
  std::function<os::FileHandle(int family, int type)> open_socket = {};
  bool has_lan = false;  // the task may ask the hosts of the node's LANs
  // The servers are asked at equal distances within this time, and each may answer until its end. The
  // default is below the 5 s after which clients give up (resolv.conf(5)), so that they still get a
  // stale response.
  Duration timeout = seconds(4);
};

class RelayedQuery {
 public:
  // The response; empty: no server has responded in time. The function may destroy the query.
  using OnResponse = std::function<void(std::string response)>;

  // `message` has at least the size of a DNS header. Without any servers, `done` is called in the
  // next iteration of the loop, too.
  RelayedQuery(loop::Loop& loop, Upstream upstream, std::string message, Transport transport,
               OnResponse done);
  RelayedQuery(const RelayedQuery&) = delete;
  RelayedQuery& operator=(const RelayedQuery&) = delete;

 private:
  void try_next_server();
  void ask_lan();
  bool open_datagram_socket(os::FileHandle socket);
  os::FileHandle open_socket(int family, int type) const;
  bool send_datagram(const sockaddr* server);
  bool connect_stream(const sockaddr_storage& server);
  void on_connected(int status);
  void on_read(ssize_t size, const char* bytes);
  void on_written(int status);
  void on_datagram(const uv_udp_t* socket, ssize_t size, const char* bytes);
  void on_response(const uv_udp_t* socket, std::string_view response);
  void give_up_on(const uv_udp_t* socket);
  void finish(std::string_view response);

  loop::Loop& loop_;
  const std::vector<sockaddr_storage> servers_;
  const Duration timeout_for_all_;
  Instant deadline_ = kNever;  // from the query to the first server on
  const decltype(Upstream::open_socket) open_socket_;
  std::string message_;   // with an ID of our own
  const std::string id_;  // that the task chose
  const Transport transport_;
  OnResponse done_;
  size_t next_ = 0;                 // index of the next server
  std::optional<Query> lan_query_;  // until the LAN has had its chances
  int lan_attempts_ = 0;
  std::string received_;
  std::string failure_;  // the last response that was no answer
  loop::Handle<uv_udp_t> udp_;
  std::list<loop::Handle<uv_udp_t>> earlier_;  // to the servers that have yet to answer
  loop::Handle<uv_tcp_t> tcp_;
  loop::Timer timeout_;
};

}  // namespace es::dns
