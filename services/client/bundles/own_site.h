#pragma once
// OwnSite: the site to which a node belongs, and so the bundles that it takes.

#include <string>

#include "services/client/engine/engine_client.h"
#include "services/shared/bundle/manifest.h"

namespace es::client::bundles {

constexpr const char* kSiteTarget = "/edgeswarm/v1/site";

struct OwnSite {
  // The cluster's name for itself, or else the board's site-name, or else the cluster's ID. It is
  // empty on a node that is no running manager and has no such setting.
  std::string name;
  std::string cluster_id;   // These two are empty unless the node is a running manager.
  std::string public_part;  // The line of SITE.pub, without a line feed.

  // Asks the daemon. `configured_name` is the board's setting site-name, and may be empty.
  static OwnSite read(EngineClient& engine, const std::string& configured_name);
};

// Accepts a bundle for this site or for all sites. The message begins with `subject`. Errors:
// kInvalid if it is for another site; kUnavailable if the node cannot tell.
Status check_own_site(EngineClient& engine, const std::string& configured_name,
                      const bundle::Manifest& manifest, const std::string& subject);

// Gives a cluster without a name that of the board's settings, so that all managers, `upgrade` and
// alerts use it. A failure is ignored, because OwnSite falls back on the setting.
void adopt_site_name(const std::string& endpoint, const std::string& configured_name);

}  // namespace es::client::bundles
