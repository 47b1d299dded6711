#pragma once
// NodeUsage: the resources that the tasks of a node use. The tables update it with every change of
// a task, so that placing a task does not require adding up all tasks of a node. For the changes of
// a draft, it contains differences, which can be negative.

#include <cstdint>
#include <map>

#include "core/base/id.h"
#include "core/model/cluster.h"
#include "core/model/resources.h"
#include "core/model/task.h"

namespace es::state {

struct NodeUsage {
  // The tasks of one service that reserve no memory.
  struct Unreserved {
    int64_t count = 0;
    int64_t guessed_bytes = 0;
  };

  Resources reserved;      // by the tasks that hold their reservation
  int64_t held_count = 0;  // the number of these tasks
  // How many of them should run. The spread does not count tasks that are being stopped.
  int64_t task_count = 0;
  int64_t specified_memory_bytes = 0;           // of those, by their specifications alone
  std::map<ServiceId, Unreserved> unreserved;   // among those
  int64_t disconnected_count = 0;               // how many of them may resume
  std::map<ServiceId, int64_t> service_counts;  // task_count by service; never 0
  std::map<PortKey, int64_t> host_ports;        // how many tasks have it; never 0

  void add(const Task& task) { count(task, 1); }
  void remove(const Task& task) { count(task, -1); }

  // Returns the sum of state::expected_memory_bytes() of the tasks that should run.
  int64_t expected_memory_bytes(const Cluster* cluster) const;
  int64_t count_of(ServiceId service) const { return count_in(service_counts, service); }
  int64_t count_of(const PortKey& host_port) const { return count_in(host_ports, host_port); }

 private:
  template <class Key>
  static int64_t count_in(const std::map<Key, int64_t>& counts, const Key& key) {
    const auto it = counts.find(key);
    return it == counts.end() ? 0 : it->second;
  }
  void count(const Task& task, int sign);
};

}  // namespace es::state
