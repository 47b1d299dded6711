#pragma once
// Metrics in Prometheus format ("Exposition formats", text, version 0.0.4).

#include <string>
#include <vector>

#include "services/api/backends.h"

namespace es::api {

// Groups metrics by name, and writes the help once for each name.
std::string metrics_text(std::vector<Metric> metrics);

}  // namespace es::api
