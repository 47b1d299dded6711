#include "services/client/cli/remote/copied_card.h"

#include <set>

#include "services/client/engine/contexts.h"
#include "services/client/engine/endpoint.h"
#include "services/client/progress/admission.h"

namespace es::client::cli {

namespace {

constexpr Duration kCloneVerdictTimeout = seconds(10);  // for a board that has just booted

Result<schema::Admission> admission_at(const std::string& endpoint, Duration timeout) {
  EngineClient engine(endpoint);
  return await_admission(engine, timeout);
}

}  // namespace

Status check_not_copied(const Console& console, const std::string& board,
                        const std::string& manager, const std::string& context) {
  const auto own = admission_at(board, kCloneVerdictTimeout);
  if (!own.ok() || own->node.empty()) return {};  // the later steps report a daemon that fails
  const std::string edgeswarm = "`edgeswarm -H " + board;
  if (own->is_fenced)
    return conflict(
        board +
        " is fenced, because another board has the same card. If it is the copy, flash it anew, "
        "and add it again. If it is the original, switch the other off, and run " +
        edgeswarm + " node unfence`");

  ES_TRY(Contexts contexts, Contexts::load());
  std::set<std::string> others;
  for (const auto& [endpoint, node] : contexts.pins[context].nodes) {
    if (node == own->node.to_string()) others.insert(endpoint);
  }
  const bool is_known = others.erase(board) > 0;
  if (!manager.empty() && manager != board) others.insert(manager);
  for (const std::string& endpoint : others) {
    const auto other = admission_at(endpoint, {});
    if (!other.ok() && !is_known && endpoint != manager)
      console.warn("WARNING: this card was in " + endpoint +
                   ", which does not answer.\nIf it was copied, and not moved, flash it anew: only "
                   "one of the two can run.\n");
    if (!other.ok() || other->node != own->node || other->incarnation == own->incarnation) continue;
    if (is_known && other->is_fenced) continue;
    return conflict(board + " has a copy of the card of " + endpoint_url(endpoint) +
                    "; flash it anew, and add it again");
  }
  return {};
}

}  // namespace es::client::cli
