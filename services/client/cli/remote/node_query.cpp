#include "services/client/cli/remote/node_query.h"

#include <algorithm>

#include "core/base/printable.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/mailbox.h"
#include "services/client/console/document.h"
#include "services/client/engine/contexts.h"
#include "services/client/engine/manager_search.h"
#include "services/client/engine/upgrade.h"
#include "services/shared/json/response.h"

namespace es::client::cli {

namespace {

// OpenSSH's server allows ten sessions on a connection.
constexpr size_t kMaxQueriedNodes = 8;  // at a time

Result<std::vector<QueriedNode>> nodes_behind(const std::string& manager) {
  EngineClient engine(manager);
  engine.set_accepts_stale(true);
  std::vector<QueriedNode> nodes;
  ES_CHECK(engine.for_each("/nodes", [&](const Json& node) {
    const std::string id = text_at(node, "/ID");
    const std::string hostname = text_at(node, "/Description/Hostname");
    const std::string name = one_line(hostname.empty() ? id : hostname);
    const std::string target = "/edgeswarm/v1/nodes/" + path_escape(id) + "/backup-stream";
    nodes.insert(std::ranges::upper_bound(nodes, name, natural_less, &QueriedNode::name),
                 {name, [manager, target] { return upgrade(EngineClient(manager), target, ""); }});
    return Status();
  }));
  return nodes;
}

}  // namespace

Result<std::vector<QueriedNode>> find_nodes(const Call& call) {
  if (!call.context)
    return std::vector{QueriedNode{"", [own = call.endpoint] { return connect_endpoint(own); }}};
  ES_TRY(const SelectedBoard board, find_manager(*call.context));
  if (board.refusal.empty()) return nodes_behind(board.endpoint);
  if (board.is_foreign) return unavailable(board.refusal);

  call.console.warn("WARNING: no manager answers; only the boards of the context are shown\n");
  ES_TRY(const Contexts contexts, Contexts::load());
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(*call.context));
  std::vector<QueriedNode> nodes;
  for (const std::string& endpoint : endpoints) {
    const bool has_answered = std::ranges::count(board.answered, endpoint) > 0;
    const auto connect = [endpoint, has_answered]() -> Result<os::FileHandle> {
      if (!has_answered) return unavailable("it does not answer");
      return connect_endpoint(endpoint);
    };
    nodes.push_back({one_line(endpoint_url(endpoint)), connect});
  }
  return nodes;
}

Result<Json> NodeReader::get(const std::string& target) {
  if (name_.empty()) return engine_.get(target);
  http::ClientRequest request;
  request.target = target;
  request.timeout_ms = static_cast<int>(timeout_.ms());
  const auto response = engine_.request(std::move(request));
  Result<Json> document = response.ok() ? json::parse_response(response->body) : response.error();
  if (document.ok()) return document;
  return prefixed("node " + name_ + ": ", document.error());
}

Status NodeAnswers::check() const {
  if (!documents.empty()) return {};
  for (const Error& error : errors) {
    if (errors.size() == 1 || error.code == Errc::kInvalid) return error;
  }
  return {};
}

int NodeAnswers::report(const Console& console) const {
  for (const Error& error : errors) console.error("edgeswarm: " + one_line(error.message) + "\n");
  return errors.empty() ? kExitSuccess : kExitFailure;
}

NodeAnswers ask_nodes(const std::vector<QueriedNode>& nodes,
                      const std::function<Result<Json>(const QueriedNode&)>& ask) {
  std::vector<Result<Json>> results(nodes.size(), Result<Json>(Json()));
  loop::Loop loop;
  loop::Mailbox mailbox(loop, nodes.size() + 1);
  loop::Jobs jobs([&](std::function<void()> work) { mailbox.post(std::move(work)); },
                  kMaxQueriedNodes);
  for (size_t i = 0; i < nodes.size(); ++i) {
    jobs.start<Json>([&, i](const loop::Job&) { return ask(nodes[i]); },
                     [&, i](Result<Json> result) {
                       results[i] = std::move(result);
                       if (jobs.count() == 0) loop.stop();
                     });
  }
  if (jobs.count() > 0) loop.run();
  NodeAnswers answers;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (results[i].ok())
      answers.documents.emplace_back(nodes[i].name, std::move(*results[i]));
    else
      answers.errors.push_back(results[i].error());
  }
  return answers;
}

}  // namespace es::client::cli
