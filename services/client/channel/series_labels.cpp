#include "services/client/channel/series_labels.h"

#include <algorithm>

#include "services/client/console/document.h"
#include "services/client/engine/change.h"

namespace es::client::channel {

namespace {

std::string value_in(const SeriesLabels::Values& values, const std::string& suffix) {
  const auto found = values.find(suffix);
  return found == values.end() ? "" : found->second;
}

}  // namespace

std::string Claim::to_text() const {
  return json::print({{"Node", node}, {"Bundle", record}, {"Deploys", deploy_count}});
}

SeriesLabels::Values SeriesLabels::values_in(const Json& cluster) const {
  Values found;
  for (const auto& [label, value] : value_at(cluster, "/Spec/Labels").items()) {
    if (label == label_) found[""] = text_of(value);
    if (label.starts_with(label_ + ".")) found[label.substr(label_.size() + 1)] = text_of(value);
  }
  return found;
}

Status SeriesLabels::read() {
  ES_TRY(const Json cluster, engine_.get("/swarm"));
  values_ = values_in(cluster);
  return {};
}

std::string SeriesLabels::at(const std::string& suffix) const { return value_in(values_, suffix); }

std::optional<Claim> SeriesLabels::claim() const {
  const auto document = json::parse(at(kClaim));
  if (!document.ok()) return std::nullopt;
  return Claim{text_at(*document, "/Node"), text_at(*document, "/Bundle"),
               number_at(*document, "/Deploys")};
}

std::optional<schema::BundleReport> SeriesLabels::report(const std::string& suffix) const {
  auto found = read_as<schema::BundleReport>(json::parse(at(suffix)));
  return found.ok() ? std::optional(std::move(*found)) : std::nullopt;
}

// The update carries the version of what `edit` has seen, so only one of two managers succeeds.
Status SeriesLabels::write(const Values& changes) {
  if (std::ranges::all_of(changes, [this](const auto& one) { return at(one.first) == one.second; }))
    return {};
  Values after;
  const auto edit = [&](Json& cluster) -> Status {
    const Values before = values_in(cluster);
    if (value_in(before, "") != at("") || value_in(before, kClaim) != at(kClaim))
      return conflict("another command has taken over these bundles");
    Json& labels = cluster["Spec"]["Labels"];
    for (const auto& [suffix, value] : changes) {
      const std::string label = suffix.empty() ? label_ : label_ + "." + suffix;
      labels[label] = value;
      if (value.empty()) labels.erase(label);
    }
    after = values_in(cluster);
    return {};
  };
  ES_CHECK(update_cluster(engine_, edit, ""));
  values_ = std::move(after);
  return {};
}

}  // namespace es::client::channel
