// Networks of tasks.

#include "tests/scenario/cluster_scenario.h"

namespace es::scenario {

using orchestrator::Command;

namespace {

Result<std::optional<Subnet>> take_range(Line& line, std::string_view key) {
  ES_TRY(const auto text, line.option(key));
  const auto range = parse_subnet(text.value_or(""));
  if (text && !range) return invalid("'" + *text + "' is not a range such as 10.1.0.0/24");
  return range;
}

}  // namespace

Status ClusterScenario::network(Line& line) {
  NetworkSpec spec;
  ES_TRY(spec.name, line.word("a name"));
  ES_TRY(spec.subnet, take_range(line, "subnet"));
  ES_TRY(spec.ip_range, take_range(line, "ip_range"));
  ES_TRY(const auto internal, line.option("internal"));
  ES_TRY(const auto encrypted, line.option("encrypted"));
  ES_TRY(const auto ipv6, line.option("ipv6"));
  spec.internal = internal.value_or("no") == "yes";
  spec.encrypted = encrypted.value_or("no") == "yes";
  spec.ipv6 = ipv6.value_or("no") == "yes";
  return submit_command(
      line, [&]() -> Result<Command> { return Command(orchestrator::CreateNetwork{spec}); });
}

Status ClusterScenario::remove_network(Line& line) {
  ES_TRY(const std::string name, line.word("a network"));
  return submit_command(line, [&]() -> Result<Command> {
    ES_TRY(const state::Ref<Network> current, world_.network(name));
    return Command(orchestrator::RemoveNetwork{current->id});
  });
}

Result<state::Ref<Network>> ClusterWorld::network(const std::string& name) {
  ES_TRY(const state::Tables* known, tables());
  state::Ref<Network> found = known->network_by_name(name);
  if (!found) return invalid("there is no network '" + name + "'");
  return found;
}

Status ClusterWorld::find_networks(ServiceSpec& spec) {
  for (NetworkAttachmentConfig& one : spec.task.own().networks) {
    const bool is_predefined = one.target == kBridgeNetwork || one.target == kHostNetwork ||
                               one.target == kNoNetwork || NetworkId::parse(one.target);
    if (is_predefined) continue;
    ES_TRY(const state::Ref<Network> found, network(one.target));
    one.target = found->id.to_string();
  }
  return {};
}

}  // namespace es::scenario
