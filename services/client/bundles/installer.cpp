#include "services/client/bundles/installer.h"

#include <algorithm>
#include <map>
#include <string>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/board/board.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/process.h"
#include "services/client/bundles/delta.h"
#include "services/client/bundles/packing.h"
#include "services/client/console/console.h"
#include "services/client/console/document.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/engine_client.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/progress/release_watch.h"
#include "services/client/progress/wait.h"
#include "services/client/stack/deployment.h"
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

// Returns the path of the daemon's program while no daemon can tell: the one that systemd starts
// if `is_system_daemon` is set and there is one, or else this program.
std::string installed_program(bool is_system_daemon) {
  for (const char* path : {"/usr/local/bin/edgeswarm", "/usr/bin/edgeswarm"}) {
    if (is_system_daemon && os::exists(path)) return path;
  }
  return os::program_path();
}

// Installs `programs` in place of the edgeswarm at the path `installed`, unless they are older or
// the same. With a `daemon`, returns after their trial; if it is null, the trial is the daemon's
// next start. Pre: the caller holds lock_installation(). Errors: kInvalid if the program does not
// run, or fails its trial; kUnavailable, kCorrupt, kIo.
Status update_program(const Console& console, EngineClient* daemon, const BundleFile& bundle,
                      const upgrade::Programs& programs, const std::string& installed,
                      const std::string& data_dir) {
  const upgrade::ProgramAge age = upgrade::compare_programs(programs, installed);
  if (age == upgrade::ProgramAge::kOlder)
    console.out("Keeping edgeswarm, which is newer than the one in the bundle\n");
  if (age != upgrade::ProgramAge::kNewer) return {};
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

class Installer {
 public:
  Installer(const Console& console, EngineClient& engine, const BundleFile& bundle,
            InstallOptions options)
      : console_(console),
        engine_(engine),
        bundle_(bundle),
        manifest_(bundle.header().manifest),
        options_(options) {}

  Status run();

 private:
  enum class Outcome { kNothingToDeploy, kDeployed, kNeedsManager };

  std::string record() const { return upgrade::series_record(bundle_.header()); }
  std::string label() const { return kBundleLabelPrefix + manifest_.name; }
  Result<bool> needs_apply(const std::string& last_record, const char* owner) const;
  Result<std::vector<const Part*>> matching_parts(PartKind kind) const;
  Result<std::string> read_part(const Part& part, size_t max_bytes) const;
  Status load_images(const Part& part);
  Status load_all(const std::vector<const Part*>& archives, bool is_manager);
  Result<schema::ReleaseRequest> read_stacks(const std::vector<const Part*>& stacks) const;
  Result<Outcome> load_and_deploy(const std::vector<const Part*>& archives, bool node_needs_apply);

  const Console& console_;
  EngineClient& engine_;
  const BundleFile& bundle_;
  const Manifest& manifest_;
  const InstallOptions options_;
  ImageDigests loaded_;
  const Platform platform_ = board::make_board()->host_info().platform;
};

Result<bool> Installer::needs_apply(const std::string& last_record, const char* owner) const {
  ES_CHECK(upgrade::check_sequence(bundle_.header(), last_record, bundle_.path(), owner));
  return last_record != record() || options_.reapply || options_.is_claimed;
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

Result<std::string> Installer::read_part(const Part& part, size_t max_bytes) const {
  ES_TRY(const auto source, bundle_.read(part));
  return layers::read_all(*source, max_bytes);
}

// The daemon keeps nothing of a request that ends with an error.
Status Installer::load_images(const Part& part) {
  ES_TRY(const auto source, bundle_.read(part));
  http::ClientRequest request = load_request(true);
  request.upload = [&source] { return source->next(); };
  ES_TRY(const http::Response response, engine_.request(std::move(request)));
  ES_CHECK(print_load_response(console_, response.body, false));
  note_load(response.body, loaded_);
  return {};
}

// A manager also loads the archives for other platforms, because it supplies the other nodes.
Status Installer::load_all(const std::vector<const Part*>& archives, bool is_manager) {
  for (const Part& part : bundle_.parts()) {
    if (part.kind != PartKind::kImages || std::ranges::count(archives, &part) > 0) continue;
    if (is_manager)
      ES_CHECK(load_images(part));
    else
      console_.out("Skipping " + one_line(part.name) + ", which has no image for " +
                   platform_text(platform_) + "\n");
  }
  for (const Part* part : archives) ES_CHECK(load_images(*part));
  return {};
}

Result<schema::ReleaseRequest> Installer::read_stacks(
    const std::vector<const Part*>& stacks) const {
  schema::ReleaseRequest request;
  request.prunes = true;
  request.resolve = schema::ResolveImage::kLoaded;
  for (const Part* part : stacks) {
    ES_TRY(const std::string text, read_part(*part, kMaxStackBytes));
    ES_TRY(const Json list, json::parse(text));
    ES_TRY(request.stacks[part->name], read_as<std::vector<compose::StackObject>>(list));
    for (compose::StackObject& one : request.stacks[part->name])
      one.location = one.kind + " " + one.name + ": ";
    if (!list.empty())
      request.origin = {record(), text_at(list[0], "/User"), text_at(list[0], "/Commit"),
                        ReleaseBundle{manifest_.name, manifest_.sequence}};
  }
  return request;
}

// Asks the daemon anew, because it may be that of the bundle by now.
Result<Installer::Outcome> Installer::load_and_deploy(const std::vector<const Part*>& archives,
                                                      bool node_needs_apply) {
  ES_TRY(const auto stacks, matching_parts(PartKind::kStack));
  if (archives.empty() && stacks.empty()) return Outcome::kNothingToDeploy;
  ES_TRY(const Json info, engine_.get("/info"));
  if (!stacks.empty() && text_at(info, "/Swarm/LocalNodeState") == "locked")
    return unavailable(
        "this manager is locked, so the bundle's stacks are not deployed; run `edgeswarm swarm "
        "unlock`, and repeat this command");
  const bool is_manager = flag_at(info, "/Swarm/ControlAvailable");
  bool cluster_needs_apply = false;
  if (is_manager && !stacks.empty()) {
    ES_TRY(const Json cluster, engine_.get("/swarm"));
    ES_TRY(cluster_needs_apply,
           needs_apply(text_at(cluster, ("/Spec/Labels/" + label()).c_str()), "the cluster"));
    if (!cluster_needs_apply &&
        value_at(cluster, "/Spec/Labels").contains(label() + "." + kBundleFailureSuffix))
      return precondition(
          "this bundle has failed in this cluster; see `edgeswarm "
          "status`, or try it again with --again");
  }
  ES_TRY(schema::ReleaseRequest request, read_stacks(stacks));
  // The stacks need the bundle's images, whatever has their names by now.
  if (node_needs_apply || cluster_needs_apply) {
    ES_CHECK(check_base(engine_, bundle_, is_manager ? nullptr : &archives));
    // A bundle that the cluster would refuse loads no image.
    const Console silent{[](std::string_view) {}, [](std::string_view) {}, console_.now};
    request.is_dry_run = true;
    if (cluster_needs_apply && !archives.empty())
      ES_CHECK(submit_release(silent, engine_, "", request));
    request.is_dry_run = false;
    ES_CHECK(load_all(archives, is_manager));
    ES_TRY(request.pins, is_manager ? name_images(engine_, loaded_) : Labels());
  }
  if (stacks.empty()) return Outcome::kNothingToDeploy;
  if (!is_manager) return Outcome::kNeedsManager;
  if (cluster_needs_apply)
    ES_CHECK(submit_release(console_, engine_, options_.endpoint, std::move(request)));
  ES_CHECK(await_stacks(console_, engine_, bundle_.header(), !cluster_needs_apply));
  if (!cluster_needs_apply) return Outcome::kNothingToDeploy;
  return Outcome::kDeployed;
}

Status Installer::run() {
  ES_TRY(const auto archives, matching_parts(PartKind::kImages));
  const auto programs = upgrade::programs_for(manifest_, platform_);
  if (!programs.ok()) return invalid(bundle_.path() + " " + programs.error().message);
  const Result<Json> info = engine_.get("/info");
  if (!info.ok() && programs->edgeswarm == nullptr) return info.error();
  const bool upgrades = manifest_.has(PartKind::kProgram) || manifest_.has(PartKind::kSystem);
  if (options_.is_local && !upgrades)
    return invalid(bundle_.path() + " has neither edgeswarm nor a system; leave out --local");
  // Without a daemon, the bundle can only be meant to repair this node.
  const bool is_alone = !info.ok() || number_at(*info, "/Swarm/Nodes") == 1 ||
                        text_at(*info, "/Swarm/LocalNodeState") == "inactive";
  if (upgrades && !options_.is_local && !is_alone)
    return precondition(bundle_.path() +
                        " would upgrade only this node; to do that, add --local. A manager "
                        "upgrades all nodes, with a bundle that has no images or stacks");
  const std::string data = info.ok() ? text_at(*info, "/DockerRootDir") : options_.data_directory;
  // No daemon may have made the directory yet.
  ES_TRY(const os::FileHandle lock,
         os::exists(data) ? upgrade::lock_installation(data, true) : os::FileHandle());
  ES_TRY(const std::string last_record, upgrade::read_series_record(data, manifest_.name));
  ES_TRY(const bool node_needs_apply, needs_apply(last_record, "this node"));
  ES_TRY(const Part* const system, choose_system(console_, engine_, bundle_, platform_));
  ES_CHECK(bundle_.verify());

  // First, because the rest may fail for the very reason that the program is meant to remove. Also
  // if the bundle counts as applied: its program may have failed its trial since.
  if (programs->edgeswarm != nullptr) {
    const std::string installed =
        info.ok() ? text_at(*info, "/Program") : installed_program(options_.is_system_daemon);
    ES_CHECK(update_program(console_, info.ok() ? &engine_ : nullptr, bundle_, *programs, installed,
                            data));
  }
  ES_TRY(const Outcome outcome, load_and_deploy(archives, node_needs_apply));
  // Last, because it ends with a reboot. Like the program, it may have failed its trial before.
  if (system != nullptr) ES_CHECK(update_system(console_, engine_, bundle_, *system, data));
  if (node_needs_apply && lock)
    ES_CHECK(upgrade::write_series_record(data, manifest_.name, record()));
  if (options_.is_claimed) return {};
  const std::string title = manifest_.title();
  console_.out(node_needs_apply || system != nullptr || outcome == Outcome::kDeployed
                   ? "Applied bundle " + title + ".\n"
                   : "Bundle " + title + " is already applied.\n");
  if (outcome == Outcome::kNeedsManager)
    console_.out("To deploy its stacks, apply it on a manager.\n");
  return {};
}

}  // namespace

Status install(const Console& console, EngineClient& engine, const BundleFile& bundle,
               InstallOptions options) {
  return Installer(console, engine, bundle, options).run();
}

Status await_stacks(const Console& console, EngineClient& engine, const Header& header,
                    bool quiet) {
  const Status watched = watch_release(console, engine,
                                       {.request_id = upgrade::series_record(header),
                                        .stack = {},
                                        .quiet = quiet,
                                        .fault_timeout = std::nullopt});
  return !watched.ok() && watched.error().code == Errc::kNotFound ? Status() : watched;
}

}  // namespace es::client::bundles
