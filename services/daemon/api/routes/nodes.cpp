// /nodes

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/utf8.h"
#include "core/orchestrator/commands/validate.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/filters.h"
#include "services/daemon/api/lookup.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/views.h"

namespace es::daemon::api {

namespace {

bool passes_filters(const Filters& filters, const Node& node) {
  const bool has_name = filters.matches_prefix("name", node.description.hostname) ||
                        (!node.spec.name.empty() && filters.matches_prefix("name", node.spec.name));
  return has_name && filters.matches_prefix("id", node.id.to_string()) &&
         filters.matches_exactly("role", to_string(node.spec.role)) &&
         filters.matches_exactly("membership", "accepted") &&
         filters.matches_labels("node.label", node.spec.labels) &&
         filters.matches_labels("label", node.description.engine_labels);
}

// Checks the values of a filter. Like Docker, accepts any case. Errors: kInvalid.
Status check_filter_values(Filters& filters, const std::string& key,
                           std::initializer_list<std::string_view> known) {
  std::vector<std::string> words;
  for (const std::string& given : filters.values(key)) {
    words.push_back(lowered(given));
    if (std::ranges::find(known, words.back()) == known.end())
      return invalid("Invalid " + key + " filter: '" + shortened(given, 64) + "'");
  }
  if (!words.empty()) filters.set(key, std::move(words));
  return {};
}

void list_nodes(const CallPtr& call) {
  ES_REPLY_TRY(Filters filters, call,
               Filters::parse(call->query("filters"),
                              {"id", "name", "label", "node.label", "membership", "role"}));
  ES_REPLY_CHECK(call, check_filter_values(filters, "role", {"manager", "worker"}));
  ES_REPLY_CHECK(call, check_filter_values(filters, "membership", {"accepted", "pending"}));
  Json list = Json::array();
  for (const auto& [id, node] : call->cluster.tables()->rows<Node>()) {
    if (passes_filters(filters, *node))
      list.push_back(node_document(*node, node_view(*call, *node)));
  }
  call->reply(list);
}

void inspect_node(const CallPtr& call) {
  ES_REPLY_TRY(const auto node, call, find_node(*call->cluster.tables(), call->argument(0)));
  call->reply(node_document(*node, node_view(*call, *node)));
}

void update_node(const CallPtr& call) {
  ES_REPLY_TRY(const Version version, call, call->version("node"));
  ES_REPLY_TRY(const Json body, call, call->body());
  ES_REPLY_TRY(NodeSpec spec, call, read_node_spec(body));
  ES_REPLY_TRY(const auto node, call, find_node(*call->cluster.tables(), call->argument(0)));
  ES_REPLY_CHECK(call, orchestrator::validate(spec));
  submit_for_warnings(call, orchestrator::UpdateNode{node->id, version, std::move(spec)});
}

// Raft needs two commits to drop a member. On slow cards, all checks together leave time for that.
constexpr Duration kDemotionCheckInterval = milliseconds(100);
constexpr int kMaxDemotionChecks = 150;

// After the last check, the leader's refusal says what is missing.
void remove_when_demoted(const CallPtr& call, NodeId id, int checks_left) {
  const auto node = call->cluster.node_row(id);
  if (node && node->manager && checks_left > 0) {
    const auto timer = std::make_shared<std::unique_ptr<Subscription>>();  // owns itself until then
    *timer = call->system.after(kDemotionCheckInterval, [=] {
      const auto expired = std::move(*timer);
      remove_when_demoted(call, id, checks_left - 1);
    });
    return call->responder.on_gone([timer] { timer->reset(); });
  }
  submit_for_warnings(call, orchestrator::RemoveNode{id, call->flag("force")});
}

// Unlike Swarm, demotes a manager that is down. The leader refuses that if it would cost the quorum.
void remove_node(const CallPtr& call) {
  ES_REPLY_TRY(const auto node, call, find_node(*call->cluster.tables(), call->argument(0)));
  if (node->spec.role == NodeRole::kWorker)
    return remove_when_demoted(call, node->id, kMaxDemotionChecks);
  if (call->cluster.liveness(node->id) != NodeState::kDown)
    return remove_when_demoted(call, node->id, 0);
  NodeSpec demoted = node->spec;
  demoted.role = NodeRole::kWorker;
  submit_then(
      call, orchestrator::UpdateNode{node->id, node->meta.version, std::move(demoted)},
      [call, id = node->id](const auto&) { remove_when_demoted(call, id, kMaxDemotionChecks); });
}

constexpr std::array kNodeRoutes{
    Route{"GET", "/nodes", Access::kLinearizable, list_nodes},
    Route{"GET", "/nodes/{}", Access::kLinearizable, inspect_node},
    Route{"POST", "/nodes/{}/update", Access::kLinearizable, update_node},
    Route{"DELETE", "/nodes/{}", Access::kLinearizable, remove_node},
};

}  // namespace

std::span<const Route> node_routes() { return kNodeRoutes; }

}  // namespace es::daemon::api
