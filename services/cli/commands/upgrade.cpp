#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "services/bundling/cluster_upgrade.h"
#include "services/cli/args/syntax.h"
#include "services/cli/commands/all.h"
#include "services/console/document.h"
#include "services/console/terminal.h"
#include "services/json/write.h"
#include "services/progress/upgrade_progress.h"

namespace es::cli {

namespace {

// Each manager hands the key to its next daemon by itself. But after a power cut in the middle,
// only the operator can unlock it.
Status confirm_unlock_key(const Console& console, EngineClient& engine) {
  ES_TRY(const Json response, engine.get("/swarm/unlockkey"));
  const std::string key = text_at(response, "/UnlockKey");
  if (key.empty() || trimmed(prompt(console, "Enter the unlock key: ", true)) == key) return {};
  return Error{Errc::kUnauthorized,
               "the managers are locked when they restart, and this is not the unlock key; enter "
               "it, or pass it on standard input"};
}

// Each node goes back to its own previous program. They differ if an upgrade has replaced another.
Status check_one_version(EngineClient& engine) {
  ES_TRY(const auto after, fetch_upgrade(engine));
  std::map<std::string, std::vector<std::string>> names;  // by version
  for (const schema::UpgradeNode& node : after.nodes) {
    const bool has_time = node.commit_time != WallTime{};
    if (node.step != schema::UpgradeStep::kDown)
      names[node.version + (has_time ? " of " + json::rfc3339(node.commit_time) : "")].push_back(
          node.name);
  }
  if (names.size() <= 1) return {};
  std::string text = "the rollback has left the nodes on different versions";
  for (const auto& [version, nodes] : names)
    text += "; " + joined_with(nodes, ", ") + ": " + version;
  return precondition(text + "; run `edgeswarm upgrade FILE` to give them one");
}

}  // namespace

Result<int> upgrade_cluster(Call& call) {
  bool is_rollback = false;
  bool detaches = false;
  Syntax syntax(call, {"upgrade edgeswarm-1.2.bundle",
                       "upgrade edgeswarm-1.2.bundle < unlock-key.txt", "upgrade --rollback"});
  syntax.flag(is_rollback, "rollback",
              "Go back to the programs and systems from before the last upgrade");
  syntax.flag(detaches, "d,detach", "Do not wait for the nodes; `edgeswarm status` shows the rest");
  auto& paths = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (paths.empty() != is_rollback)
    return syntax.usage_error("give either a bundle from `edgeswarm bundle create`, or --rollback");

  EngineClient engine(call.endpoint);
  ES_TRY(const auto before, fetch_upgrade(engine));
  std::string id;
  bool reboots = false;
  if (is_rollback) {
    reboots = std::ranges::any_of(before.nodes, &schema::UpgradeNode::card_layout);
    ES_CHECK(confirm_unlock_key(call.console, engine));
    ES_TRY(const Json started,
           engine.post(kUpgradePath, json::write(schema::UpgradeRequest{"", "", true})));
    id = text_at(started, "/ID");
  } else {
    ES_TRY(const auto file, bundle::BundleFile::open(paths[0]));
    ES_TRY(reboots, bundling::check_bundle_fits(call.console, engine, file, before.nodes));
    ES_CHECK(confirm_unlock_key(call.console, engine));
    ES_TRY(id, bundling::start_upgrade(engine, file));
  }
  const auto managers = std::ranges::count(before.nodes, true, &schema::UpgradeNode::is_manager);
  call.console.out(std::string("One node at a time; ") +
                   (reboots ? "one whose system changes reboots" : "tasks keep running") +
                   ". It goes on if you end this command.\n");
  if (managers < 3)
    call.console.out(std::string("With fewer than three managers, commands pause ") +
                     (reboots ? "while one reboots.\n" : "briefly when one restarts.\n"));
  if (!detaches) ES_CHECK(follow_upgrade(call.console, engine, id));
  if (!detaches && is_rollback) ES_CHECK(check_one_version(engine));
  return kExitSuccess;
}

}  // namespace es::cli
