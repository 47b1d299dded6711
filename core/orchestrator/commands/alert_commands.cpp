#include "core/orchestrator/commands/alert_commands.h"

#include <algorithm>

#include "core/base/printable.h"

namespace es::orchestrator {

namespace {

constexpr Duration kMaxSilence = hours(7 * 24);  // a silence that is forgotten must end

Status add_receiver(AlertReceiver receiver, AlertSettings& settings) {
  ES_CHECK(check_receiver_limits(receiver));
  if (std::ranges::count(settings.receivers, receiver.name, &AlertReceiver::name) > 0)
    return conflict("alert " + receiver.name +
                    " exists already; to change it, remove it first with "
                    "`edgeswarm alert rm`");
  if (settings.receivers.size() >= kMaxAlertReceivers)
    return over_limit("the cluster has its limit of " + std::to_string(kMaxAlertReceivers) +
                      " alerts; remove one");
  settings.receivers.push_back(std::move(receiver));
  return {};
}

// An unchanged receiver keeps its ID, so that it is not told of the same problems again.
Status replace_series(const UpdateAlerts& command, AlertSettings& settings,
                      std::vector<std::string>& warnings) {
  const std::vector<AlertReceiver> before = settings.receivers;
  std::erase_if(settings.receivers, [&](const AlertReceiver& one) {
    return one.series == command.series ||
           std::ranges::count(command.of_series, one.name, &AlertReceiver::name) > 0;
  });
  for (AlertReceiver wanted : command.of_series) {
    wanted.series = command.series;
    const auto old = std::ranges::find(before, wanted.name, &AlertReceiver::name);
    const bool exists = old != before.end();
    if (exists && old->series != command.series)
      warnings.push_back(
          "the bundle replaces alert " + old->name + ", which " +
          (old->series.empty() ? "was added by hand" : "is of bundle " + old->series));
    wanted.id = exists ? old->id : 0;
    if (!exists || wanted != *old) wanted.id = ++settings.last_id;
    ES_CHECK(add_receiver(std::move(wanted), settings));
  }
  return {};
}

}  // namespace

Result<CommandResult> update_alerts(const UpdateAlerts& command, state::Draft& draft,
                                    const CommandContext& context) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  Cluster cluster = *draft.cluster();
  AlertSettings& settings = cluster.alerts;
  CommandResult result;
  if (command.added) {
    ES_CHECK(add_receiver(*command.added, settings));
    settings.receivers.back().id = ++settings.last_id;
  }
  if (!command.series.empty()) ES_CHECK(replace_series(command, settings, result.warnings));
  const auto is_removed = [&](const AlertReceiver& one) { return one.name == command.removed; };
  if (!command.removed.empty() && std::erase_if(settings.receivers, is_removed) == 0)
    return not_found("alert " + one_line(command.removed.substr(0, kMaxAlertNameBytes)) +
                     " not found");
  if (command.silence) {
    if (*command.silence < Duration{} || *command.silence > kMaxSilence)
      return invalid("a silence may last from 0s to 168h");
    settings.silenced_at = context.wall;
    settings.silence = *command.silence;
  }
  if (cluster != *draft.cluster()) draft.put(std::move(cluster));
  return result;
}

}  // namespace es::orchestrator
