#pragma once
// The flags of `alert add`, on the command line and in the file of --alerts.

#include "services/client/cli/args/syntax.h"
#include "services/shared/schema/alerts.h"

namespace es::client::cli {

// `request` must outlive Syntax::parse().
void declare_alert(Syntax& syntax, schema::AlertRequest& request);

// Declares --alerts FILE. `alerts` has no value without that flag.
void declare_alerts_file(Syntax& syntax, std::optional<std::vector<schema::AlertRequest>>& alerts);

// Replaces each value "@FILE" with the text of that file. Errors: kNotFound, kIo.
Status read_alert_values(schema::AlertRequest& request);

// Parses lines with the arguments of `alert add`, in the quoting of a shell. Skips empty lines, and
// those that begin with '#'. Errors: kInvalid, with "line N: " first; kLimit.
Result<std::vector<schema::AlertRequest>> parse_alert_lines(std::string_view text);

}  // namespace es::client::cli
