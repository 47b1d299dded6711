#include "services/onboard/updater/installer.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <string>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/board/board.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/process.h"
#include "services/client/bundles/bundle_settings.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/cluster_upgrade.h"
#include "services/client/bundles/image_parts.h"
#include "services/client/bundles/least_version.h"
#include "services/client/bundles/own_site.h"
#include "services/client/bundles/packing.h"
#include "services/client/bundles/sealed_parts.h"
#include "services/client/console/console.h"
#include "services/client/console/document.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/engine/task_output.h"
#include "services/client/progress/release_watch.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/client/progress/wait.h"
#include "services/client/stack/deployment.h"
#include "services/onboard/updater/channel_upgrade.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/images/platform_match.h"
#include "services/shared/json/json.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/series.h"
#include "services/shared/upgrade/system_slots.h"
#include "services/shared/upgrade/systems.h"

namespace es::client::bundles {

namespace {

// Replaces the daemon's executable so that an unattended board is always left with a working one.

constexpr const char* kKeepsNewerProgram =
    "Keeping edgeswarm, which is newer than the one in the bundle\n";
// For the daemon to stop before a trial, and to answer after it.
constexpr Duration kDaemonRestartTimeout = minutes(1);

// Reads the record, because the daemon may be unable to answer.
Status await_trial(EngineClient& daemon, const std::string& data_dir) {
  for (Polling poll(kDaemonRestartTimeout); poll.next();) {
    const upgrade::ProgramFiles files(data_dir);
    if (files.is_supervised()) {
      poll.restart();
    } else if (!files.record().change && daemon.get("/version").ok()) {
      if (files.record().error.empty()) return {};
      return invalid(files.record().error +
                     ", so the old one was restored; see `journalctl -u edgeswarm`");
    }
  }
  return unavailable(
      "the daemon has not come back from the trial of the new program; see `journalctl -u "
      "edgeswarm`, or stop the daemon and repeat this command");
}

// Installs `programs` in place of the edgeswarm at the path `installed`.
// With a `daemon`, returns after their trial; if it is null, the trial is the daemon's
// next start. Pre: the caller holds lock_installation(). Errors: kInvalid if the program does not
// run, or fails its trial; kUnavailable, kCorrupt, kIo.
Status update_program(const Console& console, EngineClient* daemon, const BundleFile& bundle,
                      const upgrade::Programs& programs, const std::string& installed,
                      const std::string& data_dir) {
  upgrade::ProgramFiles files(data_dir);
  ES_CHECK(files.stage(bundle, programs, installed, 0, os::Cancellation()));
  const std::string done = "Installed " + files.record().change->target;
  if (daemon == nullptr) {
    ES_CHECK(files.request_trial_in_place());
    console.out(done + ". Restart the daemon to use it; tasks keep running.\n");
    return {};
  }
  if (const Result<Json> begun = daemon->post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(files.go_back(begun.error().message));
    return begun.error();
  }
  console.out("Trying the new program for a while; tasks keep running.\n");
  ES_CHECK(await_trial(*daemon, data_dir));
  console.out(done + ", and restarted the daemon.\n");
  return {};
}

// Gives this board the system of a bundle. The daemon reboots, and judges the trial.

// Returns the system that this board must install; null if there is none, and prints why if the
// bundle has one. Errors: kInvalid if it is older, or does not fit; kPrecondition with autolock.
Result<const Part*> choose_system(const Console& console, EngineClient& daemon,
                                  const BundleFile& bundle, const Platform& platform) {
  const Part* const none = nullptr;
  const Manifest& manifest = bundle.header().manifest;
  if (!manifest.has(PartKind::kSystem)) return none;
  const auto card = upgrade::BootCard::find();
  const SystemDescription running = card ? card->description() : SystemDescription();
  const auto system = upgrade::system_for(manifest, platform, running);
  if (!system.ok()) return prefixed(bundle.path() + " ", system.error());
  if (*system == nullptr) {
    console.out("This board skips the system, because " +
                std::string(upgrade::why_system_is_skipped(running)) + "\n");
    return none;
  }
  const upgrade::SystemAge age = upgrade::compare_systems(**system, running);
  if (age == upgrade::SystemAge::kSame) return none;
  if (age == upgrade::SystemAge::kOlder)
    return invalid(bundle.path() + " has the system " + (*system)->version +
                   ", which is older than this board's " + running.version + "; use a newer one");
  // The daemon would refuse, too, but only after the previous system is overwritten.
  const Result<Json> cluster = daemon.get("/swarm");
  if (cluster.ok() && flag_at(*cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return precondition(upgrade::kAutolockForbidsReboot);
  return *system;
}

// Writes the idle slot, and returns a few seconds before the reboot. Pre: `system` is from
// choose_system(); the caller holds lock_installation(). Errors: those of SystemSlots::stage(), and
// of the daemon.
Status update_system(const Console& console, EngineClient& daemon, const BundleFile& bundle,
                     const Part& system, const std::string& data_dir) {
  ES_CHECK(daemon.get("/version"));
  console.out("Writing the system " + one_line(system.version) + " to the card\n");
  upgrade::SystemSlots slots(data_dir, *upgrade::BootCard::find());
  ES_CHECK(slots.stage(bundle, system, 0, os::Cancellation()));
  if (const Result<Json> begun = daemon.post("/edgeswarm/v1/upgrade/trial"); !begun.ok()) {
    ES_CHECK(slots.end_change(""));
    return begun.error();
  }
  console.out(
      "The board reboots in a few seconds to try it. If it fails, the old system returns, and "
      "`edgeswarm status` says why.\n");
  return {};
}

// Repeats this command with the daemon's program. With --again, that would begin the upgrade anew.
Status continue_with_new_program(EngineClient& daemon) {
  ES_TRY(const Json info, daemon.get("/info"));
  ES_TRY(std::string line, os::read_small_file("/proc/self/cmdline", 64 << 10));
  std::vector<char*> words;
  for (size_t at = 0; at < line.size(); at += std::string_view(&line[at]).size() + 1) {
    if (!std::string_view(&line[at]).starts_with("--again")) words.push_back(&line[at]);
  }
  words.push_back(nullptr);
  std::fflush(nullptr);
  execv(text_at(info, "/Program").c_str(), words.data());
  return os::os_error("cannot run the new program");
}

Error has_failed_before() {
  return precondition(
      "this bundle has failed in this cluster; see `edgeswarm status`, or try it again with "
      "--again");
}

class Installer {
 public:
  Installer(const Console& console, EngineClient& engine, const BundleFile& bundle,
            InstallOptions options)
      : console_(console),
        engine_(engine),
        bundle_(bundle),
        manifest_(bundle.header().manifest),
        options_(options) {
    if (options_.is_first) id_.sequence = kFirstBundleSequence;
  }

  Status run();

 private:
  enum class Outcome { kNothingToDeploy, kDeployed, kNeedsManager };

  Result<bool> is_new_for_node(const std::string& data_dir) const;
  Result<bool> is_new_for_cluster() const;
  Result<bool> start_roll_out(const Json& info);
  Status await_roll_out();
  Status update_own_program(const Result<Json>& info, const upgrade::Programs& programs,
                            const std::string& data_dir);
  Status apply_here(const Result<Json>& info, bool upgrades_here);
  Result<std::vector<const Part*>> stacks_to_deploy() const;
  Result<std::vector<const Part*>> matching_parts(PartKind kind) const;
  Status check_base(const Json& info) const;
  Status set_alerts();
  Status load_images(const Part& part);
  std::vector<const Part*> images_to_load(const std::vector<const Part*>& archives,
                                          bool is_manager) const;
  Result<schema::ReleaseRequest> read_stacks(const std::vector<const Part*>& stacks) const;
  Result<Outcome> load_and_deploy(const std::vector<const Part*>& archives, bool node_needs_apply);

  const Console& console_;
  EngineClient& engine_;
  const BundleFile& bundle_;
  const Manifest& manifest_;
  const InstallOptions options_;
  BundleId id_ = upgrade::bundle_id(bundle_.header());
  ImageDigests loaded_;
  const Platform platform_ = board::make_board()->host_info().platform;
};

// The bundle of the cards leaves no record on the node, and heeds none.
Result<bool> Installer::is_new_for_node(const std::string& data_dir) const {
  if (options_.is_first) return true;
  ES_TRY(const BundleId last, upgrade::read_series_record(data_dir, manifest_.name));
  ES_CHECK(check_sequence(manifest_.name, id_, last, bundle_.path(), "this node"));
  return last != id_ || options_.reapply || options_.is_claimed;
}

// The leader checks the sequence, too, but only after the images have taken their names.
Result<bool> Installer::is_new_for_cluster() const {
  ES_TRY(const Channel channel, fetch_channel(engine_, manifest_.name));
  if (!id_.is_first() || channel.has_deployed)
    ES_CHECK(check_sequence(manifest_.name, id_, channel.last, bundle_.path(), "the cluster"));
  if (options_.reapply || channel.needs_manager_for(id_)) return true;
  if (channel.outcome == BundleOutcome::kFailed) return has_failed_before();
  if (channel.outcome == BundleOutcome::kReplaced)
    return precondition("another command has replaced this bundle; to apply it, add --again");
  return false;
}

// Returns true if the leader is rolling out the program or the system of this bundle.
Result<bool> Installer::start_roll_out(const Json& info) {
  ES_TRY(const bool is_new, is_new_for_cluster());
  ES_TRY(const auto channels, fetch_channels(engine_));
  if (yields_to_later_upgrade(channels, id_)) return false;
  const Channel channel = channel_named(channels, manifest_.name);
  if (channel.last == id_) {
    if (channel.outcome == BundleOutcome::kUpgrading) return true;
    if (channel.outcome == BundleOutcome::kUpgraded || !is_new) return false;
  } else if (!id_.is_newer_than(channel.last)) {
    return false;  // A later bundle has come before that of the cards.
  }
  const upgrade::Programs programs = upgrade::programs_for(manifest_, platform_).value_or({});
  const upgrade::ProgramAge age =
      programs.edgeswarm == nullptr
          ? upgrade::ProgramAge::kSame
          : upgrade::compare_programs(programs, text_at(info, "/Program"));
  ES_TRY(const UpgradeNeed need,
         upgrade_need(engine_, bundle_.header(), channel, age == upgrade::ProgramAge::kNewer));
  if (need == UpgradeNeed::kNone) {
    if (age == upgrade::ProgramAge::kOlder && channel.last != id_) console_.out(kKeepsNewerProgram);
    return false;
  }
  ES_CHECK(bundle_.verify());
  ES_CHECK(fetch_upgrade_parts(engine_, bundle_));
  ES_CHECK(options_.after_fetch());
  if (const Status begun = start_channel_upgrade(engine_, bundle_, id_, options_.reapply);
      !begun.ok()) {
    // The API returns the leader's refusal as kInvalid.
    const Error& error = begun.error();
    const bool is_refused = error.code == Errc::kPrecondition || error.code == Errc::kInvalid;
    if (!is_refused || need == UpgradeNeed::kBeforeStacks) return error;
    console_.out(
        "Skipping the upgrade, which no node that is up needs: " + one_line(error.message) + "\n");
    return false;
  }
  console_.out("The nodes take the upgrade one at a time; see `edgeswarm status`.\n");
  return true;
}

Status Installer::await_roll_out() {
  if (manifest_.has(PartKind::kSystem) && !options_.is_first)
    console_.out("If this board reboots, repeat this command for the rest of the bundle.\n");
  ES_TRY(const auto state, fetch_upgrade(engine_));
  ES_CHECK(follow_upgrade(console_, engine_, state.id));
  return check_own_version(bundle_.header()).ok() ? Status() : continue_with_new_program(engine_);
}

Status Installer::update_own_program(const Result<Json>& info, const upgrade::Programs& programs,
                                     const std::string& data_dir) {
  if (programs.edgeswarm == nullptr) return {};
  const std::string installed =
      info.ok() ? text_at(*info, "/Program") : installed_program(options_.is_system_daemon);
  const upgrade::ProgramAge age = upgrade::compare_programs(programs, installed);
  if (age == upgrade::ProgramAge::kOlder) console_.out(kKeepsNewerProgram);
  if (age != upgrade::ProgramAge::kNewer) return {};
  ES_CHECK(update_program(console_, info.ok() ? &engine_ : nullptr, bundle_, programs, installed,
                          data_dir));
  return check_own_version(bundle_.header()).ok() ? Status() : continue_with_new_program(engine_);
}

// The bundle of the cards leaves each stack alone that the site has got in another way.
Result<std::vector<const Part*>> Installer::stacks_to_deploy() const {
  ES_TRY(const auto all, matching_parts(PartKind::kStack));
  if (!options_.is_first) return all;
  std::vector<const Part*> missing;
  for (const Part* stack : all) {
    ES_TRY(const Json releases,
           engine_.get("/edgeswarm/v1/stacks/" + path_escape(stack->name) + "/releases"));
    if (releases.empty())
      missing.push_back(stack);
    else
      console_.out("Keeping stack " + one_line(stack->name) + ", which has a later release\n");
  }
  return missing;
}

// Returns the parts of this kind that can run on this node. The best platform match comes last, so
// that its images keep their tags.
Result<std::vector<const Part*>> Installer::matching_parts(PartKind kind) const {
  std::multimap<int, const Part*> by_fit;
  std::vector<std::string> others;
  for (const Part& part : bundle_.parts()) {
    if (part.kind != kind) continue;
    std::optional<int> fit = kind == PartKind::kStack ? std::optional(0) : std::nullopt;
    for (const Platform& platform : part.platforms) {
      fit = std::max(fit, images::match_platform(platform_, platform));
      if (std::ranges::count(others, platform_text(platform)) == 0)
        others.push_back(platform_text(platform));
    }
    if (fit) by_fit.emplace(*fit, &part);
  }
  if (by_fit.empty() && !others.empty())
    return invalid(bundle_.path() + " has no " + std::string(to_string(kind)) + " for " +
                   platform_text(platform_) + ", only for " + joined_with(others, ", "));
  std::vector<const Part*> parts;
  for (const auto& [fit, part] : by_fit) parts.push_back(part);
  return parts;
}

// Refuses a delta bundle before its settings or its program change anything. One that the node has
// applied may have outlived its base.
Status Installer::check_base(const Json& info) const {
  if (!manifest_.is_delta()) return {};
  ES_TRY(const bool is_new, is_new_for_node(text_at(info, "/DockerRootDir")));
  if (!is_new) return {};
  ES_TRY(auto images, matching_parts(PartKind::kImages));
  if (flag_at(info, "/Swarm/ControlAvailable")) images = images_to_load(images, true);
  return check_base_layers(engine_, bundle_, images);
}

// They come before the stacks, so that they can tell of a release that fails.
Status Installer::set_alerts() {
  if (!manifest_.has(PartKind::kAlerts)) return {};
  ES_TRY(const Json info, engine_.get("/info"));
  if (text_at(info, "/Swarm/LocalNodeState") == "locked")
    return unavailable(
        "this manager is locked; run `edgeswarm swarm unlock`, and repeat this command");
  if (!flag_at(info, "/Swarm/ControlAvailable")) {
    console_.out("To set the bundle's alerts, apply it on a manager.\n");
    return {};
  }
  if (id_.is_first()) {
    // The bundle of the cards must not replace the alerts that a later one of any name has brought.
    ES_TRY(const auto channels, fetch_channels(engine_));
    const auto has_later = [](const Channel& one) { return one.claim || !one.last.is_first(); };
    ES_TRY(const Json alerts, engine_.get("/edgeswarm/v1/alerts"));
    if (std::ranges::any_of(channels, has_later) && !alerts.empty()) return {};
  }
  ES_TRY(const bool is_new, is_new_for_cluster());
  return is_new ? apply_alerts(console_, engine_, bundle_) : Status();
}

Status Installer::load_images(const Part& part) {
  ES_TRY(const std::string response, load_image_part(engine_, bundle_, part));
  ES_CHECK(print_load_response(console_, response, false));
  note_load(response, loaded_);
  return {};
}

// A manager also loads the archives for other platforms, because it supplies the other nodes.
std::vector<const Part*> Installer::images_to_load(const std::vector<const Part*>& archives,
                                                   bool is_manager) const {
  std::vector<const Part*> parts;
  for (const Part& part : bundle_.parts()) {
    if (part.kind != PartKind::kImages || std::ranges::count(archives, &part) > 0) continue;
    if (is_manager)
      parts.push_back(&part);
    else
      console_.out("Skipping " + one_line(part.name) + ", which has no image for " +
                   platform_text(platform_) + "\n");
  }
  parts.insert(parts.end(), archives.begin(), archives.end());
  return parts;
}

Result<schema::ReleaseRequest> Installer::read_stacks(
    const std::vector<const Part*>& stacks) const {
  schema::ReleaseRequest request;
  request.prunes = true;
  request.resolve = schema::ResolveImage::kLoaded;
  for (const Part* part : stacks) {
    ES_TRY(const std::string text, read_text_part(engine_, bundle_, *part));
    ES_TRY(const Json list, json::parse(text));
    ES_TRY(request.stacks[part->name], read_as<std::vector<compose::StackObject>>(list));
    for (compose::StackObject& one : request.stacks[part->name])
      one.location = one.kind + " " + one.name + ": ";
    for (const auto& [image, login] : value_at(list, "/0/Logins").items())
      request.logins[image] = text_of(login);
    if (!list.empty())
      request.origin = {id_.digest, text_at(list[0], "/User"), text_at(list[0], "/Commit"),
                        ReleaseBundle{manifest_.name, id_.sequence, id_.key_list,
                                      manifest_.prunes && !options_.is_first}};
  }
  return request;
}

// Asks the daemon anew, because it may be that of the bundle by now.
Result<Installer::Outcome> Installer::load_and_deploy(const std::vector<const Part*>& archives,
                                                      bool node_needs_apply) {
  ES_TRY(const auto stacks, stacks_to_deploy());
  if (stacks.empty() && (archives.empty() || manifest_.has(PartKind::kStack)))
    return Outcome::kNothingToDeploy;
  ES_TRY(const Json info, engine_.get("/info"));
  if (!stacks.empty() && text_at(info, "/Swarm/LocalNodeState") == "locked")
    return unavailable(
        "this manager is locked, so the bundle's stacks are not deployed; run `edgeswarm swarm "
        "unlock`, and repeat this command");
  const bool is_manager = flag_at(info, "/Swarm/ControlAvailable");
  bool cluster_needs_apply = false;
  if (is_manager && !stacks.empty()) {
    ES_TRY(cluster_needs_apply, is_new_for_cluster());
    if (cluster_needs_apply) ES_CHECK(check_manager_versions(engine_, manifest_));
  }
  // Only a manager can open a sealed stack.
  ES_TRY(schema::ReleaseRequest request,
         cluster_needs_apply ? read_stacks(stacks) : schema::ReleaseRequest());
  // The stacks need the bundle's images, whatever has their names by now.
  if (node_needs_apply || cluster_needs_apply) {
    const std::vector<const Part*> images = images_to_load(archives, is_manager);
    ES_CHECK(check_base_layers(engine_, bundle_, images));
    ES_CHECK(fetch_images(engine_, bundle_, images));
    ES_CHECK(options_.after_fetch());
    // A bundle that the cluster would refuse loads no image, and creates no network or config.
    const Console silent{[](std::string_view) {}, [](std::string_view) {}, console_.now};
    request.is_dry_run = true;
    if (cluster_needs_apply) ES_CHECK(submit_release(silent, engine_, "", request));
    request.is_dry_run = false;
    for (const Part* part : images) ES_CHECK(load_images(*part));
    ES_TRY(request.pins, is_manager ? name_images(engine_, loaded_) : Labels());
  }
  if (stacks.empty()) return Outcome::kNothingToDeploy;
  if (!is_manager) return Outcome::kNeedsManager;
  if (cluster_needs_apply)
    ES_CHECK(submit_release(console_, engine_, options_.endpoint, std::move(request)));
  ES_CHECK(await_stacks(console_, engine_, bundle_.header(), !cluster_needs_apply,
                        options_.keeps_output));
  if (!cluster_needs_apply) return Outcome::kNothingToDeploy;
  return Outcome::kDeployed;
}

// `upgrades_here`: this command installs the program and the system, and only on this node.
Status Installer::apply_here(const Result<Json>& info, bool upgrades_here) {
  const auto programs =
      upgrades_here ? upgrade::programs_for(manifest_, platform_) : upgrade::Programs();
  if (!programs.ok()) return invalid(bundle_.path() + " " + programs.error().message);
  if (!info.ok() && programs->edgeswarm == nullptr) return info.error();
  const std::string data = info.ok() ? text_at(*info, "/DockerRootDir") : options_.data_directory;
  // No daemon may have made the directory yet. The bundle of the cards must not hold up a later one.
  ES_TRY(const os::FileHandle lock, os::exists(data) && !options_.is_first
                                        ? upgrade::lock_installation(data, true)
                                        : os::FileHandle());
  ES_TRY(const bool node_needs_apply, is_new_for_node(data));
  const Part* system = nullptr;
  if (upgrades_here) {
    ES_TRY(system, choose_system(console_, engine_, bundle_, platform_));
  }
  ES_CHECK(bundle_.verify());

  // First, because the rest may fail for the very reason that the program is meant to remove. Also
  // if the bundle counts as applied: its program may have failed its trial since.
  ES_CHECK(update_own_program(info, *programs, data));
  if (const Status understood = check_own_version(bundle_.header()); !understood.ok()) {
    if (system == nullptr) return understood;
    ES_CHECK(update_system(console_, engine_, bundle_, *system, data));
    return unsupported(
        "the rest of the bundle needs a newer edgeswarm; repeat this command after the reboot");
  }
  ES_TRY(const auto archives, matching_parts(PartKind::kImages));
  ES_CHECK(set_alerts());
  ES_TRY(const Outcome outcome, load_and_deploy(archives, node_needs_apply));
  // Last, because it ends with a reboot. Like the program, it may have failed its trial before.
  if (system != nullptr) ES_CHECK(update_system(console_, engine_, bundle_, *system, data));
  if (node_needs_apply && lock)
    ES_CHECK(upgrade::write_series_record(data, manifest_.name,
                                          upgrade::series_record(bundle_.header())));
  const bool is_for_cluster =
      info.ok() && flag_at(*info, "/Swarm/ControlAvailable") && !options_.is_local;
  if (is_for_cluster && system == nullptr && !manifest_.has(PartKind::kStack)) {
    // A file must bring its images also to a manager without a quorum.
    const Status recorded = record_applied(engine_, manifest_.name, id_);
    if (options_.is_claimed) return recorded;
  }
  if (options_.is_claimed) return {};
  const std::string title = manifest_.title();
  console_.out(node_needs_apply || system != nullptr || outcome == Outcome::kDeployed
                   ? "Applied bundle " + title + ".\n"
                   : "Bundle " + title + " is already applied.\n");
  if (outcome == Outcome::kNeedsManager)
    console_.out("To deploy its stacks, apply it on a manager.\n");
  return {};
}

Status Installer::run() {
  ES_CHECK(check_own_site(engine_, options_.site_name, manifest_, bundle_.path()));
  const Result<Json> info = engine_.get("/info");
  if (info.ok()) ES_CHECK(check_base(*info));
  if (!info.ok() || !flag_at(*info, "/Swarm/ControlAvailable") || options_.is_local) {
    if (manifest_.has_settings())
      console_.warn("WARNING: for its URLs, window and nodes, apply the bundle on a manager\n");
  } else if (!options_.is_first) {
    ES_CHECK(apply_settings(console_, engine_, bundle_, options_.reapply));
  }
  if (!upgrade::has_upgrade(manifest_)) {
    if (!options_.is_local) return apply_here(info, false);
    return invalid(bundle_.path() + " has neither edgeswarm nor a system; leave out --local");
  }
  // Without a daemon, the bundle can only be meant to repair this node.
  if (options_.is_local || !info.ok()) return apply_here(info, true);
  const bool is_alone = number_at(*info, "/Swarm/Nodes") == 1 ||
                        text_at(*info, "/Swarm/LocalNodeState") == "inactive";
  const bool is_unattended = options_.is_claimed || options_.is_first;
  if (is_alone && !is_unattended) return apply_here(info, true);
  if (!flag_at(*info, "/Swarm/ControlAvailable"))
    return precondition(
        bundle_.path() +
        " would upgrade only this node; to do that, add --local. A manager upgrades all nodes");
  ES_TRY(const bool is_rolling_out, start_roll_out(*info));
  if (is_rolling_out && !options_.awaits_upgrade) return {};
  if (is_rolling_out) ES_CHECK(await_roll_out());
  return apply_here(info, false);
}

}  // namespace

std::string installed_program(bool is_system_daemon) {
  for (const char* path : {"/usr/local/bin/edgeswarm", "/usr/bin/edgeswarm"}) {
    if (is_system_daemon && os::exists(path)) return path;
  }
  return os::program_path();
}

Status install(const Console& console, EngineClient& engine, const BundleFile& bundle,
               InstallOptions options) {
  return Installer(console, engine, bundle, options).run();
}

Status await_stacks(const Console& console, EngineClient& engine, const Header& header, bool quiet,
                    bool keeps_output) {
  const auto keep_output = [&](const std::vector<std::string>& lines) {
    if (!keeps_output || lines.empty()) return;
    // The verdict matters more than its explanation, so a failure is ignored.
    (void)update_channel(engine, {.name = header.manifest.name,
                                  .action = ChannelAction::kKeepOutput,
                                  .bundle = upgrade::bundle_id(header),
                                  .output = last_lines_within(lines, kMaxChannelOutputBytes)});
  };
  const Status watched = watch_release(console, engine,
                                       {.request_id = header.digest,
                                        .stack = {},
                                        .quiet = quiet,
                                        .fault_timeout = std::nullopt,
                                        .on_failed_task = keep_output});
  return !watched.ok() && watched.error().code == Errc::kNotFound ? Status() : watched;
}

}  // namespace es::client::bundles
