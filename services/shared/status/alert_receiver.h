#pragma once
// Makes and checks a receiver of alerts, for the daemon and for the publisher of a bundle.

#include "services/shared/schema/alerts.h"
#include "services/shared/status/alert_request.h"

namespace es::status {

// `site` is the name that its messages have. Errors: kInvalid, as from check_receiver_limits().
Result<AlertReceiver> receiver_of(const schema::AlertRequest& request, const std::string& site);

// Checks the URL, the headers and the template. Errors: kInvalid, without any of them.
Status check_alert_receiver(const AlertReceiver& receiver);

// Returns the message of `alert test`. Errors: those of alert_post().
Result<AlertPost> test_post(const AlertReceiver& receiver);

}  // namespace es::status
