#pragma once
// Ends what the managers have recorded about the channel of a series.

#include <string>

#include "services/json/json_fwd.h"

namespace es::cli::bundle {

// Removes the claim and all problems of the series `name` from the labels of `cluster`, a document of
// GET /swarm. The record of its last bundle stays. Returns false if there was nothing to remove.
bool remove_series_reports(json::Json& cluster, const std::string& name);

}  // namespace es::cli::bundle
