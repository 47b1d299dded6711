#include "services/onboard/updater/stick_offerer.h"

#include "core/model/site.h"
#include "core/wire/codec.h"
#include "platform/linux/os/cancellation.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/message_socket.h"
#include "services/client/engine/upgrade.h"
#include "services/client/progress/wait.h"
#include "services/shared/bundle/bundle_file.h"

namespace es::client::channel {

namespace {

constexpr Duration kSiteNameTimeout = seconds(30);
constexpr Duration kOfferRetryInterval = seconds(5);
// A site without a manager gets its answer after this many attempts in a row.
constexpr int kMaxUnconnectedOffers = 6;
// A bundle with a program restarts each daemon in turn, and a system reboots each board.
constexpr Duration kOfferTimeout = minutes(90);

static_assert(bundle::kMaxHeaderBytes <= os::kMaxSocketMessageBytes);

Status send_part(const os::MessageSocket& manager, const std::string& path, uint32_t index) {
  ES_TRY(const bundle::BundleFile file, bundle::BundleFile::open(path));
  if (index >= file.parts().size()) return corrupt("the file has changed");
  ES_TRY(const auto part, file.read(file.parts()[index]));
  for (;;) {
    ES_TRY(const std::string_view chunk, part->next());
    ES_CHECK(manager.send(chunk));
    if (chunk.empty()) return {};
  }
}

// The path is that of a private mount, and so means nothing to a user.
Error about_stick(const std::string& path, const Error& error) {
  return corrupt(error.message.starts_with(path)
                     ? "the file on the USB stick" + error.message.substr(path.size())
                     : "the USB stick is faulty or was pulled: " + error.message);
}

}  // namespace

Result<std::string> StickOfferer::site_name() {
  ES_TRY(stream_, upgrade(engine_, "/edgeswarm/v1/channels/stick", ""));
  Result<std::string> name =
      os::MessageSocket({stream_.get(), kSiteNameTimeout, nullptr}).receive();
  if (name.ok() && !check_site_name(*name).ok()) name = corrupt("the manager has sent no name");
  if (!name.ok()) stream_ = {};
  return name;
}

// The manager is silent while it deploys, and the stream ends if the manager does.
Result<wire::StickRequest> StickOfferer::offer_once(const std::string& path) {
  const os::FileHandle stream = std::move(stream_);
  const os::MessageSocket manager({stream.get(), std::nullopt, nullptr});
  const Result<bundle::BundleFile> file = bundle::BundleFile::open(path);
  if (!file.ok()) return wire::StickRequest{.error = about_stick(path, file.error()).message};
  ES_CHECK(manager.send(file->header_text()));
  for (;;) {
    ES_TRY(const std::string message, manager.receive());
    ES_TRY(auto request, wire::decode<wire::StickRequest>(message));
    if (!request.part) return request;
    if (const Status sent = send_part(manager, path, *request.part); !sent.ok())
      manager.send_error(about_stick(path, sent.error()));
  }
}

wire::StickRequest StickOfferer::offer(const std::string& path) {
  wire::StickRequest answer;
  const Instant deadline = os::steady_now() + kOfferTimeout;
  // Once a manager has had the bundle, that may be what restarts the daemons.
  int attempts_left = kMaxUnconnectedOffers;
  for (bool was_taken = false; os::steady_now() < deadline; sleep_for(kOfferRetryInterval)) {
    const Result<std::string> connected = stream_ ? std::string() : site_name();
    was_taken = was_taken || connected.ok();
    const auto result = connected.ok() ? offer_once(path) : connected.error();
    answer = result.ok()
                 ? *result
                 : wire::StickRequest{.error = result.error().message, .should_retry = true};
    if (!answer.should_retry || !os::exists(path) || (!was_taken && --attempts_left == 0)) break;
  }
  return answer;
}

}  // namespace es::client::channel
