#include "services/cli/args/advice.h"

#include <algorithm>
#include <array>

namespace es::cli {

namespace {

// Bounds the quadratic cost of edit_distance(). Must exceed the longest command, flag and key.
constexpr size_t kMaxComparedBytes = 64;

// Counts insertions, deletions, replacements, and swaps of neighbours (optimal string alignment).
size_t edit_distance(std::string_view a, std::string_view b) {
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

constexpr std::string_view kRegistryAdvice =
    "edgeswarm only pulls from registries; use Docker or skopeo for this";
constexpr std::string_view kBuildAdvice =
    "building images is not supported; "
    "build the image elsewhere and load it with `edgeswarm image load`";
constexpr std::string_view kContainerAdvice =
    "containers run only as tasks of services; list them with `edgeswarm node ps`";
constexpr std::string_view kStopAdvice =
    "use `edgeswarm service scale` to stop tasks, for example with web=0";
constexpr std::string_view kRestartAdvice =
    "use `edgeswarm service update --force` to replace the tasks of a service";

// `docker image X` and `docker container X` are mostly the same as `docker X`, and are not listed
// again.
constexpr std::array kDockerCommands{

    DockerCommand{"run", "use `edgeswarm service create`"},
    DockerCommand{"create", "use `edgeswarm service create`"},
    DockerCommand{"update", "use `edgeswarm service update`"},
    DockerCommand{"rm", "use `edgeswarm service rm`"},
    DockerCommand{"pause", kStopAdvice},
    DockerCommand{"unpause", kStopAdvice},
    DockerCommand{"start", kRestartAdvice},
    DockerCommand{"restart", kRestartAdvice},
    DockerCommand{"diff", kContainerAdvice},
    DockerCommand{"export", kContainerAdvice},
    DockerCommand{"rename", kContainerAdvice},
    DockerCommand{"port", "use `edgeswarm service ls`"},

    DockerCommand{"import", "use `edgeswarm image load` with an archive from `docker save`"},
    DockerCommand{"push", kRegistryAdvice},
    DockerCommand{"search", kRegistryAdvice},
    DockerCommand{"manifest", kRegistryAdvice},
    DockerCommand{"trust", kRegistryAdvice},
    DockerCommand{"build", kBuildAdvice},
    DockerCommand{"buildx", kBuildAdvice},
    DockerCommand{"builder", kBuildAdvice},
    DockerCommand{"commit", kBuildAdvice},

    DockerCommand{"compose", "use `edgeswarm stack deploy`"},
    DockerCommand{"network connect", "use `edgeswarm service update --network-add`"},
    DockerCommand{"network disconnect", "use `edgeswarm service update --network-rm`"},
    DockerCommand{"plugin", "plugins are not supported"},
    DockerCommand{"context", "select a daemon with -H or $EDGESWARM_HOST"},
    DockerCommand{"system prune",
                  "use `edgeswarm image prune`, `network prune` and `volume prune`"},
};

}  // namespace

std::optional<std::string> closest_match(std::string_view given,
                                         const std::vector<std::string>& candidates) {
  if (given.size() > kMaxComparedBytes) return std::nullopt;
  std::optional<std::string> best;
  size_t best_distance = std::max<size_t>(given.size() / 3, 1) + 1;
  for (const std::string& candidate : candidates) {
    // A prefix of a candidate counts as close, no matter how much is missing: "--replica",
    // "--constr".
    const bool is_prefix = given.size() >= 3 && candidate.starts_with(given);
    const size_t distance = is_prefix ? std::min<size_t>(1, candidate.size() - given.size())
                                      : edit_distance(given, candidate);
    if (distance >= best_distance) continue;
    best = candidate;
    best_distance = distance;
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
