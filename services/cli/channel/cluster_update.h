#pragma once
// ClusterUpdate: takes a bundle that this manager has claimed to its end: applied, or failed and
// undone. Each phase is recorded in the claim first, so any manager can go on after a power cut.

#include <optional>
#include <string>

#include "services/cli/bundle/installer.h"
#include "services/cli/channel/series_labels.h"

namespace es::cli::channel {

class ClusterUpdate {
 public:
  // All references must outlive this object. `claim` names this node, and `host` is its host name.
  ClusterUpdate(const Console& console, EngineClient& engine, SeriesLabels& labels,
                std::string series, std::string host, Claim claim)
      : console_(console),
        engine_(engine),
        labels_(labels),
        series_(std::move(series)),
        host_(std::move(host)),
        claim_(std::move(claim)) {}

  // Why the bundle has failed; nothing if it is applied. After an error, the claim remains.
  using Verdict = Result<std::optional<std::string>>;

  // Deploys the stacks of `file` and waits for them, or starts the upgrade to its programs.
  Verdict apply(const es::bundle::BundleFile& file, bundle::InstallOptions options);
  // Goes on without the file. A deploy that has not ended counts as failed. Pre: it has begun.
  Verdict resume();

 private:
  Status enter(Phase phase);
  Status check_managers();
  Status upgrade(const es::bundle::BundleFile& file);
  Verdict verify();
  Verdict succeed();
  Verdict fail(const std::string& cause);
  std::string failure_report(const std::string& cause) const;

  const Console& console_;
  EngineClient& engine_;
  SeriesLabels& labels_;
  const std::string series_;
  const std::string host_;
  Claim claim_;
};

}  // namespace es::cli::channel
