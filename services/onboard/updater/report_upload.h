#pragma once
// Sends the site's report to report-url (docs/internals/design/bundles.md#reports).

#include <string>

#include "services/onboard/updater/options.h"

namespace es::client::channel {

enum class UploadTime { kBeforeChannels, kAfterChannels };

// Each run of the timer calls this twice. It sends a report if the node is a manager, and the report
// has news or is due. Its notes are in `run_dir`, the daemon's. Errors: those of the server, until
// `status` shows them; kIo.
Status upload_report(const UpdaterOptions& options, const std::string& run_dir, UploadTime time);

}  // namespace es::client::channel
