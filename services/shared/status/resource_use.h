#pragma once
// How much of a node's memory, disk and processors is in use, according to its readings.

#include <optional>

#include "services/shared/schema/overview.h"

namespace es::status {

struct Use {
  int64_t used_bytes = 0;
  int64_t total_bytes = 0;  // above 0

  int64_t available_bytes() const { return total_bytes - used_bytes; }
  double ratio() const {
    return static_cast<double>(used_bytes) / static_cast<double>(total_bytes);
  }
};

// These functions return nothing if the node has not answered, or cannot measure the value.
std::optional<Use> memory_use(const schema::NodeOverview& node);
std::optional<Use> disk_use(const schema::NodeOverview& node);
std::optional<int64_t> temperature_millicelsius(const schema::NodeOverview& node);
// Returns the busy part of a node's processors between two of its readings, from 0 to 1.
std::optional<double> cpu_use(const schema::NodeOverview& before, const schema::NodeOverview& now);

}  // namespace es::status
