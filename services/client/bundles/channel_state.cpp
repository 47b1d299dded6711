#include "services/client/bundles/channel_state.h"

#include "services/client/console/document.h"
#include "services/shared/json/write.h"

namespace es::client::bundles {

namespace {

constexpr const char* kChannelsPath = "/edgeswarm/v1/channels";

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

Status update_channel(EngineClient& engine, const UpdateChannel& command) {
  const auto send = [&] { return engine.post(kChannelsPath, json::write(command)); };
  const bool is_idempotent =
      command.action != ChannelAction::kUpgrade && command.action != ChannelAction::kDismiss;
  ES_CHECK(is_idempotent ? send_across_election(send) : send());
  return {};
}

}  // namespace es::client::bundles
