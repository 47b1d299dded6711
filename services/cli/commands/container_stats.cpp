#include <map>

#include "services/cli/args/common_flags.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/document.h"
#include "services/cli/client/engine_client.h"
#include "services/cli/commands/all.h"
#include "services/cli/format/human.h"
#include "services/cli/format/listing.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

using Samples = std::map<std::string, Json>;  // by name

Result<Samples> take_samples(EngineClient& engine, std::vector<std::string> names) {
  const bool takes_all = names.empty();
  if (takes_all) {
    ES_TRY(const Json running, engine.get("/containers/json"));
    for (const Json& one : running) names.push_back(text_at(one, "/Id"));
  }
  Samples samples;
  for (const std::string& name : names) {
    const auto sample =
        engine.get("/containers/" + path_escape(name) + "/stats?stream=0&one-shot=1");
    if (!sample.ok() && !takes_all) return sample.error();
    if (sample.ok()) samples[text_at(*sample, "/name").erase(0, 1)] = *sample;
  }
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
  return {name, std::to_string(permille / 10) + "." + std::to_string(permille % 10) + "%",
          memory(number_at(now, "/memory_stats/usage") -
                 number_at(now, "/memory_stats/stats/inactive_file")) +
              " / " + memory(number_at(now, "/memory_stats/limit")),
          size_at(now, "/networks/eth0/rx_bytes") + " / " + size_at(now, "/networks/eth0/tx_bytes"),
          std::to_string(number_at(now, "/pids_stats/current"))};
}

}  // namespace

Result<int> container_stats(Call& call) {
  bool once = false;
  std::string format;
  std::vector<std::string> names;
  Syntax syntax(call, {"stats", "stats --no-stream 3kx9"});
  syntax.flag(once, "no-stream", "Print one sample and exit");
  declare_format(syntax, format);
  syntax.arguments(names, 0, SIZE_MAX);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(Samples before, take_samples(engine, names));
  do {
    sleep_for(seconds(1));
    ES_TRY(Samples now, take_samples(engine, names));
    Listing listing;
    listing.columns = {{"Name", "NAME", true, 16},
                       {"CPUPerc", "CPU %"},
                       {"MemUsage", "MEM USAGE / LIMIT"},
                       {"NetIO", "NET I/O"},
                       {"PIDs", "PIDS"}};
    for (const auto& [name, sample] : now)
      listing.rows.push_back(stats_row(name, before[name], sample));
    if (!once && call.console.is_terminal) call.console.out("\033[H\033[J");
    ES_CHECK(listing.print(call.console, format));
    before = std::move(now);
  } while (!once);
  return kExitSuccess;
}

}  // namespace es::cli
