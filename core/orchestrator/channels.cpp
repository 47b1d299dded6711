#include "core/orchestrator/channels.h"

#include <algorithm>

#include "core/model/image_reference.h"
#include "core/orchestrator/releases/history.h"
#include "core/orchestrator/releases/network_services.h"
#include "core/orchestrator/repairs.h"
#include "core/orchestrator/revocation.h"
#include "core/orchestrator/upgrade.h"

namespace es::orchestrator {

namespace {

BundleId bundle_of(const ReleaseOrigin& origin) {
  return {origin.bundle->sequence, origin.request_id, origin.bundle->key_list};
}

Result<Channel> channel_to_change(const state::Draft& draft, const std::string& name) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  ES_CHECK(check_bundle_name(name));
  const std::vector<Channel>& all = draft.cluster()->channels;
  if (all.size() >= kMaxChannels && std::ranges::count(all, name, &Channel::name) == 0)
    return over_limit("the cluster has had bundles of 64 names; use one of these names");
  return channel_named(all, name);
}

// Nobody at a far site could end the problem of a roll-out that has left no trace.
bool supersedes_upgrade(const state::Draft& draft, const Channel& channel, const Upgrade& upgrade) {
  if (upgrade.state != UpgradeState::kFailed || upgrade.order.is_rollback) return false;
  if (upgrade.order.bundle != channel.upgrade.bundle) return false;
  if (upgrade.order.bundle == channel.last.digest || channel.upgrade.is_complete) return false;
  return std::ranges::none_of(draft.nodes(),
                              [&](const auto& node) { return is_upgraded(*node, upgrade.order); });
}

void put_channel(state::Draft& draft, Channel channel) {
  if (channel == channel_named(draft.cluster()->channels, channel.name)) return;
  Cluster cluster = *draft.cluster();
  if (supersedes_upgrade(draft, channel, cluster.upgrade)) cluster.upgrade.is_superseded = true;
  const auto row = std::ranges::find(cluster.channels, channel.name, &Channel::name);
  (row == cluster.channels.end() ? cluster.channels.emplace_back() : *row) = std::move(channel);
  // A mistyped name must not take one of the rows for good.
  std::erase_if(cluster.channels, [](const Channel& one) { return one == Channel{one.name}; });
  draft.put(std::move(cluster));
}

// The claim lasts as long as the download of its manager may be needed.
void set_outcome(Channel& channel, BundleOutcome outcome, const std::string& cause = {}) {
  channel.outcome = outcome;
  channel.cause = channel_cause(cause);
  if (!channel.claim || channel.claim->bundle.is_newer_than(channel.last)) return;
  const bool needs_download =
      outcome == BundleOutcome::kUpgrading || channel.needs_manager_for(channel.last);
  if (!needs_download || channel.claim->bundle != channel.last) channel.claim.reset();
}

void mark_applied(Channel& channel) {
  if (channel.running != channel.last)
    channel.previous = std::exchange(channel.running, channel.last);
  set_outcome(channel, BundleOutcome::kApplied);
}

// What the managers have reported was about earlier files.
void make_last(Channel& channel, const BundleId& bundle) {
  if (bundle != channel.last || channel.outcome == BundleOutcome::kFailed) {
    channel.interruption_count = channel.check.rollback_count = channel.check.return_count = 0;
    if (channel.check.phase == CheckPhase::kRolledBack) channel.check.phase = CheckPhase::kNone;
  }
  channel.output.clear();
  if (std::exchange(channel.last, bundle) == bundle) return;
  channel.unproven_stacks.clear();
  if (bundle.is_newer_than(channel.configured)) channel.kept_nodes.clear();
  std::erase_if(channel.problems,
                [](const ChannelProblem& one) { return one.fault != BundleFault::kPending; });
}

Status check_bundle_is_due(const UpdateChannel& command, const Channel& channel) {
  if (!is_digest(command.bundle.digest)) return invalid("the request needs the digest of a bundle");
  ES_CHECK(check_sequence(channel.name, command.bundle, channel.last, "the bundle", "the cluster"));
  if (command.reapplies || channel.needs_manager_for(command.bundle)) return {};
  return conflict("another manager has applied this bundle; see `edgeswarm status`");
}

// A newer bundle never waits for an older one.
Status check_turn(const UpdateChannel& command, const Channel& channel, const state::Draft& draft,
                  const state::Liveness& liveness) {
  if (!channel.claim || command.bundle.is_newer_than(channel.claim->bundle)) return {};
  const state::Ref<Node> holder = draft.node(channel.claim->node);
  if (!holder || !holder->manager || liveness.of(holder->id) == NodeState::kDown) return {};
  if (holder->id == command.node || holder->id == command.overdue) return {};
  return conflict("manager " + holder->description.hostname +
                  " is applying a bundle of this name; wait, or end its turn with `edgeswarm "
                  "bundle dismiss " +
                  channel.name + "`");
}

Status begin_channel_upgrade(const UpdateChannel& command, Channel& channel, state::Draft& draft,
                             const CommandContext& context) {
  if (!is_digest(command.upgrade.contents)) return invalid("the upgrade needs a digest");
  if (yields_to_later_upgrade(draft.cluster()->channels, command.bundle))
    return precondition("the cluster has a later upgrade than the site's first bundle");
  for (const Channel& other : draft.cluster()->channels) {
    if (other.name == channel.name || other.outcome != BundleOutcome::kUpgrading) continue;
    if (!other.last.is_first())
      return precondition("the upgrade to bundle " + other.name + " is not complete yet");
  }
  const std::string title =
      channel.name + " (sequence " + std::to_string(command.bundle.sequence) + ")";
  ES_CHECK(start_upgrade({command.bundle.digest, title, false}, draft, context));
  make_last(channel, command.bundle);
  channel.upgrade = {command.upgrade.contents, command.upgrade.is_whole_bundle, false,
                     command.bundle.digest};
  set_outcome(channel, BundleOutcome::kUpgrading);
  return {};
}

// Nobody would withdraw the problem of a former manager.
void note_problem(const UpdateChannel& command, Channel& channel, const state::Draft& draft) {
  const ChannelProblem problem{command.node, command.fault, channel_cause(command.cause)};
  if (std::ranges::count(channel.problems, problem) > 0) return;
  std::erase_if(channel.problems, [&](const ChannelProblem& one) {
    const state::Ref<Node> node = draft.node(one.node);
    return !node || !node->manager || one.is_replaced_by(command.node, command.fault);
  });
  if (!problem.cause.empty()) channel.problems.push_back(problem);
}

// A bundle changes the settings before it becomes the last one, so they have a sequence of their own.
Status change_settings(const UpdateChannel& command, Channel& channel) {
  ES_CHECK(check_sequence(channel.name, command.bundle, channel.configured, "the bundle",
                          "the cluster"));
  if (command.kept_nodes.size() > kMaxNodesToRemove)
    return invalid("the request has too many nodes");
  if (command.action == ChannelAction::kConfirm) {
    channel.settings.confirm(command.url, command.urls);
  } else {
    channel.configured = command.bundle;
    channel.kept_nodes = command.kept_nodes;
    if (!command.urls.empty()) channel.settings.next_urls = command.urls;
    if (channel.settings.next_urls == channel.settings.urls) channel.settings.next_urls.clear();
    if (!command.window.empty()) channel.settings.window = command.window;
  }
  return check_channel_settings(channel.settings);
}

// A request says something only about the phase in which it has begun.
void note_answer(const UpdateChannel& command, Channel& channel, state::Draft& draft) {
  ChannelCheck& check = channel.check;
  const bool has_header = command.action == ChannelAction::kAnswered;
  if (check.phase == CheckPhase::kNone || check.phase != command.phase) return;
  if (check.phase != CheckPhase::kRolledBack) {
    check.is_unanswered = !has_header;
    if (has_header && check.phase == CheckPhase::kDeployed)
      pass_channel_check(draft, channel.name, command.node);
    return;
  }
  check.phase = CheckPhase::kNone;
  if (!has_header || ++check.return_count < kMaxServerReturns) return;
  set_outcome(channel, BundleOutcome::kFailed,
              "it cuts the site off: the server has left with it twice, and returned each time; " +
                  channel.cause);
}

Status dismiss_problems(Channel& channel) {
  const Channel before = channel;
  channel.claim.reset();
  channel.cause.clear();
  channel.problems.clear();
  channel.kept_nodes.clear();
  for (RepairRecord& record : channel.repairs) {
    if (record.outcome != RepairOutcome::kDone) record.bundle.clear();
  }
  if (channel == before)
    return not_found("bundles of the name " + channel.name +
                     " have no problem; see `edgeswarm status`");
  channel.output.clear();
  return {};
}

Status change_channel(const UpdateChannel& command, Channel& channel, state::Draft& draft,
                      const CommandContext& context) {
  switch (command.action) {
    case ChannelAction::kClaim:
      ES_CHECK(check_bundle_is_due(command, channel));
      ES_CHECK(check_turn(command, channel, draft, context.liveness));
      channel.claim = ChannelClaim{command.node, command.bundle};
      return {};
    case ChannelAction::kUnclaim:
      if (channel.claim && channel.claim->node == command.node) channel.claim.reset();
      return {};
    case ChannelAction::kUpgrade:
      ES_CHECK(check_bundle_is_due(command, channel));
      return begin_channel_upgrade(command, channel, draft, context);
    case ChannelAction::kWait:
      ES_CHECK(check_bundle_is_due(command, channel));
      make_last(channel, command.bundle);
      set_outcome(channel, BundleOutcome::kWaiting, command.cause);
      return {};
    case ChannelAction::kFinish:
      ES_CHECK(check_bundle_is_due(command, channel));
      make_last(channel, command.bundle);
      mark_applied(channel);
      return {};
    case ChannelAction::kReport:
      note_problem(command, channel, draft);
      return {};
    case ChannelAction::kKeepOutput:
      if (command.output.size() > kMaxChannelOutputBytes) return invalid("the output is too long");
      if (channel.last.empty() || command.bundle != channel.last)
        return conflict("the bundle is not the last one that was tried");
      channel.output = command.output;
      return {};
    case ChannelAction::kAnswered:
    case ChannelAction::kUnanswered:
      note_answer(command, channel, draft);
      return {};
    case ChannelAction::kConfigure:
    case ChannelAction::kConfirm:
      ES_CHECK(check_bundle_is_due(command, channel));
      return change_settings(command, channel);
    case ChannelAction::kBeginRepair:
      ES_CHECK(check_bundle_is_due(command, channel));
      return begin_repair(command, channel, draft);
    case ChannelAction::kEndRepair:
      end_repair(command, channel);
      return {};
    case ChannelAction::kDismiss:
      return dismiss_problems(channel);
  }
  return invalid("the action is unknown");
}

void settle_upgrade(const state::Draft& draft, Channel& channel) {
  using enum BundleOutcome;
  const Upgrade& upgrade = draft.cluster()->upgrade;
  if (upgrade.order.is_rollback) return set_outcome(channel, kReplaced);
  if (upgrade.order.bundle != channel.last.digest)
    return set_outcome(channel, kWaiting, "another command has ended its upgrade");
  if (upgrade.state == UpgradeState::kRunning || upgrade_retry_backoff(draft)) return;
  if (upgrade.state == UpgradeState::kCompleted) {
    channel.upgrade.is_complete = true;
    return channel.upgrade.is_whole_bundle ? mark_applied(channel)
                                           : set_outcome(channel, kUpgraded);
  }
  const UpgradeFault fault = upgrade_fault(draft);
  if (fault == UpgradeFault::kBroken) return set_outcome(channel, kFailed, upgrade.error);
  if (fault == UpgradeFault::kInterrupted && ++channel.interruption_count >= kMaxTrialInterruptions)
    return set_outcome(channel, kFailed, "for the third time, " + upgrade.error);
  set_outcome(channel, kWaiting, "the upgrade has stopped: " + upgrade.error);
}

void settle_check(const state::Draft& draft, Channel& channel) {
  ChannelCheck& check = channel.check;
  if (check.phase != CheckPhase::kDeploying && check.phase != CheckPhase::kDeployed) return;
  check.phase = check_phase_of(draft, channel.name);
  if (check.phase == CheckPhase::kNone) check.is_unanswered = false;
}

void await_retry(const StackRelease& release, Channel& channel) {
  channel.check.phase = CheckPhase::kRolledBack;
  channel.check.is_unanswered = false;
  ++channel.check.rollback_count;
  set_outcome(channel, BundleOutcome::kWaiting, release.cause);
}

void settle_releases(const state::Draft& draft, Channel& channel) {
  Releases releases;
  for (const auto& [stack, release] : newest_releases(draft)) {
    if (release->origin.request_id != channel.last.digest) continue;
    if (is_under_way(release->phase)) return;
    releases.push_back(release);
  }
  if (releases.empty()) return set_outcome(channel, BundleOutcome::kReplaced);
  for (const ReleaseRef& release : releases) {
    if (release->is_cut_off) return await_retry(*release, channel);
    // The last leader may have committed only a part of the draft with fail_bundle().
    if (release->phase == ReleasePhase::kFailed)
      return set_outcome(channel, BundleOutcome::kFailed, release->cause);
    if (release->phase == ReleasePhase::kReplaced)
      return set_outcome(channel, BundleOutcome::kReplaced);
  }
  const auto is_checked = [](const ReleaseRef& one) { return one->trial.network_services.empty(); };
  if (std::ranges::all_of(releases, is_checked)) mark_applied(channel);
}

// The series of the cards may never get another bundle, which would end its problem.
void retire_first_bundles(state::Draft& draft) {
  const state::Ref<Cluster> cluster = draft.cluster();
  for (Channel channel : cluster->channels) {
    if (!channel.last.is_first()) continue;
    if (!channel.has_deployed && channel.outcome != BundleOutcome::kFailed) continue;
    const auto is_from_it = [&](const auto& one) {
      return one.second->origin.request_id == channel.last.digest;
    };
    if (std::ranges::any_of(newest_releases(draft), is_from_it)) continue;
    channel.running = {};
    set_outcome(channel, BundleOutcome::kReplaced);
    put_channel(draft, std::move(channel));
  }
}

}  // namespace

Status update_channel(const UpdateChannel& command, state::Draft& draft,
                      const CommandContext& context) {
  ES_TRY(Channel channel, channel_to_change(draft, command.name));
  if (!command.bundle.empty()) ES_CHECK(check_not_revoked(draft, command.bundle));
  ES_CHECK(change_channel(command, channel, draft, context));
  put_channel(draft, std::move(channel));
  if (command.action == ChannelAction::kAnswered) settle_channels(draft);
  return {};
}

// A later bundle without stacks does not make those of the cards obsolete.
Status check_bundle_release(const state::Draft& draft, const ReleaseOrigin& origin,
                            const std::string& stack) {
  ES_TRY(const Channel channel, channel_to_change(draft, origin.bundle->series));
  const BundleId bundle = bundle_of(origin);
  ES_CHECK(check_not_revoked(draft, bundle));
  if (!bundle.is_first() || channel.has_deployed)
    ES_CHECK(check_sequence(channel.name, bundle, channel.last, "the bundle", "the cluster"));
  // This bundle may have been downloaded before the last one has cut the site off. Its release would
  // end that one's trial.
  if (origin.bundle->is_from_server && channel.check.phase == CheckPhase::kDeployed)
    return unavailable("no header has come since the last release; the next run asks for one");
  const Releases releases = releases_of(draft, stack);
  if (!bundle.is_first() || releases.empty()) return {};
  if (releases.back()->origin.request_id == bundle.digest) return {};
  return precondition("stack " + stack + " has a later release than the site's first bundle");
}

void accept_bundle(state::Draft& draft, const ReleaseOrigin& origin,
                   const std::set<std::string>& stacks, bool has_releases) {
  Channel channel = channel_named(draft.cluster()->channels, origin.bundle->series);
  const BundleId bundle = bundle_of(origin);
  channel.has_deployed = true;
  if (const CheckPhase phase = check_phase_of(draft, channel.name); phase != CheckPhase::kNone) {
    channel.check.phase = phase;
    channel.check.is_unanswered = channel.check.is_unanswered && !origin.bundle->is_from_server;
  }
  if (bundle.digest == channel.last.digest || bundle.is_newer_than(channel.last)) {
    make_last(channel, bundle);
    channel.unproven_stacks.clear();
    for (const auto& [stack, release] : newest_releases(draft)) {
      if (stacks.contains(stack) && release->trial.state == TrialState::kRunning)
        channel.unproven_stacks.push_back(stack);
    }
    has_releases ? set_outcome(channel, BundleOutcome::kDeploying) : mark_applied(channel);
  }
  put_channel(draft, std::move(channel));
  if (!bundle.is_first()) retire_first_bundles(draft);
}

// A release can fail its trial after a later bundle has come. If that has the same version of the
// stack, the site does not run it either.
void fail_bundle(state::Draft& draft, const ReleaseOrigin& origin, const std::string& cause) {
  Channel channel = channel_named(draft.cluster()->channels, origin.bundle->series);
  const auto goes_back = [&](const std::string& stack) {
    const Releases releases = releases_of(draft, stack);
    return !releases.empty() && releases.back()->origin.request_id == origin.request_id;
  };
  const bool fails_last = channel.last.digest == origin.request_id ||
                          std::ranges::any_of(channel.unproven_stacks, goes_back);
  if (channel.previous.digest == origin.request_id) channel.previous = {};
  if (channel.running.digest == origin.request_id ||
      (fails_last && channel.running == channel.last))
    channel.running = std::exchange(channel.previous, {});
  if (fails_last) set_outcome(channel, BundleOutcome::kFailed, cause);
  put_channel(draft, std::move(channel));
}

void settle_channels(state::Draft& draft) {
  const state::Ref<Cluster> cluster = draft.cluster();
  if (!cluster) return;
  for (Channel channel : cluster->channels) {
    settle_check(draft, channel);
    if (channel.outcome == BundleOutcome::kUpgrading) settle_upgrade(draft, channel);
    if (channel.outcome == BundleOutcome::kDeploying) settle_releases(draft, channel);
    put_channel(draft, std::move(channel));
  }
}

}  // namespace es::orchestrator
