#include "services/client/dashboard/service_use.h"

#include <algorithm>

#include "services/shared/json/json.h"

namespace es::client {

ServiceUses present_use(const schema::Overview& before, const schema::Overview& now) {
  ServiceUses uses;
  for (const schema::NodeOverview& node : now.nodes) {
    if (!node.readings) continue;
    const auto earlier = std::ranges::find(before.nodes, node.id, &schema::NodeOverview::id);
    const wire::NodeReadings none;
    const wire::NodeReadings& old =
        earlier != before.nodes.end() && earlier->readings ? *earlier->readings : none;
    const int64_t elapsed_us = (node.readings->time - old.time).ns / 1'000;
    for (const wire::TaskReadings& task : node.readings->tasks) {
      const auto known = std::ranges::find(node.tasks, task.task, &schema::TaskOverview::id);
      if (known == node.tasks.end()) continue;
      ServiceUse& use = uses[known->service];
      use.memory_kib += task.memory_bytes.value_or(0) / 1'024;
      const auto then = std::ranges::find(old.tasks, task.task, &wire::TaskReadings::task);
      if (then == old.tasks.end() || !then->cpu_ns || !task.cpu_ns || elapsed_us <= 0) continue;
      // A restart in place begins to count anew.
      use.cpu_millicores = use.cpu_millicores.value_or(0) +
                           std::max<int64_t>(*task.cpu_ns - *then->cpu_ns, 0) / elapsed_us;
    }
  }
  return uses;
}

void add_past_use(const wire::ReadingsHistory& history, size_t minutes_ago, ServiceUses& to) {
  constexpr size_t kMinutesOfSample = wire::kServiceSampleInterval.ns / wire::kSampleInterval.ns;
  const size_t age = minutes_ago < history.last_service_minutes
                         ? 0
                         : 1 + (minutes_ago - history.last_service_minutes) / kMinutesOfSample;
  for (const wire::ServiceSamples& one : history.services) {
    if (age >= std::min(one.memory_kib.size(), one.cpu_millicores.size())) continue;
    ServiceUse& use = to[one.service];
    use.memory_kib += one.memory_kib[one.memory_kib.size() - 1 - age];
    use.cpu_millicores =
        use.cpu_millicores.value_or(0) + one.cpu_millicores[one.cpu_millicores.size() - 1 - age];
  }
}

std::string use_text(const ServiceUses& uses) {
  json::Json document = json::Json::object();
  for (const auto& [name, use] : uses)
    document[name] = {use.memory_kib,
                      use.cpu_millicores ? json::Json(*use.cpu_millicores) : json::Json()};
  return json::print(document);
}

}  // namespace es::client
