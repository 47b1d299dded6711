#include "services/cli/advice.h"

#include <algorithm>
#include <array>

namespace es::cli {

namespace {

constexpr size_t kMaxCompared = 64;  // for a mistyped word

// Counts insertions, deletions, replacements, and swaps of neighbours (optimal string alignment).
size_t distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<size_t>> cost(a.size() + 1, std::vector<size_t>(b.size() + 1));
  for (size_t i = 0; i <= a.size(); ++i) cost[i][0] = i;
  for (size_t j = 0; j <= b.size(); ++j) cost[0][j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replaced = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({replaced, cost[i - 1][j] + 1, cost[i][j - 1] + 1});
      const bool are_swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (are_swapped) cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost[a.size()][b.size()];
}

struct DockerCommand {
  std::string_view name;
  std::string_view advice;
};

constexpr std::string_view kRegistries =
    "registries are not supported yet; load images with `edgeswarm image load`";
constexpr std::string_view kBuilds =
    "building images is not supported; build the image elsewhere and load it with `edgeswarm image "
    "load`";
constexpr std::string_view kImageDetails = "not supported yet; `edgeswarm image ls` lists images";
constexpr std::string_view kContainers =
    "containers run only as tasks of services; list them with `edgeswarm node ps`";
constexpr std::string_view kExec = "running commands in containers is not supported yet";
constexpr std::string_view kStatistics =
    "not supported yet; `edgeswarm node ps` lists the tasks of a node";
constexpr std::string_view kStop =
    "use `edgeswarm service scale` to stop tasks, for example with web=0";
constexpr std::string_view kRestart =
    "use `edgeswarm service update --force` to replace the tasks of a service";
constexpr std::string_view kEvents =
    "not supported yet; use `docker events` with the daemon's socket";
constexpr std::string_view kAutolock = "autolock is not supported yet";
constexpr std::string_view kInfo = "use `edgeswarm info`";
constexpr std::string_view kStacks =
    "not supported yet; use `docker stack deploy` with the daemon's socket";

// `docker image X` and `docker container X` are mostly the same as `docker X`, and are not listed
// again.
constexpr std::array kDockerCommands{
    DockerCommand{
        "swarm",
        "use `edgeswarm init`, `edgeswarm join`, `edgeswarm join-token` or `edgeswarm leave`"},
    DockerCommand{"swarm init", "use `edgeswarm init`"},
    DockerCommand{"swarm join", "use `edgeswarm join`"},
    DockerCommand{"swarm join-token", "use `edgeswarm join-token`"},
    DockerCommand{"swarm leave", "use `edgeswarm leave`"},
    DockerCommand{"swarm ca", "replacing the certificate authority is not supported yet"},
    DockerCommand{"swarm unlock", kAutolock},
    DockerCommand{"swarm unlock-key", kAutolock},
    DockerCommand{"swarm update", "changing the settings of a cluster is not supported yet"},

    DockerCommand{"run", "use `edgeswarm service create`"},
    DockerCommand{"create", "use `edgeswarm service create`"},
    DockerCommand{"ps", "use `edgeswarm node ps` or `edgeswarm service ps`"},
    DockerCommand{"logs", "use `edgeswarm service logs`"},
    DockerCommand{"inspect", "use `edgeswarm service inspect` or `edgeswarm node inspect`"},
    DockerCommand{"update", "use `edgeswarm service update`"},
    DockerCommand{"rm", "use `edgeswarm service rm`"},
    DockerCommand{"stop", kStop},
    DockerCommand{"kill", kStop},
    DockerCommand{"pause", kStop},
    DockerCommand{"unpause", kStop},
    DockerCommand{"start", kRestart},
    DockerCommand{"restart", kRestart},
    DockerCommand{"exec", kExec},
    DockerCommand{"attach", "use `edgeswarm service logs --follow`"},
    DockerCommand{"cp",
                  "copying files is not supported yet; use `edgeswarm service create --mount`"},
    DockerCommand{"top", kStatistics},
    DockerCommand{"stats", kStatistics},
    DockerCommand{"wait",
                  "use `edgeswarm service create --mode replicated-job`, which waits for the job"},
    DockerCommand{"container", kContainers},
    DockerCommand{"diff", kContainers},
    DockerCommand{"export", kContainers},
    DockerCommand{"rename", kContainers},
    DockerCommand{"port", "use `edgeswarm service ls`"},

    DockerCommand{"images", "use `edgeswarm image ls`"},
    DockerCommand{"load", "use `edgeswarm image load`"},
    DockerCommand{"rmi", "use `edgeswarm image rm`"},
    DockerCommand{"tag", "use `edgeswarm image tag`"},
    DockerCommand{"image inspect", kImageDetails},
    DockerCommand{"image prune", "not supported yet; use `edgeswarm image rm`"},
    DockerCommand{"history", kImageDetails},
    DockerCommand{"save", "saving images is not supported yet"},
    DockerCommand{"import", "use `edgeswarm image load` with an archive from `docker save`"},
    DockerCommand{"pull", kRegistries},
    DockerCommand{"push", kRegistries},
    DockerCommand{"search", kRegistries},
    DockerCommand{"login", kRegistries},
    DockerCommand{"logout", kRegistries},
    DockerCommand{"manifest", kRegistries},
    DockerCommand{"trust", kRegistries},
    DockerCommand{"build", kBuilds},
    DockerCommand{"buildx", kBuilds},
    DockerCommand{"builder", kBuilds},
    DockerCommand{"commit", kBuilds},

    DockerCommand{"stack", kStacks},
    DockerCommand{"compose", kStacks},
    DockerCommand{"network connect", "use `edgeswarm service update --network-add`"},
    DockerCommand{"network disconnect", "use `edgeswarm service update --network-rm`"},
    DockerCommand{"plugin", "plugins are not supported"},
    DockerCommand{"context", "select a daemon with -H or $EDGESWARM_HOST"},
    DockerCommand{"events", kEvents},
    DockerCommand{"system", kInfo},
    DockerCommand{"system events", kEvents},
    DockerCommand{"system df", "disk usage is not reported yet"},
    DockerCommand{"system prune",
                  "not supported yet; use `edgeswarm image rm` and `edgeswarm service rm`"},
};

}  // namespace

std::optional<std::string> nearest(std::string_view given,
                                   const std::vector<std::string>& candidates) {
  if (given.size() > kMaxCompared) return std::nullopt;
  std::optional<std::string> best;
  size_t best_distance = std::max<size_t>(given.size() / 3, 1) + 1;
  for (const std::string& candidate : candidates) {
    // The beginning of a candidate counts as close, no matter how much is missing: "--replica" and
    // "--constr".
    const bool is_begun = given.size() >= 3 && candidate.starts_with(given);
    const size_t one = is_begun ? std::min<size_t>(1, candidate.size() - given.size())
                                : distance(given, candidate);
    if (one >= best_distance) continue;
    best = candidate;
    best_distance = one;
  }
  return best;
}

std::string_view advice_for_docker_command(std::string_view command) {
  const auto* const found = std::ranges::find(kDockerCommands, command, &DockerCommand::name);
  if (found != kDockerCommands.end()) return found->advice;
  for (const std::string_view group : {"image ", "container "}) {
    if (command.starts_with(group)) return advice_for_docker_command(command.substr(group.size()));
  }
  return {};
}

}  // namespace es::cli
