#include "core/node/leader/versions.h"

#include <algorithm>
#include <string>

#include "core/model/label_registry.h"
#include "core/orchestrator/image_pins.h"
#include "core/orchestrator/upgrade.h"
#include "core/wire/codec.h"

namespace es::node {

namespace {

// Returns the manager with the lowest feature level; null: there is none.
state::Ref<Node> oldest_manager(const state::Draft& draft) {
  const auto managers = draft.managers();
  const auto oldest = std::ranges::min_element(
      managers, {}, [](const state::Ref<Node>& one) { return actual_feature_level(*one); });
  return oldest == managers.end() ? nullptr : *oldest;
}

Error needs_update(const Node& node, const char* what_for) {
  const std::string& hostname = node.description.hostname;
  return precondition("node " + (hostname.empty() ? node.id.to_string() : hostname) +
                      " runs an older version of edgeswarm; update it " + what_for);
}

// Returns the feature level that the command needs. Labels count, too, because an older leader can
// read them, but would ignore their settings.
uint32_t level_of(const orchestrator::Command& command) {
  const auto level_of_tasks = [](const auto& one) {
    if constexpr (requires { one.spec.task; })
      return std::max(feature_level_of(LabelPlace::kContainer, one.spec.task->container.labels),
                      feature_level_of(LabelPlace::kService, one.spec.labels));
    else if constexpr (requires { one.spec.auto_lock; })
      return feature_level_of(LabelPlace::kCluster, one.spec.labels);
    else
      return kMinFeatureLevel;
  };
  uint32_t level = wire::needed_level(command);
  // Each deploy has fields of the unstated level. They only add checks, so it works without them.
  if (level == kUnstatedLevel && wire::encode_for(kMinFeatureLevel, command).ok())
    level = kMinFeatureLevel;
  return std::max(level, std::visit(level_of_tasks, command));
}

}  // namespace

std::optional<Error> version_error(const state::Tables& tables, uint32_t own_level,
                                   const orchestrator::Command& command) {
  const auto cluster = tables.cluster();
  if (!cluster) return std::nullopt;
  const uint32_t level = tables.feature_level();
  if (const auto* update = std::get_if<orchestrator::UpdateNode>(&command);
      update != nullptr && update->spec.role == NodeRole::kManager) {
    const auto node = tables.node(update->id);
    if (node && actual_feature_level(*node) < level)
      return needs_update(*node, "before you promote it");
  }
  // A program on trial knows more commands than its level allows.
  if (level >= std::max(own_level, kFeatureLevel) || level_of(command) <= level)
    return std::nullopt;
  const auto oldest = oldest_manager(state::Draft(tables));
  if (!oldest) return std::nullopt;
  if (cluster->upgrade.state != UpgradeState::kCompleted)
    return precondition("this feature needs the upgrade to be complete; see `edgeswarm status`");
  return needs_update(*oldest, "before you use this feature");
}

void raise_feature_level(state::Draft& draft, uint32_t own_level) {
  const auto before = draft.cluster();
  if (before->feature_level >= own_level) return;
  const auto oldest = oldest_manager(draft);
  if (!oldest) return;
  const uint32_t level = oldest->feature_level;
  if (level <= before->feature_level || level == kUnstatedLevel ||
      orchestrator::holds_feature_level(draft, level))
    return;
  Cluster cluster = *before;
  cluster.feature_level = level;
  draft.put(std::move(cluster));
  if (before->feature_level < kSlotVersionLevel && level >= kSlotVersionLevel)
    orchestrator::await_missing_pins(draft);
}

}  // namespace es::node
