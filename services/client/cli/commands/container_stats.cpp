#include <chrono>
#include <map>
#include <thread>

#include "core/base/printable.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/project_names.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/cli/format/container_name.h"
#include "services/client/cli/remote/board_selection.h"
#include "services/client/cli/remote/node_query.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/task_target.h"
#include "services/shared/json/json.h"
#include "services/shared/schema/usage.h"

namespace es::client::cli {

namespace {

constexpr const char* kSampleRequest = "/stats?stream=0&one-shot=1";
constexpr ptrdiff_t kPeakColumn = 3;
// A narrower terminal has no room for the traffic and the processes.
constexpr int kWideColumns = 110;

// The samples of a node are an object, by the IDs of the tasks. A task that has just ended is left
// out.
Result<Json> sample_node(const QueriedNode& node) {
  NodeReader reader(node);
  ES_TRY(const Json running, reader.get("/containers/json"));
  Json samples = Json::object();
  for (const Json& one : running) {
    const std::string id = text_at(one, "/Id");
    const auto sample = reader.get("/containers/" + path_escape(id) + kSampleRequest);
    if (sample.ok())
      samples[id] = *sample;
    else if (sample.error().code != Errc::kNotFound)
      return sample.error();
  }
  return samples;
}

// Like sample_node(), but only for those of `tasks` that run on the node.
Result<Json> sample_tasks(const QueriedNode& node, const std::vector<TaskTarget>& tasks) {
  Json samples = Json::object();
  for (const TaskTarget& task : tasks) {
    if (task.node != node.name) continue;
    const auto sample = task.client("inspect").get(task.path() + kSampleRequest);
    if (sample.ok())
      samples[task.id] = *sample;
    else if (sample.error().code != Errc::kNotFound && sample.error().code != Errc::kConflict)
      return sample.error();
  }
  return samples;
}

struct SampledTasks {
  std::vector<QueriedNode> nodes;
  std::vector<TaskTarget> tasks;  // empty: all of these nodes

  NodeAnswers sample() const {
    return ask_nodes(nodes, [this](const QueriedNode& node) {
      return tasks.empty() ? sample_node(node) : sample_tasks(node, tasks);
    });
  }
};

Result<SampledTasks> find_sampled_tasks(const Call& call, const std::vector<std::string>& names) {
  SampledTasks found;
  if (names.empty()) {
    ES_TRY(found.nodes, find_nodes(call));
  }
  for (const std::string& name : names) {
    ES_TRY(const auto tasks, find_tasks(call.endpoint, expand_service_name(call, name)));
    for (const TaskTarget& task : tasks) {
      found.tasks.push_back(task);
      if (std::ranges::count(found.nodes, task.node, &QueriedNode::name) == 0)
        found.nodes.push_back({task.node});
    }
  }
  return found;
}

std::vector<std::string> stats_row(const std::string& name, const Json& before, const Json& now) {
  const auto delta = [&](const char* pointer) {
    return std::max<int64_t>(number_at(now, pointer) - number_at(before, pointer), 0);
  };
  const auto memory = [](int64_t bytes) {
    return human_memory(static_cast<uint64_t>(std::max<int64_t>(bytes, 0)));
  };
  const int64_t permille = delta("/cpu_stats/cpu_usage/total_usage") *
                           number_at(now, "/cpu_stats/online_cpus") /
                           (delta("/cpu_stats/system_cpu_usage") / 1'000 + 1);
  return {name,
          std::to_string(permille / 10) + "." + std::to_string(permille % 10) + "%",
          memory(number_at(now, "/memory_stats/usage") -
                 number_at(now, "/memory_stats/stats/inactive_file")) +
              " / " + memory(number_at(now, "/memory_stats/limit")),
          size_at(now, "/networks/eth0/rx_bytes") + " / " + size_at(now, "/networks/eth0/tx_bytes"),
          size_at(now, "/blkio_stats/io_service_bytes_recursive/0/value") + " / " +
              size_at(now, "/blkio_stats/io_service_bytes_recursive/1/value"),
          std::to_string(number_at(now, "/pids_stats/current"))};
}

std::string memory_cell(int64_t bytes) {
  return bytes > 0 ? human_memory(static_cast<uint64_t>(bytes)) : "--";
}

// Takes a second. A worker knows no peaks, and shows the rest.
schema::SiteUsage await_usage(const Call& call) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  auto usage = read_as<schema::SiteUsage>(EngineClient(call.endpoint).get("/edgeswarm/v1/usage"));
  std::this_thread::sleep_until(end);
  return std::move(usage).value_or({});
}

void add_peak_cells(const schema::SiteUsage& usage, const std::string& task,
                    std::vector<std::string>& row) {
  const auto service = std::ranges::find_if(usage.services, [&](const schema::ServiceUsage& one) {
    return one.task_peak_bytes.contains(task);
  });
  const bool is_known = service != usage.services.end();
  row.insert(row.begin() + kPeakColumn,
             {memory_cell(is_known ? service->task_peak_bytes.at(task) : 0),
              memory_cell(is_known ? service->reserved_memory_bytes : 0)});
}

// A node that has restarted has forgotten the last run, and the cluster has the peak of several.
void add_job_rows(const schema::SiteUsage& usage, Listing& listing) {
  for (const schema::ServiceUsage& job : usage.services) {
    if (!job.is_job || !job.task_peak_bytes.empty() || job.peak_memory_bytes == 0) continue;
    std::vector<std::string> row(listing.columns.size(), "--");
    row[0] = one_line(job.name) + " (ended)";
    row[kPeakColumn] =
        memory_cell(job.last_run_bytes > 0 ? job.last_run_bytes : job.peak_memory_bytes);
    row[kPeakColumn + 1] = memory_cell(job.reserved_memory_bytes);
    listing.rows.push_back(std::move(row));
  }
}

Listing stats_listing(const NodeAnswers& before, const NodeAnswers& now,
                      const schema::SiteUsage& usage, bool is_brief) {
  Listing listing;
  listing.columns = {{"Name", "NAME", true, 16},
                     {"CPUPerc", "CPU %"},
                     {"MemUsage", is_brief ? "MEM / LIMIT" : "MEM USAGE / LIMIT"},
                     {"MemPeak", "PEAK"},
                     {"MemReserved", is_brief ? "RESV" : "RESERVED"},
                     {"NetIO", "NET I/O"},
                     {"BlockIO", "BLOCK I/O"},
                     {"PIDs", "PIDS"}};
  std::map<std::string, Json> earlier_samples;  // by node
  for (const auto& [node, samples] : before.documents) earlier_samples[node] = samples;
  for (const auto& [node, samples] : now.documents) {
    for (const auto& [id, sample] : samples.items()) {
      const std::string name = one_line(text_at(sample, "/name")).erase(0, 1);
      listing.rows.push_back(stats_row(is_brief ? brief_container_name(name, id) : name,
                                       earlier_samples[node][id], sample));
      add_peak_cells(usage, id, listing.rows.back());
      listing.rows.back().push_back(node);
    }
  }
  if (!now.documents.empty() && !now.documents.front().first.empty())
    listing.columns.push_back({"Node", "NODE", true, 12});
  add_job_rows(usage, listing);
  listing.sort_by("Name");
  return listing;
}

}  // namespace

Result<int> container_stats(Call& call) {
  bool once = false;
  std::string format;
  Syntax syntax(call, {"stats", "stats web", "stats --no-stream web.2 shop_db"});
  syntax.flag(once, "no-stream", "Print one sample and exit");
  declare_format(syntax, format);
  auto& names = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  if (!names.empty()) ES_CHECK(select_manager(call));
  ES_TRY(SampledTasks sampled, find_sampled_tasks(call, names));
  for (NodeAnswers before = sampled.sample();;) {
    if (once || names.empty()) ES_CHECK(before.check());
    schema::SiteUsage usage = await_usage(call);
    // Scripts, and those who name tasks, get only tasks that run.
    if (!names.empty() || !format.empty()) {
      for (schema::ServiceUsage& service : usage.services) service.is_job = false;
    }
    if (once) {  // does not wait for a silent node twice
      std::erase_if(sampled.nodes, [&](const QueriedNode& node) {
        return std::ranges::none_of(before.documents,
                                    [&](const auto& one) { return one.first == node.name; });
      });
    } else if (auto current = find_sampled_tasks(call, names); current.ok()) {
      sampled = std::move(*current);
    } else if (current.error().code != Errc::kConflict) {  // between two tasks
      return current.error();
    }
    NodeAnswers now = sampled.sample();
    if (!once && call.console.is_terminal) call.console.out("\033[H\033[J");
    const bool is_brief = call.console.is_terminal && format.empty();
    Listing listing = stats_listing(before, now, usage, is_brief);
    if (is_brief && call.console.columns < kWideColumns) {
      for (ListingColumn& column : listing.columns)
        column.in_table = column.field != "NetIO" && column.field != "PIDs";
    }
    ES_CHECK(listing.print(call.console, format));
    const int code = now.report(call.console);
    if (once) return std::max(code, before.report(call.console));
    before = std::move(now);
  }
}

}  // namespace es::client::cli
