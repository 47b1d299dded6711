#include "services/client/bundles/channel_state.h"

#include <algorithm>

#include "core/base/printable.h"
#include "core/base/utf8.h"
#include "services/client/console/document.h"
#include "services/shared/json/write.h"

namespace es::client::bundles {

namespace {

constexpr const char* kChannelsPath = "/edgeswarm/v1/channels";
constexpr size_t kMaxProblemBytes = 400;  // each manager may have one in each channel

// An election fails the requests that are under way, and the next run of the timer is far off. The
// daemon holds the second request until there is a leader, for a few seconds.
Result<Json> send_across_election(const std::function<Result<Json>()>& send) {
  Result<Json> response = send();
  if (!response.ok() && response.error().code == Errc::kUnavailable) return send();
  return response;
}

}  // namespace

Result<std::vector<Channel>> fetch_channels(EngineClient& engine) {
  return read_as<std::vector<Channel>>(
      send_across_election([&] { return engine.get(kChannelsPath); }));
}

Result<Channel> fetch_channel(EngineClient& engine, const std::string& name) {
  ES_TRY(const auto channels, fetch_channels(engine));
  return channel_named(channels, name);
}

Status update_channel(EngineClient& engine, const UpdateChannel& command) {
  const auto send = [&] { return engine.post(kChannelsPath, json::write(command)); };
  const bool is_idempotent =
      command.action != ChannelAction::kUpgrade && command.action != ChannelAction::kDismiss;
  ES_CHECK(is_idempotent ? send_across_election(send) : send());
  return {};
}

// The errors of an outage vary, and each change would be a write.
Result<bool> report_problem(EngineClient& engine, const Channel& channel,
                            const ChannelProblem& problem) {
  const std::string cause = shortened(one_line(problem.cause), kMaxProblemBytes);
  const auto known = std::ranges::find_if(channel.problems, [&](const ChannelProblem& one) {
    return one.is_replaced_by(problem.node, problem.fault);
  });
  if (known == channel.problems.end()) {
    if (cause.empty()) return false;
  } else if (!cause.empty() && known->fault == problem.fault) {
    if (problem.fault == BundleFault::kUnreachable || known->cause == cause) return false;
  }
  ES_CHECK(
      update_channel(engine, {channel.name, ChannelAction::kReport, {}, cause, problem.fault}));
  return true;
}

Status record_applied(EngineClient& engine, const std::string& name, const BundleId& bundle) {
  ES_TRY(const Channel channel, fetch_channel(engine, name));
  if (bundle != channel.last && !bundle.is_newer_than(channel.last)) return {};
  return update_channel(
      engine,
      {.name = name, .action = ChannelAction::kFinish, .bundle = bundle, .reapplies = true});
}

}  // namespace es::client::bundles
