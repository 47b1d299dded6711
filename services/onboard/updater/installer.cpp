#include "services/onboard/updater/installer.h"

#include <algorithm>
#include <map>

#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/bundle_settings.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/cluster_upgrade.h"
#include "services/client/bundles/image_parts.h"
#include "services/client/bundles/least_version.h"
#include "services/client/bundles/sealed_files.h"
#include "services/client/bundles/sealed_parts.h"
#include "services/client/bundles/stack_part.h"
#include "services/client/console/document.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/task_output.h"
#include "services/client/progress/release_watch.h"
#include "services/client/progress/upgrade_progress.h"
#include "services/onboard/updater/local_upgrade.h"
#include "services/onboard/updater/repairs.h"
#include "services/onboard/updater/versions.h"
#include "services/shared/images/platform_match.h"
#include "services/shared/upgrade/program_files.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {

updater::Outcome Installer::run(const updater::Install& step) {
  updater::Outcome out;
  set_author("bundle " + manifest_.name + " " + std::to_string(id_.sequence));
  const Status done = run_stage(step, out);
  if (done.ok()) return out;
  if (source_.kind() == updater::SourceKind::kStick && step.stage != updater::Stage::kPrepare &&
      done.error().reason != Reason::kInterrupted && !source_.check().ok())
    return updater::Outcome::of(
        precondition("the USB stick was pulled too early; plug it in again"));
  out = updater::Outcome::of(done);
  // Whatever the server has against its own file, the site lacks nothing.
  if (step.stage == updater::Stage::kOpen && out.fault == updater::Fault::kRefused)
    out.fault = updater::Fault::kOutage;
  return out;
}

Status Installer::run_stage(const updater::Install& step, updater::Outcome& out) {
  using enum updater::Stage;
  switch (step.stage) {
    case kPrepare:
      return source_.prepare();
    case kOpen:
      return open();
    case kCheckBase: {
      ES_TRY(const Parts images, images_to_load(false));
      return bundles::check_base_layers(engine_, *file_, images);
    }
    case kRemoveNodes:
      out.kept_nodes = bundles::remove_dead_nodes(console_, engine_, manifest_.removed_nodes);
      return {};
    case kCheckNodesFit:
      return check_nodes_fit();
    case kCompareNodes:
    case kCompareHere: {
      ES_TRY(out.versions, step.stage == kCompareNodes
                               ? compare_with_cluster(context_, manifest_)
                               : compare_with_node(context_, manifest_, source_.title()));
      return {};
    }
    case kFetchUpgrade:
      return bundles::fetch_upgrade_parts(engine_, *file_);
    case kUploadUpgrade:
      return upload_upgrade();
    case kAwaitRollOut: {
      ES_TRY(const auto state, fetch_upgrade(engine_));
      return follow_upgrade(console_, engine_, state.id);
    }
    case kLockNode:
      return lock_node();
    case kInstallProgram:
      return install_program(context_, *file_);
    case kRepairProgram:
      ES_CHECK(open());
      return repair_program(context_, *file_);
    case kRestart:
      return continue_with_new_program(engine_);
    case kCheckImages:
      ES_CHECK(own_images());
      return {};
    case kSetAlerts:
      return set_alerts(step.keeps_existing);
    case kSetBackupSchedule:
      return bundles::apply_backup_schedule(console_, engine_, *file_, step.keeps_existing);
    case kRepairVolumes:
      return run_repairs(context_, manifest_, id_);
    case kReadStacks: {
      ES_TRY(out.has_stacks, read_stacks());
      return {};
    }
    case kFetchImages:
      return fetch_images();
    case kLoadImages:
      return load_images();
    case kDeploy:
      ES_CHECK(submit_release(console_, engine_, context_.options.endpoint, *release_));
      return {};
    case kAwaitStacks:
      return await_stacks();
    case kInstallSystem:
      return install_system(context_, *file_);
    case kRecordOnNode:
      break;
  }
  return record_on_node();
}

Status Installer::open() {
  ES_TRY(bundle::BundleFile file, source_.download());
  file_.emplace(std::move(file));
  return {};
}

Status Installer::check_nodes_fit() {
  ES_TRY(const auto state, fetch_upgrade(engine_));
  ES_CHECK(bundles::check_bundle_fits(console_, engine_, *file_, state.nodes));
  return {};
}

Status Installer::upload_upgrade() {
  ES_TRY(const Json cluster, engine_.get("/swarm"));
  if (flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers")) {
    if (context_.options.trigger != updater::Trigger::kPerson)
      return precondition(
          "with autolock, an upgrade needs the unlock key; use `edgeswarm upgrade`");
    ES_CHECK(bundles::confirm_unlock_key(console_, engine_));
  }
  return bundles::upload_bundle(engine_, *file_);
}

// No daemon may have made the directory yet.
Status Installer::lock_node() {
  if (!os::exists(context_.node.data_dir)) return {};
  ES_TRY(node_lock_, upgrade::lock_installation(context_.node.data_dir, true));
  return {};
}

// The best platform match comes last, so that its images keep their tags.
Result<Installer::Parts> Installer::own_images() const {
  const Platform own = own_platform();
  std::multimap<int, const bundle::Part*> by_fit;
  std::vector<std::string> others;
  for (const bundle::Part& part : file_->parts()) {
    if (part.kind != bundle::PartKind::kImages) continue;
    std::optional<int> fit;
    for (const Platform& platform : part.platforms) {
      fit = std::max(fit, images::match_platform(own, platform));
      if (std::ranges::count(others, platform_text(platform)) == 0)
        others.push_back(platform_text(platform));
    }
    if (fit) by_fit.emplace(*fit, &part);
  }
  if (by_fit.empty() && !others.empty())
    return invalid(source_.title() + " has no images for " + platform_text(own) + ", only for " +
                   joined_with(others, ", "));
  Parts parts;
  for (const auto& [fit, part] : by_fit) parts.push_back(part);
  return parts;
}

// A manager also loads the archives for other platforms, because it supplies the other nodes.
Result<Installer::Parts> Installer::images_to_load(bool prints) const {
  ES_TRY(const Parts own, own_images());
  Parts parts;
  for (const bundle::Part& part : file_->parts()) {
    if (part.kind != bundle::PartKind::kImages || std::ranges::count(own, &part) > 0) continue;
    if (context_.node.is_manager())
      parts.push_back(&part);
    else if (prints)
      console_.out("Skipping " + one_line(part.name) + ", which has no image for " +
                   platform_text(own_platform()) + "\n");
  }
  parts.insert(parts.end(), own.begin(), own.end());
  return parts;
}

Status Installer::set_alerts(bool keeps_existing) {
  if (keeps_existing) {
    ES_TRY(const Json alerts, engine_.get("/edgeswarm/v1/alerts"));
    if (!alerts.empty()) return {};
  }
  return bundles::apply_alerts(console_, engine_, *file_);
}

// The bundle of the cards leaves each stack alone that the site has got in another way.
Result<bool> Installer::read_stacks() {
  const bool is_first = context_.options.trigger == updater::Trigger::kFirstBoot;
  ES_CHECK(bundles::check_manager_versions(engine_, manifest_));
  const ReleaseBundle origin{manifest_.name, id_.sequence, id_.key_list,
                             manifest_.prunes && !is_first,
                             source_.kind() == updater::SourceKind::kServer};
  Deploy deploy;
  schema::ReleaseRequest& request = deploy.request;
  request.prunes = true;
  request.resolve = ResolveImage::kLoaded;
  for (const bundle::Part& part : file_->parts()) {
    if (part.kind != bundle::PartKind::kStack) continue;
    if (is_first) {
      ES_TRY(const Json releases,
             engine_.get("/edgeswarm/v1/stacks/" + path_escape(part.name) + "/releases"));
      if (!releases.empty()) {
        console_.out("Keeping stack " + one_line(part.name) + ", which has a later release\n");
        continue;
      }
    }
    ES_TRY(const std::string text, bundles::read_text_part(engine_, *file_, part));
    ES_TRY(bundles::StackPart stored, bundles::parse_stack_part(text));
    for (const StackService& one : stored.project.stack.services) {
      for (const std::string& name : one.unknown_fields)
        console_.warn(one_line(one.location + "the unknown field \"" + name + "\" is ignored") +
                      "\n");
    }
    request.stacks[part.name] = std::move(stored.project.stack);
    deploy.paths[part.name] = std::move(stored.project.paths);
    for (const auto& [image, login] : stored.sender.logins) request.logins[image] = login;
    deploy.is_forced = deploy.is_forced || stored.sender.is_forced;
    request.origin = {id_.digest, stored.sender.user, stored.sender.commit, origin};
  }
  if (request.stacks.empty()) return false;
  release_ = std::move(deploy);
  return true;
}

Status Installer::fetch_images() {
  ES_TRY(const Parts images, images_to_load(true));
  ES_CHECK(bundles::check_base_layers(engine_, *file_, images));
  if (release_) ES_CHECK(bundles::fetch_sealed_files(engine_, *file_, *release_));
  return bundles::fetch_images(engine_, *file_, images);
}

Status Installer::load_images() {
  if (release_) {
    // A bundle that the cluster would refuse loads no image, and creates no network or config.
    const Console silent{[](std::string_view) {}, [](std::string_view) {}, console_.now};
    Deploy dry_run = *release_;
    dry_run.request.is_dry_run = true;
    ES_CHECK(submit_release(silent, engine_, "", std::move(dry_run)));
    ES_CHECK(bundles::load_sealed_files(console_, engine_, *file_, *release_));
  }
  ES_TRY(const Parts images, images_to_load(false));
  ImageDigests loaded;
  for (const bundle::Part* part : images) {
    ES_TRY(const std::string response, bundles::load_image_part(engine_, *file_, *part));
    ES_CHECK(print_load_response(console_, response, false));
    note_load(response, loaded);
  }
  if (!context_.node.is_manager()) return {};
  ES_TRY(Labels pins, name_images(engine_, loaded));
  if (release_) release_->request.pins = std::move(pins);
  return {};
}

// The cluster may no longer have the releases of an old bundle.
Status Installer::await_stacks() {
  const auto keep_output = [&](const std::vector<std::string>& lines) {
    if (!context_.options.settings.reports_logs || !file_ || lines.empty()) return;
    // The verdict matters more than its explanation, so a failure is ignored.
    (void)bundles::update_channel(engine_,
                                  {.name = manifest_.name,
                                   .action = ChannelAction::kKeepOutput,
                                   .bundle = id_,
                                   .output = last_lines_within(lines, kMaxChannelOutputBytes)});
  };
  const Status watched = watch_release(console_, engine_,
                                       {.request_id = header_.digest,
                                        .stack = {},
                                        .quiet = !release_,
                                        .fault_timeout = std::nullopt,
                                        .on_failed_task = keep_output});
  return !watched.ok() && watched.error().code == Errc::kNotFound ? Status() : watched;
}

Status Installer::record_on_node() {
  const os::FileHandle lock = std::move(node_lock_);
  if (!lock) return {};
  return upgrade::write_series_record(context_.node.data_dir, manifest_.name,
                                      upgrade::series_record(header_));
}

}  // namespace es::client::channel
