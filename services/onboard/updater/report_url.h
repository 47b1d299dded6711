#pragma once
// Where a site sends its report. A report-url on the server of a bundle-url follows that channel.

#include "services/onboard/updater/stored_channels.h"
#include "services/shared/config/settings.h"
#include "services/shared/registry/url.h"

namespace es::client::channel {

// Returns report-url, unless bundles have moved each channel that the cards have on its server. Then
// it has the server and the login of the channel, and keeps its path relative to the bundle. Errors:
// kInvalid.
Result<registry::Url> current_report_url(const config::Settings& settings,
                                         const StoredChannels& channels);

}  // namespace es::client::channel
