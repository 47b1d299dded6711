#include "services/onboard/updater/program_repair.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <vector>

#include "core/wire/codec.h"
#include "platform/linux/board/board.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "services/onboard/updater/channel_sources.h"
#include "services/onboard/updater/stored_channels.h"
#include "services/shared/upgrade/program_files.h"

namespace es::client::channel {

namespace {

// These take at least half an hour, which is longer than any restart, and than the trial of a system.
constexpr uint64_t kRunsBeforeRepair = 3;

// What one run of the timer leaves for the next. A reboot removes it.
struct RepairNote {
  uint64_t runs_without_daemon = 0;
  // The digest of the last program of each channel that could not be installed. It would cost a
  // download at each run.
  std::map<std::string, std::string> unusable_programs = {};

  static constexpr auto kFields =
      field_list(field(1, "RunsWithoutDaemon", &RepairNote::runs_without_daemon),
                 field(2, "UnusablePrograms", &RepairNote::unusable_programs));
};

std::string repair_note_path(const std::string& run_dir) { return run_dir + "/repair.note"; }

// Nobody can say whether the stored URLs are still in use, so those of the cards are asked, too.
std::map<std::string, ChannelPlaces> places_for_repair(const ChannelOptions& options) {
  std::map<std::string, ChannelPlaces> all;
  for (const auto& [name, urls] : options.settings.bundle_urls) all[name] = {urls, urls, {}};
  for (const auto& [name, settings] : read_stored_channels(options.settings.data_dir)) {
    if (!options.name.empty() && name != options.name) continue;
    ChannelPlaces& places = all[name];
    for (const std::string& url : settings.urls_to_ask(places.card_urls)) {
      if (std::ranges::count(places.urls, url) == 0) places.urls.push_back(url);
    }
  }
  return all;
}

class ProgramRepair {
 public:
  // All references must outlive this object.
  ProgramRepair(const Console& console, const ChannelOptions& options, RepairNote& note)
      : console_(console), options_(options), note_(note) {}

  Result<bool> try_channel(const std::string& name, const ChannelPlaces& places,
                           const std::string& cache_directory) {
    const Channel no_row;
    ChannelSources sources(engine_, options_, node_, name, places, no_row);
    ES_CHECK(sources.open(cache_directory + "/" + name));
    ES_TRY(const Survey found, sources.survey(true, false));
    ES_CHECK(sources.save());
    ES_CHECK(found.outage);
    if (found.offers.empty()) return false;
    const Offer& newest = found.offers.front();
    ES_TRY(const upgrade::Programs programs,
           upgrade::programs_for(newest.header.manifest, platform_));
    if (!is_wanted(name, programs)) return false;
    Result<bool> installed = install(*newest.source);
    // The next run continues a download that has broken off.
    if (!installed.ok() &&
        (installed.error().code == Errc::kUnavailable || installed.error().code == Errc::kTimeout))
      return installed;
    if (!installed.ok()) note_.unusable_programs[name] = programs.edgeswarm->digest;
    sources.discard();
    return installed;
  }

 private:
  bool is_wanted(const std::string& name, const upgrade::Programs& programs) const {
    if (programs.edgeswarm == nullptr) return false;
    const std::string& digest = programs.edgeswarm->digest;
    const auto unusable = note_.unusable_programs.find(name);
    if (unusable != note_.unusable_programs.end() && unusable->second == digest) return false;
    const upgrade::ProgramFiles files(node_.data_dir);
    return std::ranges::count(files.record().rejected_programs, digest) == 0 &&
           upgrade::compare_programs(programs, installed_) == upgrade::ProgramAge::kNewer;
  }

  Result<bool> install(BundleSource& source) {
    ES_TRY(const bundle::BundleFile file, source.download());
    ES_TRY(const auto programs, upgrade::programs_for(file.header().manifest, platform_));
    for (const bundle::Part* part : {programs.edgeswarm, programs.crun}) {
      if (part != nullptr) ES_CHECK(file.fetch(*part));
    }
    if (engine_.get("/version").ok()) return unavailable("the daemon is back");
    ES_TRY(const os::FileHandle lock, upgrade::lock_installation(node_.data_dir, false));
    upgrade::ProgramFiles files(node_.data_dir);
    ES_CHECK(files.stage(file, programs, installed_, 0, os::Cancellation()));
    ES_CHECK(files.request_trial_in_place());
    console_.out("The daemon does not run, so this board has installed the edgeswarm of bundle " +
                 file.header().manifest.title() + ".\n");
    return true;
  }

  const Console& console_;
  const ChannelOptions& options_;
  RepairNote& note_;
  EngineClient engine_{options_.install.endpoint};
  const Platform platform_ = board::make_board()->host_info().platform;
  const ThisNode node_{"", options_.settings.data_dir};
  const std::string installed_ = bundles::installed_program(options_.install.is_system_daemon);
};

}  // namespace

Result<bool> repair_program(const Console& console, const ChannelOptions& options,
                            const std::string& run_dir) {
  const auto channels = places_for_repair(options);
  if (channels.empty()) return false;
  const std::string directory = run_dir + "/channels";
  ES_CHECK(os::make_directories(run_dir, 0755));
  ES_CHECK(os::make_directories(directory, 0700));
  ES_TRY(const os::FileHandle lock, os::open_file(directory, O_RDONLY | O_DIRECTORY));
  if (flock(lock.get(), LOCK_EX | LOCK_NB) != 0) return false;
  const std::string path = repair_note_path(run_dir);
  RepairNote note = wire::decode<RepairNote>(os::read_small_file(path).value_or("")).value_or({});
  // The supervisor of a trial restarts the daemon, and goes back by itself.
  const bool is_on_trial = upgrade::ProgramFiles(options.settings.data_dir).is_supervised();
  note.runs_without_daemon = is_on_trial ? 0 : note.runs_without_daemon + 1;
  Result<bool> outcome = false;
  for (const auto& [name, places] : channels) {
    if (note.runs_without_daemon < kRunsBeforeRepair) break;
    Result<bool> installed =
        ProgramRepair(console, options, note).try_channel(name, places, directory);
    if (installed.ok() && !*installed) continue;
    if (installed.ok()) note.runs_without_daemon = 0;
    outcome = installed.ok() ? installed : prefixed("bundle " + name + ": ", installed.error());
  }
  ES_CHECK(os::write_file_atomically(path, wire::encode(note), 0600));
  return outcome;
}

void end_repair(const std::string& run_dir) { unlink(repair_note_path(run_dir).c_str()); }

}  // namespace es::client::channel
