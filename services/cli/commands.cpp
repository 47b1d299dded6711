#include "services/cli/commands.h"

#include <array>

#include "services/cli/commands/all.h"

namespace es::cli {

namespace {

constexpr std::array kCommands{
    Command{"init", "", "[OPTIONS]", "Create a cluster with this node as its first manager", init},
    Command{"join", "", "[OPTIONS] TOKEN [HOST:PORT...]", "Add this node to a cluster", join},
    Command{"join-token", "", "[OPTIONS] worker|manager", "Show or replace a join token",
            join_token},
    Command{"leave", "", "[OPTIONS]", "Remove this node from its cluster", leave},
    Command{"info", "", "[OPTIONS]", "Show this node's status and resources", info},
    Command{"version", "", "[OPTIONS]", "Show client and daemon versions", version},
    Command{"node ls", "node list", "[OPTIONS]", "List nodes", node_ls},
    Command{"node ps", "", "[OPTIONS] [NODE...]",
            "List tasks on one or more nodes (default: this node)", node_ps},
    Command{"node inspect", "", "[OPTIONS] self|NODE [NODE...]",
            "Show details of one or more nodes", node_inspect},
    Command{"node update", "", "[OPTIONS] NODE", "Change a node's labels, availability or role",
            node_update},
    Command{"node promote", "", "NODE [NODE...]", "Promote workers to managers", node_promote},
    Command{"node demote", "", "NODE [NODE...]", "Demote managers to workers", node_demote},
    Command{"node rm", "node remove", "[OPTIONS] NODE [NODE...]", "Remove nodes from the cluster",
            node_rm},
    Command{"service create", "", "[OPTIONS] IMAGE [COMMAND] [ARG...]", "Create a service",
            service_create},
    Command{"service ls", "service list", "[OPTIONS]", "List services", service_ls},
    Command{"service ps", "", "[OPTIONS] SERVICE [SERVICE...]",
            "List the tasks of one or more services", service_ps},
    Command{"service inspect", "", "[OPTIONS] SERVICE [SERVICE...]",
            "Show details of one or more services", service_inspect},
    Command{"service logs", "", "[OPTIONS] SERVICE|TASK", "Show the output of a service or task",
            service_logs},
    Command{"service scale", "", "[OPTIONS] SERVICE=REPLICAS [SERVICE=REPLICAS...]",
            "Scale one or more services", service_scale},
    Command{"service update", "", "[OPTIONS] SERVICE", "Update a service", service_update},
    Command{"service rollback", "", "[OPTIONS] SERVICE",
            "Revert a service to its previous specification", service_rollback},
    Command{"service rm", "service remove", "SERVICE [SERVICE...]",
            "Remove services and their tasks", service_rm},
    Command{"network create", "", "[OPTIONS] NAME", "Create a network for tasks", network_create},
    Command{"network ls", "network list", "[OPTIONS]", "List networks", network_ls},
    Command{"network inspect", "", "[OPTIONS] NETWORK [NETWORK...]",
            "Show details of one or more networks", network_inspect},
    Command{"network prune", "", "[OPTIONS]", "Remove all networks that no service uses",
            network_prune},
    Command{"network rm", "network remove", "NETWORK [NETWORK...]", "Remove networks", object_rm},
    Command{"secret create", "", "[OPTIONS] NAME FILE|-",
            "Create a secret from a file or standard input", file_create},
    Command{"secret ls", "secret list", "[OPTIONS]", "List secrets", file_ls},
    Command{"secret inspect", "", "[OPTIONS] SECRET [SECRET...]",
            "Show details of one or more secrets", object_inspect},
    Command{"secret rm", "secret remove", "SECRET [SECRET...]", "Remove secrets", object_rm},
    Command{"config create", "", "[OPTIONS] NAME FILE|-",
            "Create a config from a file or standard input", file_create},
    Command{"config ls", "config list", "[OPTIONS]", "List configs", file_ls},
    Command{"config inspect", "", "[OPTIONS] CONFIG [CONFIG...]",
            "Show details of one or more configs", object_inspect},
    Command{"config rm", "config remove", "CONFIG [CONFIG...]", "Remove configs", object_rm},
    Command{"volume create", "", "[OPTIONS] [NAME]", "Create a volume on this node", volume_create},
    Command{"volume ls", "volume list", "[OPTIONS]", "List volumes on this node", volume_ls},
    Command{"volume inspect", "", "[OPTIONS] VOLUME [VOLUME...]",
            "Show details of one or more volumes", object_inspect},
    Command{"volume prune", "", "[OPTIONS]", "Remove anonymous volumes that no task uses",
            volume_prune},
    Command{"volume rm", "volume remove", "VOLUME [VOLUME...]",
            "Remove volumes and their data from this node", object_rm},
    Command{"image load", "", "[OPTIONS]", "Load images from an archive", image_load},
    Command{"image ls", "image list", "[OPTIONS] [REPOSITORY[:TAG]]", "List images on this node",
            image_ls},
    Command{"image rm", "image remove", "[OPTIONS] IMAGE [IMAGE...]",
            "Remove images from this node", image_rm},
    Command{"image tag", "", "SOURCE TARGET", "Add a name to an image on this node", image_tag},
};

}  // namespace

std::span<const Command> all_commands() { return kCommands; }

const Command* find_command(std::string_view name) {
  for (const Command& command : kCommands) {
    if (command.name == name || (!command.alias.empty() && command.alias == name)) return &command;
  }
  return nullptr;
}

}  // namespace es::cli
