#include "core/orchestrator/node_names.h"

#include <utility>
#include <vector>

#include "core/base/ascii.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMinNameSuffixLength = 4;
// With a hyphen and a whole ID, this is still a label of 63 bytes (RFC 1035 §2.3.4).
constexpr size_t kMaxNameStemBytes = 62 - kIdLength;

// Such a node has never run a task, so it has nothing that its name could give away.
bool is_earlier_join_of(const Node& holder, const Node& node) {
  return holder.is_joining && holder.address == node.address && holder.spec.name.empty() &&
         holder.description.wanted_name.empty();
}

}  // namespace

state::Ref<Node> holder_of_name(const state::Draft& draft, const std::string& name, NodeId except) {
  if (name.empty()) return nullptr;
  for (const state::Ref<Node>& node : draft.nodes()) {
    if (node->id != except && (equal_ignoring_case(node->description.hostname, name) ||
                               equal_ignoring_case(node->spec.name, name)))
      return node;
  }
  return nullptr;
}

Status check_name_is_free(const state::Draft& draft, const Node& node) {
  const state::Ref<Node> holder = holder_of_name(draft, node.description.hostname, node.id);
  if (!holder || is_earlier_join_of(*holder, node)) return {};
  if (holder->is_unconfirmed) return {};  // The next run of `restore` takes the suffix away.
  return conflict("the cluster already has a node named " + node.description.hostname +
                  "; if this board replaces it, run `edgeswarm node rm " +
                  holder->description.hostname +
                  "` on a manager first, or else give this board another host name and reboot it");
}

void claim_name(state::Draft& draft, Node& node) {
  node.description.wanted_name.clear();
  const state::Ref<Node> known = draft.node(node.id);
  if (known && known->description.hostname == node.description.hostname) return;
  const state::Ref<Node> holder = holder_of_name(draft, node.description.hostname, node.id);
  if (!holder) return;
  if (!is_earlier_join_of(*holder, node)) return add_name_suffix(draft, node);
  Node left_behind = *holder;
  add_name_suffix(draft, left_behind);
  draft.put(std::move(left_behind));
}

void add_name_suffix(const state::Draft& draft, Node& node) {
  std::string& name = node.description.hostname;
  node.description.wanted_name = name;
  for (size_t length = kMinNameSuffixLength; length <= kIdLength; ++length) {
    name = node.description.wanted_name.substr(0, kMaxNameStemBytes) + "-" +
           node.id.to_string().substr(0, length);
    if (!holder_of_name(draft, name, node.id)) return;
  }
}

void remove_name_suffixes(state::Draft& draft, const state::Liveness& liveness) {
  std::vector<NodeId> waiting;
  for (const auto& [id, node] : draft.base().rows<Node>()) {
    if (node->description.wanted_name.empty() || node->is_joining) continue;
    waiting.insert(liveness.of(id) == NodeState::kReady ? waiting.begin() : waiting.end(), id);
  }
  for (const NodeId id : waiting) {
    const state::Ref<Node> known = draft.node(id);
    if (!known || known->description.wanted_name.empty() ||
        holder_of_name(draft, known->description.wanted_name, id))
      continue;
    Node node = *known;
    node.description.hostname = std::exchange(node.description.wanted_name, {});
    node.is_spare = node.is_succeeded = false;
    draft.put(std::move(node));
  }
}

}  // namespace es::orchestrator
