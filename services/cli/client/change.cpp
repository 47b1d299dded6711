#include "services/cli/client/change.h"

#include "services/cli/client/document.h"
#include "services/cli/format/human.h"
#include "services/cli/progress/wait.h"
#include "services/json/json.h"

namespace es::cli {

namespace {

constexpr int kMaxTries = 5;

}  // namespace

Changed changed_of(const Json& answer, std::string id) {
  Changed changed{std::move(id), {}};
  for (const Json& warning : value_at(answer, "/Warnings"))
    changed.warnings.push_back(text_of(warning));
  return changed;
}

Result<Changed> change_object(Engine& engine, const std::string& path, const EditObject& edit,
                              const std::vector<std::pair<std::string, std::string>>& parameters) {
  for (int tries = 1;; ++tries) {
    ES_TRY(Json object, engine.get(path));
    const std::string id = text_at(object, "/ID");
    const int64_t version = number_at(object, "/Version/Index");
    ES_CHECK(edit(object));
    auto query_parameters = parameters;
    query_parameters.insert(query_parameters.begin(), {"version", std::to_string(version)});
    // Use the ID, because another object may get the name in the meantime.
    const std::string target = path.substr(0, path.find('/', 1)) +
                               (path == "/swarm" ? "" : "/" + id) + "/update" +
                               query(query_parameters);
    const auto answer = engine.post(target, object["Spec"]);
    if (!answer.ok() && answer.error().code == Errc::kOutOfSequence && tries < kMaxTries) continue;
    if (!answer.ok()) return answer.error();
    return changed_of(*answer, id);
  }
}

Status finish_change(Call& call, Engine& engine, const std::string& name, const Changed& changed,
                     const WaitOptions& options) {
  for (const std::string& warning : changed.warnings) call.console.err(one_line(warning) + "\n");
  call.console.out(name + "\n");
  return options.detach ? Status()
                        : wait_until_converged(call.console, engine, changed.id, options.quiet);
}

}  // namespace es::cli
