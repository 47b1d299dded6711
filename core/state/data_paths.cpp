#include "core/state/data_paths.h"

namespace es::state {

bool is_isolated(const Node& node, const std::vector<Ref<Node>>& ready) {
  const PathReport& report = node.description.paths;
  if (report.failed.empty() || report.reaches_other_node) return false;
  const bool is_truncated = report.failed.size() >= kMaxFailedPaths;
  bool others_reach_each_other = false;
  for (const Ref<Node>& other : ready) {
    if (other->id == node.id || !other->description.overlay_networks) continue;
    const PathReport& reverse = other->description.paths;
    const bool reverse_has_failed = has_failed(reverse.state_of(node.id));
    if (!is_truncated && !is_unusable(report.state_of(other->id), reverse_has_failed)) return false;
    others_reach_each_other = others_reach_each_other || reverse.reaches_other_node;
  }
  return others_reach_each_other;
}

std::string data_path_message(const Node& node, const std::vector<Ref<Node>>& ready,
                              uint32_t data_port) {
  const PathReport& report = node.description.paths;
  std::string message;
  const auto add = [&](const std::string& text) {
    message += (message.empty() ? "" : "; ") + text;
  };
  for (const PathState state : {PathState::kDead, PathState::kDropsLargePackets}) {
    std::string names;
    for (const Ref<Node>& other : ready) {
      if (report.state_of(other->id) != state || is_isolated(*other, ready)) continue;
      names += (names.empty() ? "" : ", ") + other->description.hostname;
    }
    if (!names.empty()) add(path_failure_text(state, names, data_port));
  }
  if (report.is_lan_dead) add(kLanFailureText);
  if (is_isolated(node, ready))
    add("until then, it gets no new tasks that need a network or a port");
  return message;
}

}  // namespace es::state
