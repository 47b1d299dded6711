#pragma once
// The problems with bundles that managers have recorded in the cluster's labels.

#include <vector>

#include "core/state/tables.h"
#include "services/schema/bundle.h"

namespace es::api {

// Returns one report for each series and fault. Leaves out what a former manager has said about a
// channel, because nobody would withdraw it.
std::vector<schema::BundleReport> bundle_reports(const state::Tables& tables);

}  // namespace es::api
