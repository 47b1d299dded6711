// site key: the public key to which a site's bundles are sealed
// (docs/internals/design/bundles.md#sealing).

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/model/site.h"
#include "services/client/bundles/own_site.h"
#include "services/client/cli/args/syntax.h"
#include "services/client/cli/commands/all.h"
#include "services/client/console/document.h"
#include "services/shared/bundle/sealing.h"
#include "services/shared/schema/site.h"

namespace es::client::cli {

Result<int> site_key(Call& call) {
  std::string name;
  bool rotates = false;
  Syntax syntax(call, {"site key --name shop-7 > shop-7.pub", "site key --rotate > shop-7.pub"});
  syntax.value("name", "NAME", "Give the site this name, for its bundles, alerts and reports",
               [&name](const std::string& text) { return check_site_name(name = text); });
  syntax.flag(rotates, "rotate", "Replace the key; the old one works until the new one is used");
  if (const auto code = syntax.parse()) return *code;

  EngineClient engine(call.endpoint);
  ES_TRY(const auto before, read_as<schema::SiteDocument>(engine.get(bundles::kSiteTarget)));
  schema::SiteDocument site = before;
  if (rotates || !name.empty() || before.public_key.empty()) {
    const std::string change = query({{"name", name}, {"rotate", rotates ? "1" : ""}});
    ES_TRY(site, read_as<schema::SiteDocument>(engine.post(bundles::kSiteTarget + change)));
  }
  const bundle::Recipient own{site.name.empty() ? site.cluster_id : site.name,
                              from_base64(site.public_key).value_or("")};
  call.console.out(one_line(own.to_string()) + "\n");
  if (site.name.empty())
    call.console.err("The site has no name, so the cluster's ID stands in; --name gives it one.\n");
  if (!before.name.empty() && before.name != site.name)
    call.console.warn("WARNING: the site now refuses bundles for " + one_line(before.name) + "\n");
  if (rotates)
    call.console.err(
        "The old key is erased when the site opens a bundle for the new one.\n"
        "Take a new backup; earlier ones have only the old key.\n");
  return kExitSuccess;
}

}  // namespace es::client::cli
