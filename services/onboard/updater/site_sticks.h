#pragma once
// SiteSticks: the USB sticks in this manager that have SITE.bundle, and so get SITE.json. The files
// of other sites are never opened.

#include <map>
#include <string>
#include <vector>

#include "services/onboard/updater/options.h"
#include "services/onboard/updater/usb_stick.h"

namespace es::client::channel {

class SiteSticks {
 public:
  // The references must outlive this object. `directory` is in memory.
  SiteSticks(EngineClient& engine, const UpdaterOptions& options, std::string directory)
      : engine_(engine), options_(options), directory_(std::move(directory)) {}

  // Mounts the sticks, and returns the paths of their bundles by series. A file that is not trusted
  // counts for the series `fallback`, which then reports it. The cards' first bundle is left out:
  // `site apply` takes it when the boards have joined. Errors: kIo.
  Result<std::multimap<std::string, std::string>> find(const std::string& fallback);
  bool empty() const { return sticks_.empty(); }

  // Writes the report to each stick that has none from this visit and this state of the channels.
  // Pre: the bundles are no longer read. Errors: those of UsbStick::write() and of the report.
  Status write_reports(const Console& console);

 private:
  EngineClient& engine_;
  const UpdaterOptions& options_;
  const std::string directory_;
  std::string site_;
  std::vector<std::unique_ptr<UsbStick>> sticks_;
};

}  // namespace es::client::channel
