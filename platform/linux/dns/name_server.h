#pragma once
// NameServer: answers the DNS queries of the node's tasks. Each task has sockets of its own in its
// network, so it is always known who asks. Names of the cluster are answered from NameTable; other
// name servers get all other queries.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/id.h"
#include "core/base/result.h"
#include "core/dns/answer_cache.h"
#include "core/dns/name_table.h"
#include "platform/linux/dns/relayed_query.h"
#include "platform/linux/loop/loop.h"
#include "platform/linux/os/file_handle.h"

namespace es::dns {

// Where a task finds its name server. Programs use port 53, but this port belongs to the task, so
// the kernel changes the number on the way. This one is above those that the kernel gives to
// clients.
constexpr const char* kServerAddress = "127.0.0.11";
constexpr uint16_t kServerPort = 65'053;

struct Sockets {
  os::FileHandle datagrams;
  os::FileHandle streams;  // listens

  // In the network namespace of the calling thread. `inherited`: perhaps the socket for datagrams
  // of an earlier daemon, with the queries that have arrived since; anything else is closed.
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

  std::vector<wire::Endpoint> update(const std::vector<wire::NetworkFact>& facts,
                                     const std::vector<wire::FactId>& removed,
                                     wire::FactScope scope) {
    return names_.update(facts, removed, scope);
  }
  std::set<ServiceId> mark_node(NodeId node, bool is_lost) {
    return names_.mark_node(node, is_lost);
  }
  const NameTable& names() const { return names_; }
  const Counters& counters() const { return counters_; }
  // Queries that wait for other name servers
  size_t relayed() const { return static_cast<size_t>(ticket_.use_count() - 1); }
  size_t cached() const { return answers_.size(); }
  // Replaces an earlier one.
  void serve(TaskId task, Sockets sockets);
  // A process that lives as long as the task should hold a copy. Queries then wait there while no
  // daemon runs, and the next one inherits them. -1: the task is not served.
  int datagram_socket(TaskId task) const;
  void stop_serving(TaskId task);

 private:
  loop::Loop& loop_;
  const UpstreamOf upstream_;
  const std::shared_ptr<int> ticket_ = std::make_shared<int>();
  Counters counters_;
  NameTable names_;
  AnswerCache answers_;  // for all tasks
  std::map<TaskId, std::unique_ptr<TaskResolver>> tasks_;
};

}  // namespace es::dns
