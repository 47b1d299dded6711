#pragma once
// LoneManager: the first manager of a cluster without a driver. The test acts as its disk and its
// clock.

#include <deque>
#include <string>
#include <vector>

#include "core/node/local_node.h"
#include "tests/sim/disk.h"

namespace es::node {

struct LoneManager {
  // `incarnation`: that of its first start in the first objects; 0: they have none.
  explicit LoneManager(uint64_t incarnation = 0);

  void step(EventBody body);
  // Completes writes until there are none.
  void complete_writes();
  void write_one();
  // Removes the oldest write without making it durable.
  uint64_t take_write();
  void run(Duration time);
  // The oldest write fails, and the disk with it.
  void fail_write(const std::string& why);

  void create_service(const std::string& name, size_t padding_bytes = 0);
  // Delivers a message from another manager.
  void receive(Body body);

  std::unique_ptr<LocalNode> node;
  NodeId other;
  Instant now{0};
  sim::Schedule schedule;
  sim::Disk disk{schedule, {}};
  std::deque<Persist> writes;         // pending
  std::vector<ports::Batch> batches;  // of the last step
  std::vector<std::string> lines;
  // Replies to boards that ask to join. All signing requests succeed at once
  std::vector<wire::JoinReply> join_replies;
  int reopens = 0;  // how often the node asked to reopen the store
  int results = 0;
  int refusals = 0;
  std::string last_refusal;
  uint64_t last_request = 0;
};

}  // namespace es::node
