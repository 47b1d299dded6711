#include "services/cli/channel/cluster_update.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "services/bundle/programs.h"
#include "services/cli/bundle/cluster_upgrade.h"
#include "services/cli/channel/stack_revert.h"
#include "services/cli/client/document.h"
#include "services/cli/progress/upgrade_progress.h"
#include "services/cli/progress/wait.h"
#include "services/cli/stack/stack_objects.h"
#include "services/json/write.h"

namespace es::cli::channel {

namespace {

// A deploy that keeps breaking off may be the cause of that itself, and each one writes images.
constexpr int64_t kMaxDeployCount = 3;
constexpr size_t kMaxCauseBytes = 400;  // a label is in every snapshot, and a cause in an alert

// Whether the error is about the daemon or the quorum, and says nothing against the bundle.
bool is_outage(const Error& error) {
  return error.code == Errc::kUnavailable || error.code == Errc::kTimeout ||
         error.code == Errc::kOutOfSequence;
}

}  // namespace

Status ClusterUpdate::enter(Phase phase) {
  claim_.phase = phase;
  return labels_.write({{SeriesLabels::kClaim, claim_.to_text()}});
}

// The cluster would refuse the upgrade, but only after the upload.
Status ClusterUpdate::check_managers() {
  return engine_.for_each("/nodes", [](const Json& node) -> Status {
    if (text_at(node, "/ManagerStatus/Reachability") != "unreachable") return {};
    return unavailable("the upgrade waits for manager " + text_at(node, "/Description/Hostname"));
  });
}

// The leader does the rest, and `status` has problems of its own for that.
Status ClusterUpdate::upgrade(const es::bundle::BundleFile& file) {
  ES_TRY(const Json cluster, engine_.get("/swarm"));
  if (flag_at(cluster, "/Spec/EncryptionConfig/AutoLockManagers"))
    return invalid("with autolock, an upgrade needs the unlock key; use `edgeswarm upgrade`");
  ES_TRY(const auto state, fetch_upgrade(engine_));
  ES_CHECK(bundle::check_bundle_fits(console_, engine_, file, state.nodes));
  ES_CHECK(bundle::start_upgrade(engine_, file));
  console_.out("The nodes take the upgrade one at a time; see `edgeswarm status`.\n");
  return {};
}

ClusterUpdate::Verdict ClusterUpdate::apply(const es::bundle::BundleFile& file,
                                            bundle::InstallOptions options) {
  if (claim_.deploy_count >= kMaxDeployCount) return resume();
  const bool is_upgrade = es::bundle::check_is_upgrade(file.header().manifest).ok();
  if (is_upgrade) ES_CHECK(check_managers());
  for (const es::bundle::Part& part : file.parts()) {
    if (part.kind != es::bundle::PartKind::kStack || claim_.releases.contains(part.name)) continue;
    ES_TRY(claim_.releases[part.name], newest_release(engine_, part.name));
  }
  ++claim_.deploy_count;
  ES_CHECK(enter(Phase::kDeploy));
  options.is_claimed = true;
  const Status done =
      is_upgrade ? upgrade(file) : bundle::install(console_, engine_, file, options);
  if (!done.ok()) {
    const bool may_pass = is_outage(done.error()) || done.error().code == Errc::kIo;
    if (may_pass && claim_.deploy_count < kMaxDeployCount) return done.error();
    return fail(done.error().message);
  }
  return claim_.releases.empty() ? succeed() : verify();
}

ClusterUpdate::Verdict ClusterUpdate::resume() {
  if (claim_.phase == Phase::kVerify) return verify();
  return fail(claim_.phase == Phase::kRevert ? claim_.cause : "its deploy has broken off");
}

ClusterUpdate::Verdict ClusterUpdate::verify() {
  claim_.phase = Phase::kVerify;
  ES_CHECK(labels_.write({{"", claim_.record}, {SeriesLabels::kClaim, claim_.to_text()}}));
  for (const auto& [stack, release] : claim_.releases) {
    ES_TRY(const StackObjects objects, objects_in_stack(engine_, "service", stack));
    std::vector<StackService> services;
    for (const auto& [name, id] : objects) services.push_back({name});
    console_.out("Waiting for stack " + one_line(stack) + "\n");
    ES_TRY(const StackOutcome outcome,
           watch_stack(console_, engine_, stack, services, {!console_.is_terminal}));
    if (!outcome.has_ended) return unavailable("the bundle is not verified; repeat this command");
    if (!outcome.failures.empty()) return fail(joined_with(outcome.failures, "; "));
  }
  return succeed();
}

// Whatever was reported about this series is obsolete now.
ClusterUpdate::Verdict ClusterUpdate::succeed() {
  SeriesLabels::Values changes;
  for (const auto& [suffix, value] : labels_.values()) changes[suffix] = "";
  changes[""] = claim_.record;
  ES_CHECK(labels_.write(changes));
  return std::optional<std::string>();
}

std::string ClusterUpdate::failure_report(const std::string& cause) const {
  return json::print(
      json::write(schema::BundleReport{series_, schema::BundleFault::kFailed, cause, host_}));
}

// The failure is recorded first, because a stack that has gone back looks like a success.
ClusterUpdate::Verdict ClusterUpdate::fail(const std::string& cause) {
  claim_.cause = shortened(one_line(cause), kMaxCauseBytes);
  claim_.phase = Phase::kRevert;
  std::string text =
      "sequence " + std::string(cut_at(claim_.record, ' ').first) + " has failed: " + claim_.cause;
  ES_CHECK(labels_.write({{"", claim_.record},
                          {SeriesLabels::kClaim, claim_.to_text()},
                          {schema::kBundleFailureSuffix, failure_report(text)}}));
  for (const auto& [stack, release] : claim_.releases) {
    const auto result = revert_stack(console_, engine_, stack, release);
    if (!result.ok() && is_outage(result.error())) return result.error();
    const std::string note =
        result.ok() ? *result : "stack " + stack + " cannot go back: " + result.error().message;
    text += "; " + shortened(one_line(note), kMaxCauseBytes);
  }
  ES_CHECK(labels_.write(
      {{SeriesLabels::kClaim, ""}, {schema::kBundleFailureSuffix, failure_report(text)}}));
  return std::optional(text);
}

}  // namespace es::cli::channel
