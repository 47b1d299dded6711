#include "services/client/stack/network_adoption.h"

#include <set>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/model/ipv4.h"
#include "core/model/ipv6.h"
#include "core/model/task_spec.h"
#include "services/client/console/document.h"
#include "services/client/engine/local_program.h"
#include "services/shared/json/json.h"

namespace es::client {

namespace {

// `kind` is "container" or "network"; `flags` make its `ls` print all IDs.
Result<std::vector<Json>> docker_inspect_all(const std::string& kind, const char* flags) {
  const Error failure = precondition("cannot read Docker's " + kind + "s; check `docker " + kind +
                                     " ls`, and try again");
  const auto ids = output_of_program({"docker", kind, "ls", flags});
  if (!ids) return failure;
  std::vector<Json> all;
  if (ids->empty()) return all;
  std::vector<std::string> command{"docker", kind, "inspect", "--format", "{{json .}}"};
  for (const std::string_view id : split_nonempty(*ids, '\n')) command.emplace_back(id);
  const auto lines = output_of_program(command);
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

bool subnets_overlap(const std::string& first, const std::string& second) {
  if (const auto prefix = parse_ipv6_range(first)) return prefix == parse_ipv6_range(second);
  const auto one = parse_subnet(first), other = parse_subnet(second);
  return one && other && one->overlaps(*other);
}

// Returns a subnet of the network `wanted` that overlaps with one of `held`; empty if there is none.
std::string contested_subnet(const Json& wanted, const Json& held) {
  for (const Json& one : value_at(wanted, "/IPAM/Config")) {
    for (const Json& other : value_at(held, "/IPAM/Config")) {
      if (subnets_overlap(text_at(one, "/Subnet"), text_at(other, "/Subnet")))
        return text_at(one, "/Subnet");
    }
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
std::set<std::string> networks_under_docker(const std::vector<compose::StackObject>& objects,
                                            const std::vector<Json>& containers) {
  std::set<std::string> names;
  for (const compose::StackObject& one : objects) {
    if (one.kind == "network") names.insert(one.name);
  }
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
  console.err(
      "WARNING: these containers stay under Docker, so they will no longer reach the\n"
      "project, and the project will no longer reach them:\n" +
      lines + "Adopt their projects too, or use published ports at the board's address.\n");
}

// What the user must do before the stack can have its networks.
class NetworkRemedy {
 public:
  // `others` are the containers that do not belong to the project, and must outlive this object.
  explicit NetworkRemedy(const std::vector<Json>& others) : others_(others) {}

  // `docker compose down` would free the subnet, too, but only the containers know their anonymous
  // volumes. A neighbour that runs would block the removal, and a stopped one could not start again.
  void free_subnet(const std::string& network, const std::string& subnet) {
    if (std::ranges::count(removed_, network) > 0) return;
    removed_.push_back(network);
    faults_.push_back("Docker's network " + network + " still has subnet " + subnet);
    for (const Json& other : others_) {
      if (is_attached_to(other, network))
        disconnects_ +=
            "docker network disconnect " + network + " " + docker_name_of(other) + " && ";
    }
  }

  // `subnet` is empty if any will do.
  void create_external(const std::string& network, const std::string& subnet, bool is_internal) {
    faults_.push_back("network " + network + " is external, and only Docker has it");
    creations_.push_back("`edgeswarm network create " +
                         std::string(is_internal ? "--internal " : "") +
                         (subnet.empty() ? "" : "--subnet " + subnet + " ") + network + "`");
    if (!subnet.empty()) free_subnet(network, subnet);
  }

  Status verdict() const {
    if (faults_.empty()) return {};
    std::vector<std::string> steps = creations_;
    if (!removed_.empty())
      steps.insert(steps.begin(),
                   "`" + disconnects_ + "docker network rm " + joined_with(removed_, " ") + "`");
    return precondition(joined_with(faults_, "; ") + "; run " + joined_with(steps, ", then ") +
                        ", and deploy again" +
                        (removed_.empty()
                             ? ""
                             : "; containers and volumes stay, but to go back, Compose will need "
                               "--force-recreate"));
  }

 private:
  const std::vector<Json>& others_;
  std::vector<std::string> faults_;
  std::string disconnects_;             // the start of a command line
  std::vector<std::string> removed_;    // names of Docker's networks
  std::vector<std::string> creations_;  // quoted commands
};

}  // namespace

Status check_docker_networks(const Console& console, EngineClient& engine,
                             const compose::Project& project,
                             const std::vector<compose::StackObject>& objects,
                             const std::vector<Json>& containers) {
  ES_TRY(const std::vector<Json> networks, docker_inspect_all("network", "-q"));
  ES_TRY(std::vector<Json> others, docker_inspect_all("container", "-aq"));
  for (const Json& own : containers)
    std::erase_if(others,
                  [&](const Json& one) { return text_at(one, "/Id") == text_at(own, "/Id"); });
  const std::set<std::string> used = networks_under_docker(objects, containers);
  warn_of_neighbours(console, used, containers, others);

  NetworkRemedy remedy(others);
  for (const compose::StackObject& one : objects) {
    if (one.kind != "network") continue;
    const Result<Json> existing = engine.get("/networks/" + path_escape(one.name));
    if (existing.ok()) continue;
    if (existing.error().code != Errc::kNotFound) return existing.error();
    for (const Json& network : networks) {
      if (text_at(network, "/Driver") != "bridge")
        continue;  // only a bridge has a route on the board
      const std::string name = text_at(network, "/Name");
      if (one.spec.is_null() && name == one.name) {
        const bool needs_subnet = has_static_address_in(project, name);
        remedy.create_external(name, needs_subnet ? text_at(network, "/IPAM/Config/0/Subnet") : "",
                               flag_at(network, "/Internal"));
      }
      const std::string subnet = contested_subnet(one.spec, network);
      if (subnet.empty()) continue;
      const bool is_of_others =
          !used.contains(name) && std::ranges::any_of(others, [&](const Json& other) {
            return is_attached_to(other, name);
          });
      if (is_of_others || name == kBridgeNetwork)
        return precondition(one.location + "subnet " + subnet + " overlaps with Docker's network " +
                            name + ", which is not of this project; choose another subnet");
      remedy.free_subnet(name, subnet);
    }
  }
  return remedy.verdict();
}

}  // namespace es::client
