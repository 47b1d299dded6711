// /edgeswarm/v1/channels: the state of each series of bundles.

#include <algorithm>

#include "core/base/text.h"
#include "core/orchestrator/repairs.h"
#include "core/state/volume_bindings.h"
#include "services/daemon/api/call.h"
#include "services/daemon/api/routes/overview.h"
#include "services/daemon/api/routes/routes.h"
#include "services/daemon/api/streams/socket_stream.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

namespace {

void list_channels(const CallPtr& call) {
  const auto cluster = call->cluster.tables()->cluster();
  call->reply(json::write(cluster ? cluster->channels : std::vector<Channel>()));
}

void change_channel(const CallPtr& call) {
  ES_REPLY_TRY(auto command, call, call->body_as<UpdateChannel>());
  command.node = call->membership.status().node;
  submit_for_status(call, std::move(command));
}

// The node chooses the manager, which needs no quorum to tell what is wrong.
void open_stick_stream(const CallPtr& call) {
  reply_with_stream(call, {}, wire::StickOffer{}, "no manager takes the stick: ");
}

// Only a bundle from a timer has a claim. Nothing repeats a command that was given by hand.
std::optional<schema::BundleReport> outcome_report(const Channel& channel) {
  const auto report = [&](BundleFault fault, const std::string& text) {
    return schema::BundleReport{
        channel.name, fault, "sequence " + std::to_string(channel.last.sequence) + text, {}};
  };
  if (channel.outcome == BundleOutcome::kUpgraded && !channel.claim)
    return report(BundleFault::kWaiting, " has only upgraded the nodes; apply it again");
  if (channel.outcome == BundleOutcome::kDeploying && channel.check.is_unanswered)
    return report(BundleFault::kWaiting,
                  " waits for a header from its server; without one, the services that can affect "
                  "the board's network go back");
  if (channel.cause.empty()) return std::nullopt;
  if (channel.outcome == BundleOutcome::kFailed)
    return report(BundleFault::kFailed, " has failed: " + channel.cause);
  const bool is_retried = channel.claim || channel.check.rollback_count > 0;
  return report(
      BundleFault::kWaiting,
      " waits: " + channel.cause + (is_retried ? "; the timer tries again" : "; apply it again"));
}

std::optional<schema::BundleReport> repair_report(const Channel& channel) {
  for (const RepairRecord& record : channel.repairs) {
    if (record.cause.empty() || record.bundle.empty() || record.bundle != channel.last.digest)
      continue;
    return schema::BundleReport{channel.name,
                                BundleFault::kNotRepaired,
                                "`" + record.repair + "` has not worked: " + record.cause,
                                {}};
  }
  return std::nullopt;
}

void list_marked_volumes(const CallPtr& call) {
  const state::Tables& tables = *call->cluster.tables();
  const state::Draft draft(tables);
  std::vector<schema::ReportedVolume> volumes;
  for (const auto& [id, copy] : tables.rows<VolumeCopy>()) {
    if (copy->state != CopyState::kBound || !tables.cluster()) continue;
    const VolumeMirror* const mirror = state::newest_mirror(*copy);
    volumes.push_back({orchestrator::marked_volume(tables.cluster()->channels, *copy).to_string(),
                       state::hostname_of(draft, *copy), copy->is_stranded(),
                       mirror != nullptr ? state::hostname_of(draft, mirror->node_id) : ""});
  }
  call->reply(json::write(volumes));
}

constexpr std::array kChannelRoutes{
    Route{"GET", "/edgeswarm/v1/channels", Access::kLinearizable, list_channels},
    Route{"POST", "/edgeswarm/v1/channels", Access::kManager, change_channel},
    Route{"GET", "/edgeswarm/v1/channels/volumes", Access::kManager, list_marked_volumes},
    Route{"POST", "/edgeswarm/v1/channels/stick", Access::kAnyNode, open_stick_stream},
};

}  // namespace

// Each fault of a series is reported once, and not for a former manager, who cannot withdraw it.
void describe_channels(const state::Tables& tables, schema::Overview& out) {
  if (!tables.cluster()) return;
  for (const Channel& channel : tables.cluster()->channels) {
    // The series of the cards is not worth a line when the site has its stacks from another one.
    const bool is_unused =
        channel.last.is_first() && channel.problems.empty() && !channel.claim &&
        (channel.outcome == BundleOutcome::kNone || channel.outcome == BundleOutcome::kReplaced);
    if (is_unused) continue;
    out.channels.push_back({channel.name, channel.running.sequence, channel.running.digest,
                            channel.last.sequence, channel.outcome, channel.cause,
                            channel.running.key_list, channel.repairs});
    if (const auto report = outcome_report(channel)) out.bundles.push_back(*report);
    if (const auto report = repair_report(channel)) out.bundles.push_back(*report);
    std::vector<std::string> kept;
    for (const NodeId id : channel.kept_nodes) {
      if (const auto node = tables.node(id)) kept.push_back(node->description.hostname);
    }
    if (!kept.empty())
      out.bundles.push_back({channel.name,
                             BundleFault::kNodeKept,
                             "sequence " + std::to_string(channel.configured.sequence) +
                                 " has not removed what was not down: " + joined_with(kept, ", "),
                             {}});
    std::vector<BundleFault> reported;
    for (const ChannelProblem& problem : channel.problems) {
      const auto node = tables.node(problem.node);
      if (!node || !node->manager || std::ranges::count(reported, problem.fault) > 0) continue;
      reported.push_back(problem.fault);
      out.bundles.push_back(
          {channel.name, problem.fault, problem.cause, node->description.hostname});
    }
  }
}

std::span<const Route> channel_routes() { return kChannelRoutes; }

}  // namespace es::daemon::api
