// site ls: one table from the reports of many sites (docs/internals/design/bundles.md#reports).

#include <algorithm>

#include "core/base/amount.h"
#include "core/model/volume_mirror.h"
#include "services/client/cli/args/common_flags.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/listing.h"
#include "services/client/fleet/site_list.h"

namespace es::client::cli {

namespace {

// Reports alone do not tell a site that has missed its own file from one that is pinned.
void warn_of_uncompared_sites(const Console& console, const std::vector<fleet::SiteRow>& sites) {
  const auto count = std::ranges::count_if(sites, [](const fleet::SiteRow& site) {
    return !site.has_bundle && site.state > fleet::SiteState::kBehind;
  });
  if (count == 0) return;
  console.warn("WARNING: cannot tell whether " + std::to_string(count) +
               (count == 1 ? " site is" : " sites are") +
               " behind. Name the directory with each\nSITE.bundle in --bundles.\n");
}

}  // namespace

Result<int> site_ls(Call& call) {
  fleet::SiteListOptions options;
  std::string format;
  Syntax syntax(call, {"site ls --bundles www www/reports", "site ls /media/stick"});
  syntax.text(options.bundle_directory, "bundles", "DIR",
              "Compare each site with DIR/SITE.bundle (default: DIRECTORY)");
  syntax.value("silent-after", "DURATION", "A site with an older report is silent (default 3h)",
               parse_into(options.silence_timeout, parse_duration));
  declare_format(syntax, format);
  auto& paths = syntax.arguments(1, 1);
  if (const auto code = syntax.parse()) return *code;

  options.report_directory = paths[0];
  if (options.bundle_directory.empty()) options.bundle_directory = paths[0];
  options.now = call.console.now();
  ES_TRY(const std::vector<fleet::SiteRow> sites, fleet::list_sites(options));
  if (sites.empty()) return not_found(paths[0] + " has no reports; their names must be SITE.json");
  Listing listing;
  listing.columns = {{"Site", "SITE", true, 20},
                     {"State", "STATE"},
                     {"Age", "AGE"},
                     {"Sequence", "SEQUENCE", true, 12},
                     {"Version", "VERSION", true, 8},
                     {"Nodes", "NODES"},
                     {"KeyList", "KEY LIST", false},
                     {"Problem", "PROBLEM", true, 20, true}};
  for (const fleet::SiteRow& site : sites) {
    listing.rows.push_back({site.name, std::string(to_string(site.state)),
                            site.age ? age_text(*site.age) : "", site.sequence, site.version,
                            site.nodes, site.key_list, site.cause});
    listing.notes.push_back(site.cause);
  }
  ES_CHECK(listing.print(call.console, format));
  warn_of_uncompared_sites(call.console, sites);
  return sites.front().state <= fleet::SiteState::kBroken ? kExitFailure : kExitSuccess;
}

}  // namespace es::client::cli
