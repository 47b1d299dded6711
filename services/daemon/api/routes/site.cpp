// /edgeswarm/v1/site: the name and the key of the site (docs/internals/design/bundles.md#sealing).
// No response has a private key.

#include "services/shared/schema/site.h"

#include "core/base/base64.h"
#include "platform/linux/crypto/hpke.h"
#include "platform/linux/layers/byte_source.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/config/site_secret.h"
#include "services/shared/json/write.h"

namespace es::daemon::api {

namespace {

Result<state::Ref<Cluster>> row_with_site(const Call& call) {
  if (const state::Ref<Cluster> cluster = call.cluster.cluster_row()) return cluster;
  return unavailable("this manager does not have the state of the cluster yet; try again");
}

void show_site(const CallPtr& call) {
  ES_REPLY_TRY(const auto cluster, call, row_with_site(*call));
  const SiteIdentity& site = cluster->site;
  call->reply(json::write(
      schema::SiteDocument{site.name, cluster->id.to_string(),
                           site.keys.empty() ? "" : base64(site.keys.back().public_key)}));
}

// A site without a key gets one, even without ?rotate=1.
void change_site(const CallPtr& call) {
  ES_REPLY_TRY(const auto cluster, call, row_with_site(*call));
  orchestrator::UpdateSite command{.name = std::string(call->query("name"))};
  if (call->flag("rotate") || cluster->site.keys.empty())
    command.fresh_key = config::generate_site_key();
  submit_then(call, std::move(command), [call](const auto&) { show_site(call); });
}

// The body is a sealed part of a bundle, and the response is its content. ?key= is the digest of the
// public key, and ?info= is from bundle::seal_info(). The client has checked the signature.
void open_sealed_part(const CallPtr& call) {
  ES_REPLY_TRY(const auto cluster, call, row_with_site(*call));
  const std::vector<SiteKey>& keys = cluster->site.keys;
  const auto key = std::ranges::find_if(keys, [&](const SiteKey& one) {
    return layers::digest_of(one.public_key) == call->query("key");
  });
  if (key == keys.end())
    return call->fail(
        invalid("the bundle is sealed to a key that this site does not have; make it "
                "again with the one from `edgeswarm site key`, or from the site's report"));
  Result<std::string> content =
      crypto::hpke::open(key->private_key, {call->query("info")}, call->request.body);
  if (!content.ok())
    return call->fail(
        invalid("the bundle has a part that was sealed for another bundle or signer; "
                "make it again with `edgeswarm bundle create`"));
  http::Response response{200, {{"Content-Type", "application/json"}}, std::move(*content)};
  if (key == keys.begin()) return call->responder.send(std::move(response));
  submit_then(call, orchestrator::UpdateSite{.used_key = key->public_key},
              [call, response](const auto&) { call->responder.send(response); });
}

constexpr std::array kSiteRoutes{
    Route{"GET", "/edgeswarm/v1/site", Access::kManager, show_site},
    Route{"POST", "/edgeswarm/v1/site", Access::kLinearizable, change_site},
    Route{"POST", "/edgeswarm/v1/site/open", Access::kLinearizable, open_sealed_part},
};

}  // namespace

std::span<const Route> site_routes() { return kSiteRoutes; }

}  // namespace es::daemon::api
