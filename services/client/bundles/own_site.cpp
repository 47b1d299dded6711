#include "services/client/bundles/own_site.h"

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "services/client/console/document.h"
#include "services/shared/bundle/sealing.h"
#include "services/shared/schema/site.h"

namespace es::client::bundles {

OwnSite OwnSite::read(EngineClient& engine, const std::string& configured_name) {
  const auto site = read_as<schema::SiteDocument>(engine.get(kSiteTarget)).value_or({});
  OwnSite own{site.name, site.cluster_id, ""};
  if (own.name.empty()) own.name = configured_name;
  if (own.name.empty()) own.name = site.cluster_id;
  if (const std::string key = from_base64(site.public_key).value_or(""); !key.empty())
    own.public_part = bundle::Recipient{own.name, key}.to_string();
  return own;
}

Status check_own_site(EngineClient& engine, const std::string& configured_name,
                      const bundle::Manifest& manifest, const std::string& subject) {
  if (manifest.site.empty()) return {};
  const auto [name, cluster_id, public_part] = OwnSite::read(engine, configured_name);
  // The ID stays valid, so that a site can get its first name while a bundle is on its way.
  if (manifest.site == name || manifest.site == cluster_id) return {};
  const std::string start = subject + " is for the site " + one_line(manifest.site);
  if (name.empty())
    return unavailable(start +
                       ", and this node does not know its own; use a running manager, or add "
                       "site-name to edgeswarm.conf");
  if (name == cluster_id)
    return invalid(start +
                   ", and this cluster has no name; if it is that site, run `edgeswarm site key "
                   "--name " +
                   one_line(manifest.site) + "`");
  return invalid(start + ", but this is " + name + "; use the file that was made for " + name);
}

void adopt_site_name(const std::string& endpoint, const std::string& configured_name) {
  if (configured_name.empty()) return;
  EngineClient engine(endpoint);
  const auto site = read_as<schema::SiteDocument>(engine.get(kSiteTarget));
  if (site.ok() && site->name.empty())
    (void)engine.post(kSiteTarget + query({{"name", configured_name}}));
}

}  // namespace es::client::bundles
