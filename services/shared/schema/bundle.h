#pragma once
// What managers record about a series of bundles in the cluster's labels
// (docs/internals/formats/bundle.md).

#include <string>

#include "core/model/channel.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

using es::BundleFault;

// Which bundle of a series the cluster runs.
struct ChannelOverview {
  std::string name;
  uint64_t sequence = 0;       // of the bundle that runs; 0: none, or that of the site's cards
  std::string digest = {};     // of that bundle; empty: none
  uint64_t last_sequence = 0;  // of the last bundle that was tried
  BundleOutcome outcome = BundleOutcome::kNone;  // of the last bundle
  std::string cause = {};                        // why it waits or has failed
  uint64_t key_list = 0;  // the version of the list in the bundle that runs; 0: none
  std::vector<RepairRecord> repairs = {};  // the oldest first

  static constexpr auto kFields = field_list(
      field(1, "Name", &ChannelOverview::name), field(2, "Sequence", &ChannelOverview::sequence),
      field(3, "Digest", &ChannelOverview::digest),
      field(4, "LastSequence", &ChannelOverview::last_sequence),
      field(5, "Outcome", &ChannelOverview::outcome), field(6, "Cause", &ChannelOverview::cause),
      field(7, "KeyList", &ChannelOverview::key_list),
      field(8, "Repairs", &ChannelOverview::repairs));
};

// GET /channels/volumes returns a list of these, one for each copy that tasks use.
struct ReportedVolume {
  std::string name;  // with the mark that `bundle create --repair` needs: "shop_db@3fa9c1.1.0.7e"
  std::string node;  // the host name of its board
  bool is_stranded = false;  // that board is down, or lacks it
  std::string mirror = {};   // the host name of a board with a complete mirror

  static constexpr auto kFields =
      field_list(field(1, "Name", &ReportedVolume::name), field(2, "Node", &ReportedVolume::node),
                 field(3, "Stranded", &ReportedVolume::is_stranded),
                 field(4, "Mirror", &ReportedVolume::mirror));
};

// Why the cluster does not run the bundle of a channel.
struct BundleReport {
  std::string name;  // of the series
  // `failed`: the cluster has tried the bundle. `refused`: a manager does not accept the file.
  // `unreachable`: many attempts in a row have not come to an end. `pending`: the first board of a
  // site has not applied its bundle yet. `waiting`: the site lacks something, and tries again.
  // `node kept`: a node that the bundle should remove was not down. `not repaired`: one of its
  // repairs was refused, or has failed.
  BundleFault fault = BundleFault::kFailed;
  std::string cause;
  std::string node;  // the host name of the manager that reports it

  static constexpr auto kFields =
      field_list(field(1, "Name", &BundleReport::name), field(2, "Fault", &BundleReport::fault),
                 field(3, "Cause", &BundleReport::cause), field(4, "Node", &BundleReport::node));
};

}  // namespace es::schema
