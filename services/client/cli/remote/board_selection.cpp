#include "services/client/cli/remote/board_selection.h"

#include <unistd.h>
#include <algorithm>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/client/console/terminal.h"
#include "services/client/engine/contexts.h"

namespace es::client::cli {

namespace {

enum class CommandScope {
  kCluster,       // any manager gives the same result
  kStatus,        // the same, but it sends nothing, and another board is better than none
  kReadsBoard,    // the result depends on the board, so the user is told which it is
  kChangesBoard,  // the user must say which board
  kFindsBoard,    // a manager finds the board, but the one board of a context may be a worker
  kLocal,         // contexts do not apply
  kEachBoard,     // the command visits the boards of the context itself
  kEachNode,      // the command asks all nodes of the cluster (node_query.h)
  kOwn,           // needs no daemon, or selects one itself
};

CommandScope scope_of(const Command& command) {
  constexpr std::pair<CommandScope, std::string_view> kScopes[] = {
      {CommandScope::kChangesBoard,
       "init,join,leave,restore,shutdown,swarm unlock,bundle apply,volume create,volume "
       "prune,"
       "volume unfence,node unfence,image pull,image tag,image prune,image rm"},
      {CommandScope::kReadsBoard,
       "info,version,image ls,image inspect,image history,image save,"
       "volume ls"},
      {CommandScope::kFindsBoard, "volume inspect,volume rm"},
      {CommandScope::kStatus, "status"},
      {CommandScope::kEachBoard, "doctor"},
      {CommandScope::kEachNode, "container ls,container stats,system df"},
      // Whoever runs it over ssh has chosen this board.
      {CommandScope::kLocal, "system dial-stdio"},
      {CommandScope::kOwn,
       "node add,completion,logout,stack config,backup inspect,backup extract"}};
  for (const auto& [scope, names] : kScopes) {
    if (std::ranges::count(split_nonempty(names, ','), command.name) > 0) return scope;
  }
  return CommandScope::kCluster;
}

// A board without a cluster, or a locked one, has no proof, so only its host key can identify it.
Status confirm_unproven(const Call& call, const std::string& context, bool knows_host_key) {
  const std::string url = one_line(endpoint_url(call.endpoint));
  const std::string text = url + " cannot prove that it belongs to the context " + context;
  if (knows_host_key) {
    call.console.err("Using " + url + ".\n");
    return {};
  }
  if (isatty(STDIN_FILENO) == 1 && prompt(call.console, text + ". Go on? [y/N] ", false) == "y")
    return {};
  return unavailable(text + "; if it is the right board, select it with -H " + url);
}

// For a context with one board and a proof, and a command that needs no manager.
Status check_only_board(const Call& call, const std::string& context, const ClusterPin& pin,
                        CommandScope scope) {
  const Result<SelectedBoard> board = find_manager(context, NewHostKeys::kChecked);
  if (board.ok() && board->refusal.empty()) return {};
  if (board.ok() && board->is_foreign) return unavailable(board->refusal);
  if (scope != CommandScope::kChangesBoard && call.command.name != "volume rm") return {};
  // Some commands work without a daemon, and the others report the error themselves.
  if (!board.ok()) return pin.knows_host_key(call.endpoint) ? Status() : board.error();
  return confirm_unproven(call, context, pin.knows_host_key(call.endpoint));
}

Status select_for_scope(Call& call, CommandScope scope) {
  if (!call.context) return {};
  std::string name = *std::exchange(call.context, std::nullopt);
  if (name.empty() && scope == CommandScope::kLocal) return {};
  ES_TRY(const Contexts contexts, Contexts::load());
  if (name.empty()) name = contexts.selected();
  ES_TRY(const std::vector<std::string> endpoints, contexts.endpoints_of(name));
  call.endpoint = endpoints.front();
  // Without a known cluster, a context of one board means that board, also if it is a worker.
  const bool is_one = endpoints.size() == 1;
  const bool needs_manager = scope == CommandScope::kCluster || scope == CommandScope::kStatus ||
                             scope == CommandScope::kEachNode;
  const ClusterPin pin = contexts.pins.contains(name) ? contexts.pins.at(name) : ClusterPin();
  if (name == kDefaultContext) return {};
  if (is_one && !needs_manager)
    return pin.proof.empty() || scope == CommandScope::kLocal
               ? Status()
               : check_only_board(call, name, pin, scope);
  if (scope == CommandScope::kEachBoard || scope == CommandScope::kEachNode) {
    call.context = name;
    return {};
  }
  if (scope == CommandScope::kChangesBoard) {
    return invalid("`" + std::string(call.command.name) + "` acts on one board, but the context " +
                   name + " has " + std::to_string(endpoints.size()) +
                   "; select one, for example with -H " + endpoint_url(call.endpoint));
  }
  ES_TRY(const SelectedBoard board, find_manager(name));
  if (is_one && pin.cluster.empty() && pin.proof.empty()) return {};
  if (board.is_foreign) return unavailable(board.refusal);
  call.endpoint = board.endpoint;
  if (!is_one && board.refusal.empty()) call.failover_context = name;
  const std::string url = one_line(endpoint_url(board.endpoint));
  if (scope == CommandScope::kReadsBoard)
    call.console.err("Showing " + url + "; -H selects another board.\n");
  else if (!board.refusal.empty() && scope != CommandScope::kStatus)
    return unavailable(board.refusal);
  else if (!board.refusal.empty())
    call.console.warn("WARNING: no manager of the context " + name + " answers; using " + url +
                      "\n");
  return {};
}

}  // namespace

Status apply_context(Call& call) {
  const CommandScope scope = scope_of(call.command);
  return scope == CommandScope::kOwn ? Status() : select_for_scope(call, scope);
}

Status select_manager(Call& call) { return select_for_scope(call, CommandScope::kCluster); }

}  // namespace es::client::cli
