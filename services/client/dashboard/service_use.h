#pragma once
// What the tasks of each service use together, for the dashboard's table and plots.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "services/shared/schema/overview.h"

namespace es::client {

struct ServiceUse {
  int64_t memory_kib = 0;
  std::optional<int64_t> cpu_millicores = {};  // unknown until there are two readings
};
using ServiceUses = std::map<std::string, ServiceUse>;  // by the name of the service

// Returns the use between two polls.
ServiceUses present_use(const schema::Overview& before, const schema::Overview& now);

// Adds a node's share, as of so many of its samples ago.
void add_past_use(const wire::ReadingsHistory& history, size_t minutes_ago, ServiceUses& to);

// Returns {NAME: [KiB, millicores]}.
std::string use_text(const ServiceUses& uses);

}  // namespace es::client
