#include "services/cli/bundle/series_reports.h"

#include "services/cli/client/document.h"
#include "services/schema/bundle.h"

namespace es::cli::bundle {

bool remove_series_reports(Json& cluster, const std::string& name) {
  Json& labels = cluster["Spec"]["Labels"];
  const Json before = labels;
  for (const auto& [label, value] : before.items()) {
    if (label.starts_with(schema::kBundleLabelPrefix + name + ".")) labels.erase(label);
  }
  return labels.size() != before.size();
}

}  // namespace es::cli::bundle
