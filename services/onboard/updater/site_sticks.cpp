#include "services/onboard/updater/site_sticks.h"

#include "core/model/channel.h"
#include "core/model/stack.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/fleet/site_report.h"
#include "services/client/fleet/stick_text.h"
#include "services/onboard/updater/stick_offerer.h"
#include "services/shared/upgrade/series.h"

namespace es::client::channel {

namespace {

// The signer does not matter, because the stick may have stayed in since before a revocation.
bool is_bundle_of_cards(const std::string& path) {
  const auto file = bundle::BundleFile::open(path);
  return file.ok() && file->header().manifest.name == config::kSiteSeries &&
         file->header().manifest.sequence == kFirstBundleSequence;
}

}  // namespace

Result<std::multimap<std::string, std::string>> SiteSticks::find(const std::string& fallback) {
  site_ = bundles::OwnSite::read(engine_, options_.settings.site_name).name;
  ES_TRY(sticks_, UsbStick::find(site_ + ".bundle", run_dir_));
  std::multimap<std::string, std::string> paths;
  for (const auto& stick : sticks_) {
    const std::string path = stick->path_of(site_ + ".bundle");
    const auto file = bundles::open_trusted(engine_, options_.settings, path);
    const std::string& channel = channels_[stick->device()] =
        file.ok() ? file->header().manifest.name : fallback;
    if (!is_bundle_of_cards(path)) paths.emplace(channel, path);
  }
  return paths;
}

// A stick that stays in the board must not wear, or be written when somebody happens to pull it.
Status SiteSticks::write_files(const Console& console, UsbStick& stick, const std::string& digest,
                               const std::string& report, const std::string& text) const {
  const std::string note_path = run_dir_ + "/channels/reported." + stick.device();
  const std::string note = layers::digest_of(stick.insertion() + digest);
  std::map<std::string, std::string> files{{site_ + ".txt", text}};
  if (!report.empty()) files[site_ + ".json"] = report;
  if (stick.has_file(files.begin()->first) && os::read_small_file(note_path).value_or("") == note)
    return {};
  ES_CHECK(stick.write(files));
  ES_CHECK(os::write_file_atomically(note_path, note, 0600));
  console.out("Wrote " + files.begin()->first + " to the USB stick, which can be pulled now.\n");
  return {};
}

Status SiteSticks::write_reports(const Console& console, const Labels& errors) {
  if (sticks_.empty()) return {};
  ES_TRY(const auto report, fleet::fetch_report(options_.endpoint, options_.settings));
  for (const auto& stick : sticks_) {
    const std::string& channel = channels_[stick->device()];
    const auto file = bundle::BundleFile::open(stick->path_of(site_ + ".bundle"));
    const BundleId id = file.ok() ? upgrade::bundle_id(file->header()) : BundleId();
    ES_CHECK(
        write_files(console, *stick, fleet::report_digest(report), fleet::report_text(report),
                    fleet::stick_text(report, channel, id, label_value(errors, channel.c_str()))));
  }
  return {};
}

// Without a manager, the name on the card finds the stick, which then says so.
Status SiteSticks::pass_to_manager(const Console& console) {
  if (!UsbStick::may_exist()) return {};
  StickOfferer manager(engine_);
  site_ = manager.site_name().value_or(options_.settings.site_name);
  if (site_.empty()) return {};
  ES_TRY(sticks_, UsbStick::find(site_ + ".bundle", run_dir_));
  Status outcome;
  for (const auto& stick : sticks_) {
    wire::StickRequest answer = manager.offer(stick->path_of(site_ + ".bundle"));
    if (answer.text.empty())
      answer.digest = answer.text = fleet::stick_text_without_report(answer.error);
    ES_CHECK(write_files(console, *stick, answer.digest, answer.report, answer.text));
    if (!answer.error.empty()) outcome = unavailable(answer.error);
  }
  return outcome;
}

}  // namespace es::client::channel
