#include "services/client/cli/args/advice.h"

#include <algorithm>
#include <vector>

#include "core/base/closest_match.h"
#include "core/base/text.h"
#include "services/client/cli/commands.h"

namespace es::client::cli {

namespace {

struct DockerCommand {
  std::string_view names;  // comma-separated
  std::string_view advice;
};

// `docker image X` and `docker container X` are mostly the same as `docker X`, and are not listed
// again.
constexpr DockerCommand kDockerCommands[] = {
    {"run",
     "use `edgeswarm stack run SERVICE COMMAND`, or for a new service `edgeswarm service create`"},
    {"create", "use `edgeswarm service create`"},
    {"update", "use `edgeswarm service update`"},
    {"rm", "use `edgeswarm service rm`"},
    {"pause", "use `edgeswarm service scale SERVICE=0`"},
    {"unpause,start", "use `edgeswarm service scale SERVICE=1`"},
    {"diff,export,rename",
     "containers run only as tasks of services; list them with `edgeswarm node ps`"},
    {"push,search,manifest,trust",
     "edgeswarm only pulls from registries; use Docker or skopeo for this"},
    {"build,buildx,builder,commit",
     "building images is not supported; "
     "`edgeswarm stack deploy --build` has this machine's Docker or Podman do it"},
    {"context inspect,context show", "use `edgeswarm context ls`"},
    {"port", "use `edgeswarm service ls`"},
    {"import", "use `edgeswarm image load` with an archive from `docker save`"},
    {"compose", "use `edgeswarm stack deploy`"},
    {"network connect", "use `edgeswarm service update --network-add`"},
    {"network disconnect", "use `edgeswarm service update --network-rm`"},
    {"plugin", "plugins are not supported"},
    {"system prune", "use `edgeswarm image prune`, `network prune` and `volume prune`"},
};

// What users of Compose, kubectl and systemctl type, and the command that does it here.
struct Habit {
  std::string_view names;    // comma-separated
  std::string_view command;  // without "edgeswarm"
};

constexpr Habit kHabits[] = {
    {"service restart,service reload,service redeploy,stack restart,compose restart,reload,"
     "rollout,rollout restart",
     "service update --force SERVICE"},
    {"service stop,service pause,service disable,service kill,disable", "service scale SERVICE=0"},
    {"service start,service unpause,service enable,enable", "service scale SERVICE=1"},
    {"service status,service tasks,rollout status,task,tasks,pod,pods,get pod,get pods",
     "service ps SERVICE"},
    {"service exec,service shell,service ssh,stack exec,compose exec,shell,ssh",
     "exec SERVICE COMMAND"},
    {"service cp,compose cp", "cp SERVICE:PATH ."},
    {"service top,compose top", "top SERVICE"},
    {"service stats,compose stats", "stats SERVICE"},
    {"service edit,service set,edit,patch,set", "service update SERVICE"},
    {"service undo,service revert,rollout undo", "service rollback SERVICE"},
    {"rollback,undo,revert,stack undo,stack revert", "stack rollback STACK"},
    {"stack releases,rollout history", "stack history STACK"},
    {"describe", "service inspect --pretty SERVICE"},
    {"expose", "service update --publish-add PORT SERVICE"},
    {"delete", "service rm SERVICE"},
    {"ls,list,get,get all,get deployments,get services,get svc", "service ls"},
    {"up,compose up", "stack deploy"},
    {"apply,service deploy,stack apply,stack create,stack update", "stack deploy -c FILE STACK"},
    {"stack diff", "stack deploy --dry-run -c FILE STACK"},
    {"down,compose down", "stack rm STACK"},
    {"stack status,compose ps", "stack ps STACK"},
    {"stack inspect", "stack services STACK"},
    {"compose logs", "stack logs STACK"},
    {"compose ls", "stack ls"},
    {"compose run", "stack run SERVICE COMMAND"},
    {"compose stop", "stack stop STACK"},
    {"compose start", "stack start STACK"},
    {"compose config,stack validate", "stack config -c FILE"},
    {"get node,get nodes,node status,swarm ls,swarm status", "node ls"},
    {"describe node", "node inspect --pretty NODE"},
    {"drain,node drain", "node update --availability drain NODE"},
    {"cordon,node cordon,node pause", "node update --availability pause NODE"},
    {"uncordon,node uncordon,node activate", "node update --availability active NODE"},
    {"label,node label", "node update --label-add KEY=VALUE NODE"},
    {"node join", "join TOKEN"},
    {"node leave", "leave"},
    {"token,swarm token", "join-token worker"},
    {"cluster,cluster-info,swarm info,swarm inspect", "info"},
    {"cluster create,cluster init,swarm create", "init"},
    {"get events", "events"},
    {"backup status", "backup schedule"},
    {"backup rm,backup remove,backup delete,backup stop", "backup schedule none"},
    {"backup restore", "restore FILE"},
    {"backup verify,backup check,backup test,backup validate", "backup inspect FILE"},
};

// Verbs of other programs, and ours. They apply after any noun that has our verb.
constexpr Habit kVerbs[] = {
    {"delete,del,destroy", "rm"},
    {"describe,show,get,info", "inspect"},
    {"add,new", "create"},
};

bool is_among(std::string_view name, std::string_view names) {
  return std::ranges::count(split_nonempty(names, ','), name) > 0;
}

std::string use(std::string_view command) { return "use `edgeswarm " + std::string(command) + "`"; }

}  // namespace

std::string advice_for(std::string_view command) {
  for (const DockerCommand& one : kDockerCommands) {
    if (is_among(command, one.names)) return std::string(one.advice);
  }
  for (const Habit& habit : kHabits) {
    if (is_among(command, habit.names)) return use(habit.command);
  }
  const auto [noun, verb] = cut_at(command, ' ');
  for (const Habit& habit : kVerbs) {
    const std::string ours = std::string(noun) + " " + std::string(habit.command);
    if (is_among(verb, habit.names) && find_command(ours) != nullptr) return use(ours);
  }
  if (command.ends_with('s')) {  // "nodes"
    const std::string list = std::string(command.substr(0, command.size() - 1)) + " ls";
    if (find_command(list) != nullptr) return use(list);
  }
  if (noun == "backup" && verb.find(' ') == verb.npos && similar_command(command).empty())
    return "to write a backup, " + use("backup create FILE");
  return noun == "image" || noun == "container" ? advice_for(verb) : "";
}

std::string similar_command(std::string_view command) {
  // Only one word is compared. With the noun, "service restart" would be close to "service create".
  const auto [noun, verb] = cut_at(command, ' ');
  std::vector<std::string> words;
  if (verb.empty()) words.emplace_back("daemon");
  for (const Command& one : all_commands()) {
    const auto [first, second] = cut_at(one.name, ' ');
    if (second == command) return std::string(one.name);  // "deploy"
    if (verb.empty() || first == noun) words.emplace_back(verb.empty() ? first : second);
    for (const std::string_view alias : split_nonempty(one.alias, ',')) {
      const auto [alias_first, alias_second] = cut_at(alias, ' ');
      if (verb.empty() || alias_first == noun)
        words.emplace_back(verb.empty() ? alias_first : alias_second);
    }
  }
  const auto closest = closest_match(verb.empty() ? noun : verb, words);
  if (!closest || closest->empty()) return {};
  return verb.empty() ? *closest : std::string(noun) + " " + *closest;
}

}  // namespace es::client::cli
