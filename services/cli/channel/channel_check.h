#pragma once
// ChannelCheck: one look at a channel. It decides whether the bundle is new and acceptable, and
// whether it is this manager's turn; then it downloads the bundle and has it applied.

#include <string>

#include "services/cli/channel/channels.h"
#include "services/cli/channel/remote_bundle.h"
#include "services/cli/channel/series_labels.h"

namespace es::cli::channel {

struct ThisNode {
  std::string id;  // empty unless it is a manager
  std::string host;
  std::string data_dir;
};

class ChannelCheck {
 public:
  // All references must outlive this object. `url` is that of the series `name`.
  ChannelCheck(const Console& console, EngineClient& engine, const ChannelOptions& options,
               const ThisNode& node, std::string name, registry::Url url, ChannelCache& cache);

  // A run of the timer records problems in the cluster, and is silent about what is not news.
  // Errors: kPrecondition if the bundle is refused or has failed; those of the server, the disk and
  // the daemon, which are worth another run.
  Status run();

 private:
  struct Outcome {
    enum class Kind { kPostponed, kCurrent, kApplied, kRefused, kFailed, kHasFailedBefore };
    Kind kind = Kind::kCurrent;
    std::string text;
  };

  Result<es::bundle::Header> accepted_header(const std::string& cluster_record) const;
  Status apply_on_this_node();
  Result<bool> is_window_open() const;
  Result<bool> must_wait_for(const Claim& claim);
  Status start_upgrade(const es::bundle::BundleFile& file);
  Result<Outcome> apply_claimed(const es::bundle::BundleFile& file, Claim claim);
  Result<Outcome> give_up_claim(Outcome outcome);
  Result<Outcome> download_and_apply(Claim claim);
  Result<Outcome> apply_in_cluster();
  Result<bool> report(schema::BundleFault fault, const std::string& cause);

  const Console& console_;
  EngineClient& engine_;
  const ChannelOptions& options_;
  const ThisNode& node_;
  const std::string name_;
  ChannelCache& cache_;
  RemoteBundle remote_;
  SeriesLabels labels_;
};

}  // namespace es::cli::channel
