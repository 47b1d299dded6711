#include "services/onboard/updater/channels.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <climits>
#include <cstdlib>
#include <string>

#include "core/base/printable.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/channel_state.h"
#include "services/client/bundles/own_site.h"
#include "services/client/console/document.h"
#include "services/client/console/exit_code.h"
#include "services/onboard/updater/channel_check.h"
#include "services/onboard/updater/key_list_poll.h"
#include "services/onboard/updater/program_repair.h"
#include "services/onboard/updater/report_upload.h"
#include "services/onboard/updater/site_sticks.h"
#include "services/onboard/updater/stored_channels.h"

namespace es::client::channel {
namespace {

// The socket is in the run directory of the daemon that is meant, whatever the settings say.
std::string run_directory(const ChannelOptions& options) {
  char resolved[PATH_MAX];
  if (realpath(options.install.endpoint.c_str(), resolved) == nullptr)
    return options.settings.run_dir;
  const std::string socket = resolved;
  return socket.substr(0, socket.rfind('/'));
}

using ChannelList = std::map<std::string, ChannelPlaces>;

ChannelList channels_with_urls(EngineClient& engine, const ChannelOptions& options,
                               const ThisNode& node) {
  ChannelList all;
  for (const auto& [name, urls] : options.settings.bundle_urls) all[name] = {urls, urls, {}};
  if (node.id.empty() || options.is_url_given) return all;
  // Without a leader, each check fails with a message of its own.
  for (const Channel& row : bundles::fetch_channels(engine).value_or({})) {
    if (!options.name.empty() && row.name != options.name) continue;
    ChannelPlaces& places = all[row.name];
    places.urls = row.settings.urls_to_ask(places.card_urls);
    // The timer withdraws the claim and the problem of a stick that has been pulled.
    if (places.urls.empty() && !(options.is_scheduled && options.settings.allows_usb_bundles))
      all.erase(row.name);
  }
  return all;
}

// A check can last until the run is ended. A channel that only a bundle has set up may be a thief's,
// and a stick may bring the list that revokes it.
std::vector<std::pair<std::string, ChannelPlaces>> in_order_of_trust(const ChannelList& channels) {
  std::vector<std::pair<std::string, ChannelPlaces>> all(channels.begin(), channels.end());
  std::ranges::stable_sort(all, {}, [](const auto& one) {
    return std::pair(one.second.files.empty(), one.second.card_urls.empty());
  });
  return all;
}

Status add_sticks(SiteSticks& sticks, const std::string& only_name, ChannelList& to) {
  // Only a channel with a server can tell that a stick is merely out of date.
  auto first = std::ranges::find_if(to, [](const auto& one) { return !one.second.urls.empty(); });
  if (first == to.end()) first = to.begin();
  const std::string usual = to.empty() ? config::kSiteSeries : first->first;
  ES_TRY(const auto paths, sticks.find(only_name.empty() ? usual : only_name));
  for (const auto& [name, path] : paths) {
    if (only_name.empty() || name == only_name) to[name].files.push_back(path);
  }
  return {};
}

Result<int> check_channels(const Console& console, const ChannelOptions& options) {
  EngineClient engine(options.install.endpoint);
  // Without a daemon, a bundle can still repair the program.
  const Result<Json> info = engine.get("/info");
  if (options.is_scheduled && !info.ok()) {
    ES_TRY(const bool is_repaired, repair_program(console, options, run_directory(options)));
    if (is_repaired || options.settings.bundle_urls.empty()) return kExitSuccess;
    return info.error();
  }
  if (options.is_scheduled) end_repair(run_directory(options));
  ThisNode node{"", options.settings.data_dir};
  if (info.ok())
    node = {flag_at(*info, "/Swarm/ControlAvailable") ? text_at(*info, "/Swarm/NodeID") : "",
            text_at(*info, "/DockerRootDir")};
  if (options.install.is_local) node.id.clear();
  if (node.id.empty() && options.is_scheduled) return kExitSuccess;

  const bool takes_sticks =
      options.settings.allows_usb_bundles && !node.id.empty() && !options.is_url_given;
  if (!takes_sticks && options.settings.bundle_urls.empty() &&
      channels_with_urls(engine, options, node).empty())
    return not_found("this node has no channel");

  const std::string directory = run_directory(options) + "/channels";
  ES_CHECK(os::make_directories(directory, 0700));
  // This comes before the lock, whose holder may wait for the server of a thief.
  const Status polled = poll_key_lists(engine, options, directory, console.now());
  // A claim names only the node, so a second process here would take it for its own.
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0)
    return unavailable(
        "this node is fetching a bundle already; see `journalctl -u edgeswarm-update`");

  int exit_code = kExitSuccess;
  const auto note = [&](const std::string& subject, const Status& status) {
    if (status.ok()) return;
    console.error("edgeswarm: " + one_line(subject + status.error().message) + "\n");
    exit_code = exit_code_of(status.error());
  };
  note("key list: ", polled);
  ChannelList channels = channels_with_urls(engine, options, node);
  SiteSticks sticks(engine, options, directory);
  if (takes_sticks) note("", add_sticks(sticks, options.name, channels));
  if (channels.empty() && !options.is_scheduled) {
    if (sticks.empty())
      return unavailable("no USB stick has " +
                         bundles::OwnSite::read(engine, options.settings.site_name).name +
                         ".bundle; plug one in, and do not mount it");
    note("", unavailable("the USB stick has only the cards' first bundle, or one of another name; "
                         "copy a later one to it"));
  }
  for (const auto& [name, places] : in_order_of_trust(channels)) {
    note("bundle " + name + ": ",
         check_one_channel(console, engine, options, node, name, places, directory));
    if (exit_code == kExitInterrupted) return exit_code;
  }
  if (!node.id.empty()) {
    if (const auto rows = bundles::fetch_channels(engine); rows.ok())
      note("", store_channels(node.data_dir, *rows));
  }
  note("", sticks.write_reports(console));
  return exit_code;
}

// systemd does not start a unit again that still runs, so a stick that is plugged in during a check
// would have to wait for the timer.
Result<int> check_until_no_stick_is_new(const Console& console, const ChannelOptions& options) {
  constexpr int kMaxChecksInOneRun = 4;
  for (int count = 1;; ++count) {
    const std::set<std::string> before = UsbStick::insertions();
    Result<int> code = check_channels(console, options);
    if (!options.settings.allows_usb_bundles || count == kMaxChecksInOneRun) return code;
    if (code.ok() && *code == kExitInterrupted) return code;
    if (std::ranges::includes(before, UsbStick::insertions())) return code;
  }
}

}  // namespace

Result<int> apply_channels(const Console& console, const ChannelOptions& options) {
  if (!options.is_scheduled) return check_channels(console, options);
  // The second upload meets the same fault, and a report must never keep an update from a site.
  (void)upload_report(options, run_directory(options), UploadTime::kBeforeChannels);
  Result<int> code = check_until_no_stick_is_new(console, options);
  if (code.ok() && *code == kExitInterrupted) return code;
  const Status sent = upload_report(options, run_directory(options), UploadTime::kAfterChannels);
  if (sent.ok() || (!code.ok() && code.error().code != Errc::kNotFound)) return code;
  console.error("edgeswarm: " + one_line(sent.error().message) + "\n");
  return kExitFailure;
}

}  // namespace es::client::channel
