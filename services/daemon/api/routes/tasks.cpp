// /tasks

#include "core/base/utf8.h"
#include "core/model/job_schedule.h"
#include "core/state/dirty.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/list_response.h"
#include "services/daemon/api/views.h"

namespace es::daemon::api {

namespace {

constexpr std::string_view kUpToDate = "_up-to-date";  // for the progress display of Docker's CLI

// Like Docker's daemon, replaces names of services and nodes by IDs. Errors: kNotFound, kInvalid.
Status resolve_names(const Backends& backends, Filters& filters) {
  const state::Tables& tables = *backends.cluster.tables();
  std::vector<std::string> services;
  for (const std::string& text : filters.values("service")) {
    ES_TRY(const auto service, find_service(tables, text));
    services.push_back(service->id.to_string());
  }
  std::vector<std::string> nodes;
  for (const std::string& text : filters.values("node")) {
    if (text == "self") {
      nodes.push_back(backends.membership.status().node.to_string());
      continue;
    }
    ES_TRY(const auto node, find_node(tables, text));
    nodes.push_back(node->id.to_string());
  }
  if (!services.empty()) filters.set("service", std::move(services));
  if (!nodes.empty()) filters.set("node", std::move(nodes));
  for (const std::string& text : filters.values("desired-state")) {
    TaskState state{};
    if (!from_string(text, state))
      return invalid("invalid desired-state filter: '" + shortened(text, 64) + "'");
  }
  return {};
}

bool is_up_to_date(const state::Tables& tables, const Service* service, const Task& task) {
  // A scheduled job keeps the tasks of earlier runs, and an update does not replace its tasks.
  if (service != nullptr && service->job_status && service->spec.labels.contains(kScheduleLabel))
    return task.job_iteration.value_or(0) == service->job_status->iteration.index;
  return service != nullptr && !state::is_dirty(*service, task, tables.node(task.node_id).get());
}

bool passes_filters(const state::Tables& tables, const Filters& filters, const Task& task) {
  static const Labels kNoLabels;
  const auto service = tables.service(task.service_id);
  return filters.matches_prefix("name", full_task_name(task)) &&
         filters.matches_prefix("id", task.id.to_string()) &&
         filters.matches_exactly("service", task.service_id.to_string()) &&
         filters.matches_exactly("node", task.node_id.to_string()) &&
         filters.matches_exactly("desired-state", to_string(task.desired_state)) &&
         filters.matches_exactly("runtime", "container") &&
         filters.matches_labels("label", service ? service->spec.labels : kNoLabels) &&
         (!filters.has(kUpToDate) || is_up_to_date(tables, service.get(), task));
}

void list_tasks(const CallPtr& call) {
  ES_REPLY_TRY(Filters filters, call,
               Filters::parse(call->query("filters"), {"id", "name", "label", "service", "node",
                                                       "desired-state", "runtime", kUpToDate}));
  ES_REPLY_CHECK(call, resolve_names(*call, filters));
  const state::Tables& tables = *call->cluster.tables();
  const NodeId self = call->membership.status().node;
  std::vector<state::Ref<Task>> tasks;
  for (const auto& [id, task] : tables.rows<Task>()) {
    if (passes_filters(tables, filters, *task)) tasks.push_back(task);
  }
  const size_t count = tasks.size();
  reply_list(call, count,
             [backends = Backends(*call), self, tasks = std::move(tasks)](size_t index) {
               return task_view(backends, self, *tasks[index]);
             });
}

void inspect_task(const CallPtr& call) {
  ES_REPLY_TRY(const auto task, call, find_task(*call->cluster.tables(), call->argument(0)));
  call->reply(task_view(*call, call->membership.status().node, *task));
}

constexpr std::array kTaskRoutes{
    Route{"GET", "/tasks", Access::kLinearizable, list_tasks},
    Route{"GET", "/tasks/{}", Access::kLinearizable, inspect_task},
};

}  // namespace

std::span<const Route> task_routes() { return kTaskRoutes; }

}  // namespace es::daemon::api
