#pragma once
// The text that a stick brings home beside the report. A person reads it at the site, without edgeswarm.

#include <string>

#include "services/client/fleet/site_report.h"

namespace es::client::fleet {

// `bundle` is that of the stick, and `channel` its name. `error` says why the run has failed; it may be empty.
std::string stick_text(const SiteReport& report, const std::string& channel, const BundleId& bundle,
                       const std::string& error);

// Returns the text of a worker that has got no report, for this reason.
std::string stick_text_without_report(const std::string& reason);

}  // namespace es::client::fleet
