#include "services/onboard/updater/key_list_poll.h"

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/key_list.h"
#include "platform/linux/layers/layer_store.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/key_list_update.h"
#include "services/shared/registry/web_client.h"

namespace es::client::channel {

namespace {

// These take less than a day even if each lasts until TimeoutStartSec of edgeswarm-update.service.
constexpr uint64_t kRunsPerKeyListPoll = 8;

// Returns an empty string if the server has no such file. The size also bounds the time, because a
// download has a least rate.
Result<std::string> fetch_first_line(const registry::Settings& settings, const std::string& text) {
  ES_TRY(const registry::Url url, registry::Url::parse(text));
  const os::Cancellation never;
  registry::WebClient client(settings, never);
  ES_TRY(const auto response,
         client.send({url,
                      {"Range: bytes=0-" + std::to_string(kMaxKeyListBytes - 1)},
                      url.user_info.empty() ? "" : "Basic " + base64(url.user_info)}));
  std::string start;
  while (response->is_ok() && start.size() < kMaxKeyListBytes && start.find('\n') == start.npos) {
    ES_TRY(const std::string_view chunk, response->next());
    if (chunk.empty()) break;
    start += chunk;
  }
  return start;
}

// The file at `path` has "DAY RUNS_TO_SKIP", and a reboot removes it. A wrong clock can only cause
// more requests; the day is for a timer that runs less often than the shipped one.
Status poll_url(EngineClient& engine, const ChannelOptions& options, const std::string& url,
                const std::string& path, WallTime now) {
  const std::string today = std::to_string(now.ns / hours(24).ns);
  const std::string note = os::read_small_file(path).value_or("");
  const auto [day, count] = cut_at(note, ' ');
  uint64_t run_count = day == today && options.is_scheduled ? parse_count(count).value_or(0) : 0;
  if (run_count == 0) {
    const auto start = fetch_first_line(options.settings.registries, url);
    if (!start.ok()) return {};  // It stays due, because the link may be up only now and then.
    ES_CHECK(bundles::update_trust(engine, options.settings, *start));
    run_count = kRunsPerKeyListPoll;
  }
  return os::write_file_atomically(path, today + " " + std::to_string(run_count - 1), 0600);
}

}  // namespace

Status poll_key_lists(EngineClient& engine, const ChannelOptions& options,
                      const std::string& cache_directory, WallTime now) {
  if (options.settings.root_key.empty()) return {};
  for (const auto& [name, urls] : options.settings.bundle_urls) {
    for (const std::string& url : urls)
      ES_CHECK(
          poll_url(engine, options, url, cache_directory + "/poll." + layers::digest_of(url), now));
  }
  return {};
}

}  // namespace es::client::channel
