#include <algorithm>
#include <map>

#include "core/base/text.h"
#include "core/base/version_order.h"
#include "services/client/bundles/cluster_upgrade.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/bundles/packing.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/client/engine/published_release.h"
#include "services/client/engine/signing_key.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/shared/json/write.h"
#include "services/shared/version/version.h"

namespace es::client::cli {

namespace {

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

// Returns the path of a signed bundle with the release `wanted`, or "" if no node needs the latest.
Result<std::string> bundle_release(const Console& console, EngineClient& engine,
                                   PublishedRelease& release, const std::string& wanted,
                                   const std::string& key_file,
                                   const schema::UpgradeOverview& cluster) {
  if (const Status enabled = release.check_enabled(); !enabled.ok())
    return unavailable(enabled.error().message + ", or name a bundle");
  ES_TRY(const std::string version, release.open(wanted));
  bool is_needed = !wanted.empty() || cluster.state != UpgradeState::kCompleted;
  for (const schema::UpgradeNode& node : cluster.nodes) {
    if (is_older_version(version, node.version))
      return invalid("node " + node.name + " runs " + node.version + ", which is newer than " +
                     version + "; only `edgeswarm upgrade --rollback` goes back");
    is_needed = is_needed || (node.version != version && node.step != schema::UpgradeStep::kDown);
  }
  if (is_older_version(version::kVersion, version))
    console.out("On a laptop, run the install script of " + version + " to get its client.\n");
  console.out((is_needed ? "Downloading " : "The cluster already runs ") + version + ".\n");
  if (!is_needed) return std::string();
  const auto key = read_signing_key(key_file);
  if (!key.ok()) return invalid(key.error().message + "; use --key, or `node add` for each board");
  bundle::Manifest manifest{"edgeswarm-release", 0, {}};
  ES_TRY(manifest.key_list, bundles::fetch_key_list(engine));
  if (manifest.key_list.version != 0 && !manifest.key_list.has(bundle::signer_of(*key)))
    return invalid(key_file + " is not on the cluster's key list; choose another with --key");
  std::vector<bundles::Content> parts;
  // Any board that joins later finds its program. Systems are too large for that.
  for (const char* architecture : {"amd64", "arm64", "armhf"}) {
    const std::string name = "edgeswarm-" + version + "-" + architecture;
    ES_CHECK(release.fetch(name + ".tar.gz"));
    ES_TRY(parts.emplace_back(), bundles::pack_program(release.directory() + "/edgeswarm"));
    ES_TRY(bundles::Content crun, bundles::pack_crun(release.directory() + "/crun", parts));
    parts.push_back(std::move(crun));
    const auto has_such_card = [&](const schema::UpgradeNode& node) {
      return node.card_layout != 0 && runs_natively({node.architecture, "linux", node.variant},
                                                    parts.back().part.platforms.front());
    };
    if (std::ranges::none_of(cluster.nodes, has_such_card)) continue;
    ES_TRY(const std::string system, release.fetch(name + ".system"));
    ES_TRY(parts.emplace_back(), bundles::pack_system(system));
  }
  const std::string path = release.directory() + "/edgeswarm-" + version + ".bundle";
  // A repeated command must make the same bundle, or a rollback would skip the nodes of the first run.
  // A system for another processor makes a later one.
  manifest.sequence =
      static_cast<uint64_t>(parts.front().part.commit_time.ns / seconds(1).ns) + parts.size();
  ES_CHECK(bundles::write_bundle(path, std::move(manifest), parts, *key));
  return path;
}

}  // namespace

Result<int> upgrade_cluster(Call& call) {
  bool is_rollback = false;
  bool detaches = false;
  std::string to, key_file = default_key_file();
  Syntax syntax(call, {"upgrade", "upgrade new.bundle < unlock-key.txt", "upgrade --rollback"});
  syntax.text(to, "to", "VERSION", "Download this version instead of the latest");
  syntax.text(key_file, "k,key", "FILE", "Sign the download with this key, not the default");
  syntax.flag(is_rollback, "rollback",
              "Go back to the programs and systems from before the last upgrade");
  syntax.flag(detaches, "d,detach", "Do not wait for the nodes; `edgeswarm status` shows the rest");
  auto& paths = syntax.arguments(0, 1);
  if (const auto code = syntax.parse()) return *code;
  if (paths.size() + is_rollback + !to.empty() > 1)
    return syntax.usage_error("give only one of a bundle, --to and --rollback");

  EngineClient engine(call.endpoint);
  ES_TRY(const auto before, fetch_upgrade(engine));
  std::string id;
  bool reboots = false;
  if (is_rollback) {
    reboots = std::ranges::any_of(before.nodes, &schema::UpgradeNode::card_layout);
    ES_CHECK(bundles::confirm_unlock_key(call.console, engine));
    ES_TRY(const Json started,
           engine.post(kUpgradePath, json::write(schema::UpgradeRequest{"", "", true})));
    id = text_at(started, "/ID");
  } else {
    PublishedRelease release;
    ES_TRY(const std::string path,
           paths.empty() ? bundle_release(call.console, engine, release, to, key_file, before)
                         : paths[0]);
    if (paths.empty() && path.empty()) return kExitSuccess;
    ES_TRY(const auto file, bundle::BundleFile::open(path));
    if (const bundle::KeyList& list = file.header().manifest.key_list; list.version != 0)
      ES_CHECK(bundles::offer_key_list(engine, list.text));
    ES_CHECK(bundles::check_own_site(engine, "", file.header().manifest, path));
    ES_TRY(reboots, bundles::check_bundle_fits(call.console, engine, file, before.nodes));
    ES_CHECK(bundles::confirm_unlock_key(call.console, engine));
    ES_TRY(id, bundles::start_upgrade(engine, file));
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
  const auto lacks_card_image = [](const schema::UpgradeNode& node) { return node.system.empty(); };
  if (!is_rollback && std::ranges::any_of(before.nodes, lacks_card_image))
    call.console.out(
        "A board with the Debian package keeps its old systemd units. When you need no\n"
        "rollback, `edgeswarm node add USER@BOARD` installs the matching package.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
