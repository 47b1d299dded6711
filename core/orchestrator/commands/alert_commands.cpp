#include "core/orchestrator/commands/alert_commands.h"

#include <algorithm>

#include "core/base/ascii.h"
#include "core/base/printable.h"

namespace es::orchestrator {

namespace {

constexpr size_t kMaxAlertNameBytes = 64;
constexpr size_t kMaxReceiverBytes = 8'192;  // of the URL, the headers and the template together
constexpr Duration kMinHeartbeatInterval = seconds(5);
constexpr Duration kMaxAlertInterval = hours(24);
constexpr Duration kMaxSilence = hours(7 * 24);  // a silence that is forgotten must end

Status check_receiver(const AlertReceiver& receiver) {
  const auto is_allowed = [](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; };
  if (receiver.name.empty() || receiver.name.size() > kMaxAlertNameBytes ||
      !std::ranges::all_of(receiver.name, is_allowed))
    return invalid("the name of an alert must have 1 to 64 letters, digits, '-' and '_'");
  if (receiver.site.empty() || receiver.site.size() > kMaxAlertNameBytes ||
      one_line(receiver.site) != receiver.site)
    return invalid("the name of the site must be one line of 1 to 64 bytes");
  size_t bytes = receiver.url.size() + receiver.body_template.size();
  for (const std::string& header : receiver.headers) bytes += header.size() + 1;
  if (bytes > kMaxReceiverBytes)
    return invalid("the URL, the headers and the template may have at most 8 KiB together");
  if (receiver.delay < Duration{} || receiver.delay > kMaxAlertInterval)
    return invalid("the time that a problem must last must be from 0s to 24h");
  if (receiver.is_heartbeat() && (receiver.heartbeat_interval < kMinHeartbeatInterval ||
                                  receiver.heartbeat_interval > kMaxAlertInterval))
    return invalid("the interval of a heartbeat must be from 5s to 24h");
  if (receiver.is_heartbeat() && !receiver.body_template.empty())
    return invalid("a heartbeat has no template; leave one of the two out");
  return {};
}

Status add_receiver(AlertReceiver receiver, AlertSettings& settings) {
  ES_CHECK(check_receiver(receiver));
  if (std::ranges::count(settings.receivers, receiver.name, &AlertReceiver::name) > 0)
    return conflict("alert " + receiver.name +
                    " exists already; to change it, remove it first with "
                    "`edgeswarm alert rm`");
  if (settings.receivers.size() >= kMaxAlertReceivers)
    return over_limit("the cluster has its limit of " + std::to_string(kMaxAlertReceivers) +
                      " alerts; remove one");
  receiver.id = ++settings.last_id;
  settings.receivers.push_back(std::move(receiver));
  return {};
}

}  // namespace

Result<CommandResult> update_alerts(const UpdateAlerts& command, state::Draft& draft,
                                    const CommandContext& context) {
  if (!draft.cluster()) return not_found("this node is not part of a cluster");
  Cluster cluster = *draft.cluster();
  AlertSettings& settings = cluster.alerts;
  if (command.added) ES_CHECK(add_receiver(*command.added, settings));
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
  draft.put(std::move(cluster));
  return CommandResult{};
}

}  // namespace es::orchestrator
