#include "core/base/printable.h"
#include "services/cli/args/syntax.h"
#include "services/cli/client/change.h"
#include "services/cli/client/document.h"
#include "services/cli/commands/all.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"
#include "services/schema/volume_copy.h"

namespace es::cli {

namespace {

constexpr Duration kMovePollInterval = milliseconds(150);
// The move goes on during an election. This is about a minute if each request waits for a leader.
constexpr int kMaxFailedMovePolls = 10;

// Returns what the move is doing; empty: it is complete. Errors: kPrecondition if it has failed.
Result<std::string> move_progress(const std::vector<schema::VolumeOverview>& copies,
                                  const std::string& target_id, const std::string& target) {
  std::string error = "the move was cancelled, or the volume was removed";
  for (const schema::VolumeOverview& copy : copies) {
    if (copy.state == CopyState::kReleased) continue;
    if (copy.node_id.to_string() == target_id)
      return std::string(copy.exists ? "" : "waiting until " + target + " has taken over");
    if (copy.move_error) error = *copy.move_error + "; the volume stays on " + copy.node;
  }
  for (const schema::VolumeOverview& copy : copies) {
    if (copy.move_phase == MovePhase::kCopying)
      return "copying to " + target + " while its tasks run";
    if (copy.move_phase == MovePhase::kCaughtUp)
      return "waiting for other volumes, for jobs, or for images on " + target;
    if (copy.move_phase) return std::string("stopping its tasks, and copying the rest");
  }
  return Error{Errc::kPrecondition, error};
}

}  // namespace

Result<int> volume_move(Call& call) {
  std::string from;
  bool is_detached = false;
  std::vector<std::string> names;
  Syntax syntax(call, {"volume move shop_db pi-2"});
  syntax.flag(is_detached, "d,detach", "Do not wait until the volume has moved");
  syntax.text(from, "from", "NODE", "The node whose copy to move, if there are several");
  syntax.arguments(names, 2, 2);
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  const std::string path = "/edgeswarm/v1/volumes/" + path_escape(names[0]);
  ES_TRY(const Json response,
         engine.post(path + "/move" + query({{"to", names[1]}, {"from", from}})));
  print_warnings(call.console, parse_update_result(response, names[0]));
  std::string shown;
  for (int failures = 0; !is_detached; sleep_for(kMovePollInterval)) {
    const auto copies = read_as<std::vector<schema::VolumeOverview>>(engine.get(path + "/copies"));
    if (!copies.ok() && ++failures < kMaxFailedMovePolls) continue;
    if (!copies.ok())
      return Error{copies.error().code, copies.error().message + "; the move may still go on"};
    failures = 0;
    ES_TRY(const std::string step, move_progress(*copies, text_at(response, "/ID"), names[1]));
    if (step.empty()) break;
    if (std::exchange(shown, step) != step) call.console.err(one_line(step) + "\n");
  }
  call.console.out(names[0] + "\n");
  return kExitSuccess;
}

}  // namespace es::cli
