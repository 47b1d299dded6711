#include "services/onboard/updater/report_upload.h"

#include <unistd.h>

#include "core/base/base64.h"
#include "core/wire/codec.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/console/document.h"
#include "services/client/fleet/site_report.h"
#include "services/onboard/updater/report_url.h"
#include "services/shared/registry/web_client.h"

namespace es::client::channel {

namespace {

// Both are about an hour. Counting runs needs no clock.
constexpr uint64_t kRunsPerReport = 4;
constexpr uint64_t kMaxFailedReports = 4;

// What one run of the timer leaves for the next. A reboot removes it.
struct UploadNote {
  std::string digest = {};  // of the URL and the last report that has arrived there
  uint64_t runs_to_skip = 0;
  uint64_t failure_count = 0;
  bool is_run_open = false;

  static constexpr auto kFields = field_list(field(1, "Digest", &UploadNote::digest),
                                             field(2, "RunsToSkip", &UploadNote::runs_to_skip),
                                             field(3, "Failures", &UploadNote::failure_count),
                                             field(4, "RunOpen", &UploadNote::is_run_open));
};

// A redirect is a failure: the login page of a guest network would answer it with 200.
Status put_report(const config::Settings& settings, const registry::Url& url, std::string text) {
  const os::Cancellation never;
  registry::WebClient client(settings.registries, never);
  const auto response = client.send_once(
      {.url = url,
       .headers = {"Content-Type: application/json", "Expect:"},
       .authorization = url.user_info.empty() ? "" : "Basic " + base64(url.user_info),
       .form = std::move(text),
       .is_put = true});
  const std::string start = "cannot send the report to " + url.origin() + ": ";
  if (!response.ok()) return prefixed(start, response.error());
  const int status = (*response)->status();
  if (status / 100 == 2) return {};
  return unavailable(start + "the server responded with status " + std::to_string(status));
}

Status upload_if_due(const UpdaterOptions& options, const std::string& error_path,
                     UploadNote& note) {
  // A node that knows nothing about the site must not replace the report of one that does.
  auto report = fleet::fetch_report(options.endpoint, options.settings);
  if (!report.ok()) {
    note.failure_count = 0;
    return report.error().code == Errc::kPrecondition ? Status() : report.error();
  }
  // If this report arrives, that problem is over.
  std::erase_if(report->problems, [&](const schema::Problem& one) {
    return one.kind == "report-failing" && one.name == report->reporter;
  });
  ES_TRY(const Json info, EngineClient(options.endpoint).get("/info"));
  ES_TRY(
      const registry::Url url,
      current_report_url(options.settings, read_stored_channels(text_at(info, "/DockerRootDir"))));
  const std::string digest =
      layers::digest_of(url.user_info + url.origin() + url.target + fleet::report_digest(*report));
  if (digest == note.digest && note.runs_to_skip > 0) {
    --note.runs_to_skip;
    return {};
  }
  const Status sent = put_report(options.settings, url, fleet::report_text(std::move(*report)));
  if (sent.ok()) {
    note = {digest, kRunsPerReport - 1};
    return {};
  }
  note.runs_to_skip = 0;
  if (++note.failure_count >= kMaxFailedReports)
    ES_CHECK(os::write_file_atomically(error_path, sent.error().message, 0600));
  // The journal may be on the card, so a long outage does not fill it.
  return note.failure_count > kMaxFailedReports ? Status() : sent;
}

}  // namespace

Status upload_report(const UpdaterOptions& options, const std::string& run_dir, UploadTime time) {
  const std::string error_path = config::report_error_in(run_dir);
  if (options.settings.report_url.empty()) {
    unlink(error_path.c_str());
    return {};
  }
  const std::string path = run_dir + "/report.note";
  UploadNote note = wire::decode<UploadNote>(os::read_small_file(path).value_or("")).value_or({});
  const bool is_before = time == UploadTime::kBeforeChannels;
  // systemd ends a run whose download takes hours, so the next one makes up for its report.
  const bool was_cut_short = is_before && note.is_run_open;
  if (was_cut_short) note.runs_to_skip = 0;
  const Status sent =
      was_cut_short || !is_before ? upload_if_due(options, error_path, note) : Status();
  if (note.failure_count == 0) unlink(error_path.c_str());
  note.is_run_open = is_before;
  const Status saved = os::write_file_atomically(path, wire::encode(note), 0600);
  return sent.ok() ? saved : sent;
}

}  // namespace es::client::channel
