#include "core/planner/references.h"

#include <utility>
#include <vector>

#include "core/state/lookup.h"

namespace es::planner {

namespace {

template <FileKind Kind>
void resolve_each(const state::Draft& draft, std::vector<FileReference<Kind>>& references) {
  for (auto& one : references) {
    if (const auto file = one.id.empty() ? file_named(draft, Kind, one.name) : nullptr)
      one.id = file->id;
  }
}

}  // namespace

bool is_predefined_network(std::string_view name) {
  return name == kBridgeNetwork || name == kHostNetwork || name == kNoNetwork;
}

Status resolve_references(const state::Draft& draft, ServiceSpec& spec) {
  TaskSpec& task = spec.task.own();
  resolve_each(draft, task.container.secrets);
  resolve_each(draft, task.container.configs);
  for (NetworkAttachmentConfig& one : task.networks) {
    if (is_predefined_network(one.target)) continue;
    const state::Ref<Network> named = draft.network_by_name(one.target);
    ES_TRY(const auto network,
           named && !NetworkId::parse(one.target) ? named : find_network(draft.base(), one.target));
    one.target = network->id.to_string();
  }
  return {};
}

std::string drop_default_encryption(uint32_t feature_level, NetworkSpec& spec) {
  if (feature_level >= kDefaultEncryptionLevel ||
      std::exchange(spec.default_encryption, DefaultEncryption::kNone) != DefaultEncryption::kOn)
    return {};
  return "the traffic of network " + spec.name +
         " is in clear, because a manager has an older edgeswarm; create the network again after "
         "the upgrade, or give it the option encrypted";
}

}  // namespace es::planner
