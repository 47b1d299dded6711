#pragma once
// SiteSticks: the USB sticks in this board that have the site's bundle, for one run of the updater.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/onboard/updater/options.h"
#include "services/onboard/updater/usb_stick.h"

namespace es::client::channel {

class SiteSticks {
 public:
  // The references outlive this object. `run_dir` is that of the daemon, and has a directory `channels`.
  SiteSticks(EngineClient& engine, const UpdaterOptions& options, std::string run_dir)
      : engine_(engine), options_(options), run_dir_(std::move(run_dir)) {}

  bool empty() const { return sticks_.empty(); }

  // These two are for a manager.
  // Returns the paths of the bundles by the names of their channels, and none for that of the cards. One
  // that is not trusted counts for the channel `fallback`. Errors: kIo.
  Result<std::multimap<std::string, std::string>> find(const std::string& fallback);
  // Writes the report and its text, if they have news. `errors` has those of this run, by channel.
  // Errors: those of UsbStick::write() and of the API.
  Status write_reports(const Console& console, const Labels& errors);

  // On a worker, this takes the place of both: a manager applies each bundle, and answers. Errors: also
  // that of the manager's run.
  Status pass_to_manager(const Console& console);

 private:
  Status write_files(const Console& console, UsbStick& stick, const std::string& digest,
                     const std::string& report, const std::string& text) const;

  EngineClient& engine_;
  const UpdaterOptions& options_;
  const std::string run_dir_;
  std::string site_;
  std::vector<std::unique_ptr<UsbStick>> sticks_;
  Labels channels_;  // the names of the sticks' channels, by device
};

}  // namespace es::client::channel
