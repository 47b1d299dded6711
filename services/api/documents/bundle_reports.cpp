#include "services/api/documents/bundle_reports.h"

#include <algorithm>

#include "core/base/text.h"
#include "services/json/json.h"
#include "services/json/read.h"

namespace es::api {

std::vector<schema::BundleReport> bundle_reports(const state::Tables& tables) {
  std::vector<schema::BundleReport> reports;
  const auto cluster = tables.cluster();
  if (!cluster) return reports;
  for (const auto& [label, value] : cluster->spec.labels) {
    if (!label.starts_with(kBundleLabelPrefix)) continue;
    const std::string suffix = label.substr(label.rfind('.') + 1);
    const auto node = tables.node(NodeId::parse(suffix).value_or(NodeId()));
    const auto [series, rest] =
        cut_at(std::string_view(label).substr(std::string_view(kBundleLabelPrefix).size()), '.');
    if (rest == kBundleFailureSuffix)
      reports.push_back({std::string(series), schema::BundleFault::kFailed, value, {}});
    if (!node || !node->manager) continue;
    const auto document = json::parse(value);
    schema::BundleReport report;
    if (!document.ok() || !json::read(*document, report, json::Path::lenient()).ok()) continue;
    if (std::ranges::none_of(reports, [&](const schema::BundleReport& other) {
          return other.name == report.name && other.fault == report.fault;
        }))
      reports.push_back(std::move(report));
  }
  return reports;
}

}  // namespace es::api
