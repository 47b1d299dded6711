#include "services/cli/args/advice.h"

#include <algorithm>
#include <array>

namespace es::cli {

namespace {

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

std::string_view advice_for_docker_command(std::string_view command) {
  const auto* const found = std::ranges::find(kDockerCommands, command, &DockerCommand::name);
  if (found != kDockerCommands.end()) return found->advice;
  for (const std::string_view group : {"image ", "container "}) {
    if (command.starts_with(group)) return advice_for_docker_command(command.substr(group.size()));
  }
  return {};
}

}  // namespace es::cli
