#pragma once
// NameServer: the DNS server for the node's tasks. Each task has its own sockets in its network
// namespace, which identify the client. Names of the cluster are resolved from NameTable; all other
// queries are relayed to upstream servers.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/dns/name_table.h"
#include "core/dns/response_cache.h"
#include "platform/linux/dns/relayed_query.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"

namespace es::dns {

// Programs use port 53, which must stay free for the task itself, so nftables rewrites the port
// (platform/linux/dataplane/dns_redirect.h). kServerPort is above the default ip_local_port_range.
constexpr const char* kServerAddress = "127.0.0.11";
constexpr uint16_t kServerPort = 65'053;

struct Sockets {
  os::FileHandle udp;
  os::FileHandle tcp;  // listens

  // Opens the sockets in the network namespace of the calling thread. `inherited`: optionally, the
  // UDP socket of an earlier daemon, with its queued queries; any other descriptor is closed.
  // Errors: kIo.
  static Result<Sockets> open(os::FileHandle inherited);
};

struct Counters {
  uint64_t queries = 0;
  uint64_t refused = 0;  // queries and connections beyond the limits
};

class TaskResolver;

class NameServer {
 public:
  using UpstreamOf = std::function<Upstream(TaskId task)>;

  NameServer(loop::Loop& loop, UpstreamOf upstream);
  ~NameServer();

  NameTable& names() { return names_; }
  const NameTable& names() const { return names_; }
  const Counters& counters() const { return counters_; }
  // The number of queries that wait for upstream servers.
  size_t relayed() const { return static_cast<size_t>(relay_token_.use_count() - 1); }
  size_t cached() const { return cache_.size(); }
  // Serves the task on these sockets, which replace any earlier ones.
  void serve(TaskId task, Sockets sockets);
  // Returns the task's UDP socket. A process that lives as long as the task should hold a copy.
  // Queries then wait there while no daemon runs, and the next one inherits them. -1: the task is
  // not served.
  int datagram_socket(TaskId task) const;
  void stop_serving(TaskId task);

 private:
  loop::Loop& loop_;
  const UpstreamOf upstream_;
  const std::shared_ptr<int> relay_token_ = std::make_shared<int>();
  Counters counters_;
  NameTable names_;
  ResponseCache cache_;  // for all tasks
  std::map<TaskId, std::unique_ptr<TaskResolver>> tasks_;
};

}  // namespace es::dns
