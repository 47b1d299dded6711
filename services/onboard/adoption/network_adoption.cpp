#include "services/onboard/adoption/network_adoption.h"

#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/task_spec.h"
#include "platform/linux/os/local_program.h"
#include "services/client/console/document.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

// `kind` is "container" or "network"; `flags` make its `ls` print all IDs.
Result<std::vector<Json>> docker_inspect_all(const std::string& kind, const char* flags) {
  const Error failure = precondition("cannot read Docker's " + kind + "s; check `docker " + kind +
                                     " ls`, and try again");
  const auto ids = os::output_of_program({"docker", kind, "ls", flags});
  if (!ids) return failure;
  std::vector<Json> all;
  if (ids->empty()) return all;
  std::vector<std::string> command{"docker", kind, "inspect", "--format", "{{json .}}"};
  for (const std::string_view id : split_nonempty(*ids, '\n')) command.emplace_back(id);
  const auto lines = os::output_of_program(command);
  if (!lines) return failure;
  for (const std::string_view line : split_nonempty(*lines, '\n'))
    all.push_back(json::parse(line).value_or({}));
  return all;
}

// Docker puts a slash before the name of a container.
std::string docker_name_of(const Json& container) {
  return std::string(cut_at(text_at(container, "/Name"), '/').second);
}

bool is_attached_to(const Json& container, const std::string& network) {
  return value_at(container, "/NetworkSettings/Networks").contains(network);
}

// Only such a network of Docker keeps its subnet from edgeswarm.
bool has_host_route(const Json& network) { return text_at(network, "/Driver") == "bridge"; }

// Returns a subnet of the network `wanted` that overlaps with one of `held`; empty if there is none.
std::string contested_subnet(const NetworkSpec& wanted, const Json& held) {
  for (const Json& range : value_at(held, "/IPAM/Config")) {
    const std::string text = text_at(range, "/Subnet");
    if (const auto other = parse_subnet(text);
        other && wanted.subnet && wanted.subnet->overlaps(*other))
      return wanted.subnet->to_string();
    if (wanted.ipv6_prefix != 0 && parse_ipv6_range(text) == wanted.ipv6_prefix)
      return ipv6_range_text(wanted.ipv6_prefix);
  }
  return {};
}

bool has_static_address_in(const compose::Project& project, const std::string& name) {
  for (const compose::Value& network : project.document["networks"].children) {
    if (project.name_of(network) != name) continue;
    for (const compose::Value& service : project.document["services"].children) {
      const compose::Value* const attachment = service["networks"].find(network.key);
      if (attachment != nullptr && !(*attachment)["ipv4_address"].text.empty()) return true;
    }
  }
  return false;
}

// Returns the names of the project's networks under Docker. The containers know those of a project
// that was started with -p, and the files those of a project without containers.
std::set<std::string> networks_under_docker(const std::vector<StackNetwork>& wanted,
                                            const std::vector<Json>& containers) {
  std::set<std::string> names;
  for (const StackNetwork& one : wanted) names.insert(one.name);
  for (const Json& one : containers) {
    for (const auto& [name, endpoint] : value_at(one, "/NetworkSettings/Networks").items())
      names.insert(name);
  }
  // No names resolve in these.
  for (const char* predefined : {kBridgeNetwork, kHostNetwork, kNoNetwork}) names.erase(predefined);
  return names;
}

void warn_of_neighbours(const Console& console, const std::set<std::string>& networks,
                        const std::vector<Json>& own, const std::vector<Json>& others) {
  std::string lines;
  for (const Json& other : others) {
    if (!flag_at(other, "/State/Running")) continue;
    std::vector<std::string> shared;
    for (const std::string& network : networks) {
      if (is_attached_to(other, network)) shared.push_back("network " + network);
    }
    const std::string mode = text_at(other, "/HostConfig/NetworkMode");
    for (const Json& one : own) {
      if (mode == "container:" + text_at(one, "/Id") || mode == "container:" + docker_name_of(one))
        shared.push_back("the network of " + docker_name_of(one));
    }
    if (!shared.empty())
      lines += "  " + one_line(docker_name_of(other) + ", in " + joined_with(shared, ", ")) + "\n";
  }
  if (lines.empty()) return;
  console.warn(
      "WARNING: these containers stay under Docker, so they will no longer reach the\n"
      "project, and the project will no longer reach them:\n" +
      lines + "Adopt their projects too, or use published ports at the board's address.\n");
}

// Returns the arguments of `network create` for a network like Docker's. Both clients take them.
std::string creation_arguments(const Json& network, bool with_addresses) {
  std::string text = flag_at(network, "/Internal") ? "--internal " : "";
  if (flag_at(network, "/EnableIPv6")) text += "--ipv6 ";
  for (const Json& range : value_at(network, "/IPAM/Config")) {
    if (!with_addresses || !parse_subnet(text_at(range, "/Subnet"))) continue;
    for (const auto& [flag, member] : {std::pair("--subnet ", "/Subnet"),
                                       {"--ip-range ", "/IPRange"},
                                       {"--gateway ", "/Gateway"}}) {
      if (!text_at(range, member).empty()) text += flag + text_at(range, member) + " ";
    }
  }
  return text + text_at(network, "/Name");
}

// What the user must do before the stack can have its networks. Each `network` is a result of
// `docker network inspect`.
class NetworkRemedy {
 public:
  // `others` are the containers that do not belong to the project, and must outlive this object.
  explicit NetworkRemedy(const std::vector<Json>& others) : others_(others) {}

  // `docker compose down` would free the subnet, too, but only the containers know their anonymous
  // volumes. A neighbour that runs would block the removal, and a stopped one could not start again.
  void free_subnet(const Json& network, const std::string& subnet) {
    const std::string name = text_at(network, "/Name");
    if (std::ranges::count(removed_, name) > 0) return;
    removed_.push_back(name);
    faults_.push_back("Docker's network " + name + " still has " + subnet);
    std::vector<std::string> neighbours;
    for (const Json& other : others_) {
      if (!is_attached_to(other, name)) continue;
      neighbours.push_back(docker_name_of(other));
      disconnects_ += "docker network disconnect " + name + " " + neighbours.back() + " && ";
    }
    if (!neighbours.empty())
      faults_.push_back("its removal also cuts " + joined_with(neighbours, ", ") +
                        " off from everything in it, so adopt all their projects together, or drop "
                        "the fixed addresses from this one");
    // Compose creates only its own networks again.
    if (!value_at(network, "/Labels").contains("com.docker.compose.network"))
      way_back_ += "  docker network create " + one_line(creation_arguments(network, true)) + "\n";
  }

  void create_external(const Json& network, bool needs_subnet) {
    faults_.push_back("network " + text_at(network, "/Name") +
                      " is external, and only Docker has it");
    creations_.push_back("`edgeswarm network create " + creation_arguments(network, needs_subnet) +
                         "`");
    if (needs_subnet && has_host_route(network))
      free_subnet(network, "the subnet of an ipv4_address");
  }

  // Prints how to undo the remedy, and returns the refusal, if there is one.
  Status conclude(const Console& console) const {
    if (faults_.empty()) return {};
    std::vector<std::string> steps = creations_;
    if (!removed_.empty()) {
      steps.insert(steps.begin(),
                   "`" + disconnects_ + "docker network rm " + joined_with(removed_, " ") + "`");
      // Without --force-recreate, Compose 5.5 keeps the containers with the old network's ID.
      console.err("The removal of a network keeps all containers and volumes. To undo it:\n" +
                  way_back_ +
                  "  docker compose up -d --force-recreate   # in each project that was in it\n");
    }
    return precondition(joined_with(faults_, "; ") + "; to go on, run " +
                        joined_with(steps, ", then ") + ", and deploy again");
  }

 private:
  const std::vector<Json>& others_;
  std::vector<std::string> faults_;
  std::string disconnects_;             // the start of a command line
  std::vector<std::string> removed_;    // names of Docker's networks
  std::vector<std::string> creations_;  // quoted commands
  std::string way_back_;                // lines with commands
};

}  // namespace

Status check_docker_networks(const Console& console, EngineClient& engine,
                             const compose::Project& project,
                             const std::vector<StackNetwork>& wanted,
                             const std::vector<Json>& containers) {
  ES_TRY(const std::vector<Json> networks, docker_inspect_all("network", "-q"));
  ES_TRY(std::vector<Json> others, docker_inspect_all("container", "-aq"));
  for (const Json& own : containers)
    std::erase_if(others,
                  [&](const Json& one) { return text_at(one, "/Id") == text_at(own, "/Id"); });
  const std::set<std::string> used = networks_under_docker(wanted, containers);
  warn_of_neighbours(console, used, containers, others);

  NetworkRemedy remedy(others);
  for (const StackNetwork& one : wanted) {
    const Result<Json> existing = engine.get("/networks/" + path_escape(one.name));
    if (existing.ok()) continue;
    if (existing.error().code != Errc::kNotFound) return existing.error();
    for (const Json& network : networks) {
      const std::string name = text_at(network, "/Name"), driver = text_at(network, "/Driver");
      if (!one.spec && name == one.name) {
        if (driver != "bridge" && driver != "overlay")
          return precondition(
              one.location + "Docker's network has the driver " + driver +
              ", which is not supported; to put a task on the LAN, use network_mode: host");
        remedy.create_external(network, has_static_address_in(project, name));
      }
      const std::string subnet = one.spec ? contested_subnet(*one.spec, network) : "";
      if (subnet.empty() || !has_host_route(network)) continue;
      const bool is_of_others =
          !used.contains(name) && std::ranges::any_of(others, [&](const Json& other) {
            return is_attached_to(other, name);
          });
      if (is_of_others || name == kBridgeNetwork)
        return precondition(one.location + "subnet " + subnet + " overlaps with Docker's network " +
                            name + ", which is not of this project; choose another subnet");
      remedy.free_subnet(network, "subnet " + subnet);
    }
  }
  return remedy.conclude(console);
}

}  // namespace es::client
