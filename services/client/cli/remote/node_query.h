#pragma once
// Lets `ps`, `stats` and `system df` ask each node of a context for what only that node knows
// (docs/internals/design/operation.md#streams).

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "services/client/cli/command.h"
#include "services/client/engine/engine_client.h"
#include "services/shared/json/json.h"

namespace es::client::cli {

struct QueriedNode {
  std::string name;  // empty for the one daemon of a command without a context
  http::Client::Connect connect = {};
};

// Returns the nodes of the cluster of the call's context, sorted by name, which a manager reaches.
// If no manager answers, it warns, and returns the boards of the context. Without a context, returns
// the call's daemon. Errors: those of find_manager() and of the manager.
Result<std::vector<QueriedNode>> find_nodes(const Call& call);

// One connection to a node, for the requests that wire::NodeAccess allows.
class NodeReader {
 public:
  // `timeout` is the longest silence of a node that has a name, once it has accepted the connection.
  explicit NodeReader(const QueriedNode& node, Duration timeout = seconds(5))
      : name_(node.name), timeout_(timeout), engine_(node.connect) {}

  // Errors: those of EngineClient::get(). They name the node.
  Result<Json> get(const std::string& target);

 private:
  const std::string name_;
  const Duration timeout_;
  EngineClient engine_;
};

// Both lists have the order of the nodes.
struct NodeAnswers {
  std::vector<std::pair<std::string, Json>> documents;  // with the name of the node
  std::vector<Error> errors;

  // Returns the first error if there is nothing else to show: only one node was asked, or the
  // request is invalid.
  Status check() const;
  // Prints a line for each error, and returns the exit code.
  int report(const Console& console) const;
};

// Calls `ask` on several threads, so that the waits for silent nodes overlap.
NodeAnswers ask_nodes(const std::vector<QueriedNode>& nodes,
                      const std::function<Result<Json>(const QueriedNode&)>& ask);

}  // namespace es::client::cli
