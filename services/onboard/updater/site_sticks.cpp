#include "services/onboard/updater/site_sticks.h"

#include "core/model/channel.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/client/bundles/key_list_update.h"
#include "services/client/bundles/own_site.h"
#include "services/client/fleet/site_report.h"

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
  ES_TRY(sticks_, UsbStick::find(site_ + ".bundle", directory_));
  std::multimap<std::string, std::string> paths;
  for (const auto& stick : sticks_) {
    const std::string path = stick->path_of(site_ + ".bundle");
    const auto file = bundles::open_trusted(engine_, options_.settings, path);
    if (is_bundle_of_cards(path)) continue;
    paths.emplace(file.ok() ? file->header().manifest.name : fallback, path);
  }
  return paths;
}

// A stick that stays in the board must not wear, or be written when somebody happens to pull it.
Status SiteSticks::write_reports(const Console& console) {
  if (sticks_.empty()) return {};
  const std::string name = site_ + ".json";
  ES_TRY(const auto report, fleet::fetch_report(options_.endpoint, options_.settings));
  for (const auto& stick : sticks_) {
    const std::string note_path = directory_ + "/reported." + stick->device();
    const std::string note = layers::digest_of(stick->insertion() + fleet::report_digest(report));
    if (stick->has_file(name) && os::read_small_file(note_path).value_or("") == note) continue;
    ES_CHECK(stick->write(name, fleet::report_text(report)));
    ES_CHECK(os::write_file_atomically(note_path, note, 0600));
    console.out("Wrote " + name + " to the USB stick, which can be pulled now.\n");
  }
  return {};
}

}  // namespace es::client::channel
