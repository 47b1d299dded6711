#pragma once
// SeriesLabels: the labels in which the managers agree about one series of bundles: which bundle was
// the last, who works on the next, and what has gone wrong (docs/formats/bundle.md).

#include <map>
#include <optional>
#include <string>

#include "services/client/engine/engine_client.h"
#include "services/shared/schema/bundle.h"

namespace es::client::channel {

// One manager's right to download a bundle and to submit it. The leader ends it with the release.
struct Claim {
  std::string node;          // the ID of the holder
  std::string record;        // of the bundle: "SEQUENCE DIGEST"
  int64_t deploy_count = 0;  // how often a manager has begun to install the downloaded file

  std::string to_text() const;
};

class SeriesLabels {
 public:
  // By what follows the name of the series and a dot; "" is the label of the series itself.
  using Values = std::map<std::string, std::string>;
  static constexpr const char* kClaim = "claim";

  SeriesLabels(EngineClient& engine, const std::string& name)
      : engine_(engine), label_(kBundleLabelPrefix + name) {}

  // Errors: those of the daemon.
  Status read();

  // These are from the last read() or write(). Empty: there is no such label.
  const Values& values() const { return values_; }
  std::string at(const std::string& suffix) const;
  std::optional<Claim> claim() const;
  std::optional<schema::BundleReport> report(const std::string& suffix) const;

  // Sets these labels, and removes those with an empty value. Does nothing if they have these
  // values. Errors: kConflict if the claim or the last bundle has changed since; those of the daemon.
  Status write(const Values& changes);

 private:
  Values values_in(const Json& cluster) const;

  EngineClient& engine_;
  const std::string label_;
  Values values_;
};

}  // namespace es::client::channel
