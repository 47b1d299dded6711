#include <map>

#include "core/base/printable.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/console/listing.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/task_target.h"
#include "services/client/progress/wait.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

namespace {

using Samples = std::map<std::string, Json>;  // by name

// OpenSSH's server allows ten sessions on a connection.
constexpr size_t kMaxSampledNodes = 8;  // at a time

// Without names: the containers of this node.
Result<std::vector<TaskTarget>> find_sampled_tasks(const std::string& endpoint,
                                                   const std::vector<std::string>& names) {
  std::vector<TaskTarget> tasks;
  if (names.empty()) {
    ES_TRY(const Json running, EngineClient(endpoint).get("/containers/json"));
    for (const Json& one : running) tasks.push_back({endpoint, text_at(one, "/Id")});
  }
  for (const std::string& name : names) {
    ES_TRY(const auto found, find_tasks(endpoint, name));
    tasks.insert(tasks.end(), found.begin(), found.end());
  }
  return tasks;
}

// A task that has just ended is left out.
Result<Samples> sample_node(const std::vector<TaskTarget>& tasks) {
  Samples samples;
  for (const TaskTarget& task : tasks) {
    const auto sample = task.client("inspect").get(task.path() + "/stats?stream=0&one-shot=1");
    if (sample.ok())
      samples[text_at(*sample, "/name").erase(0, 1)] = *sample;
    else if (sample.error().code != Errc::kNotFound && sample.error().code != Errc::kConflict)
      return sample.error();
  }
  return samples;
}

// Asks the nodes at the same time, so that silent ones delay the others only once. Adds an error to
// `errors` for each of them.
Samples take_samples(const std::vector<TaskTarget>& tasks, std::vector<Error>& errors) {
  std::map<std::string, std::vector<TaskTarget>> by_node;
  for (const TaskTarget& task : tasks) by_node[task.node].push_back(task);
  Samples samples;
  loop::Loop loop;
  loop::Mailbox mailbox(loop, by_node.size() + 1);
  loop::Jobs jobs([&](std::function<void()> work) { mailbox.post(std::move(work)); },
                  kMaxSampledNodes);
  for (const auto& node : by_node) {
    jobs.start<Samples>([&node](const loop::Job&) { return sample_node(node.second); },
                        [&](Result<Samples> taken) {
                          if (taken.ok())
                            samples.merge(*taken);
                          else
                            errors.push_back(taken.error());
                          if (jobs.count() == 0) loop.stop();
                        });
  }
  if (jobs.count() > 0) loop.run();
  return samples;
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

}  // namespace

Result<int> container_stats(Call& call) {
  bool once = false;
  std::string format;
  Syntax syntax(call, {"stats", "stats web", "stats --no-stream web.2 shop_db"});
  syntax.flag(once, "no-stream", "Print one sample and exit");
  declare_format(syntax, format);
  auto& names = syntax.arguments(0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  ES_TRY(std::vector<TaskTarget> tasks, find_sampled_tasks(call.endpoint, names));
  std::vector<Error> errors;
  Samples before = take_samples(tasks, errors);
  do {
    sleep_for(seconds(1));
    if (once) {  // does not wait for a silent node twice
      std::erase_if(tasks, [&](const TaskTarget& task) {
        return std::ranges::none_of(
                   before, [&](const auto& one) { return one.first.ends_with(task.id); }) &&
               !task.is_local;
      });
    } else {
      errors.clear();
      auto current = find_sampled_tasks(call.endpoint, names);
      if (current.ok())
        tasks = std::move(*current);
      else if (current.error().code != Errc::kConflict)  // between two tasks
        return current.error();
    }
    Samples now = take_samples(tasks, errors);
    Listing listing;
    listing.columns = {{"Name", "NAME", true, 16},        {"CPUPerc", "CPU %"},
                       {"MemUsage", "MEM USAGE / LIMIT"}, {"NetIO", "NET I/O"},
                       {"BlockIO", "BLOCK I/O"},          {"PIDs", "PIDS"}};
    for (const auto& [name, sample] : now)
      listing.rows.push_back(stats_row(name, before[name], sample));
    if (!once && call.console.is_terminal) call.console.out("\033[H\033[J");
    ES_CHECK(listing.print(call.console, format));
    for (const Error& error : errors)
      call.console.err("edgeswarm: " + one_line(error.message) + "\n");
    before = std::move(now);
  } while (!once);
  return errors.empty() ? kExitSuccess : kExitFailure;
}

}  // namespace es::client::cli
