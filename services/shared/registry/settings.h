#pragma once
// Settings: how this node reaches registries.

#include <string>
#include <vector>

#include "core/base/time.h"
#include "platform/linux/dns/resolver.h"
#include "services/shared/registry/url.h"

namespace es::registry {

struct Settings {
  std::string certificates_dir = "/etc/edgeswarm/certs.d";  // has a directory for each "host:port"
  std::vector<std::string> insecure;                        // patterns of is_host_in()
  std::vector<Url> mirrors;                                 // of docker.io
  Proxies proxies;
  // Limit for a server that makes no progress (see http_client::Request). Must be long enough
  // for a slow uplink; a stalled download is retried only after it.
  Duration timeout = seconds(30);
  dns::Resolver resolver = {};

  // True if plain HTTP and any certificate are accepted for `url`. As with Docker, this includes
  // the node itself.
  bool is_insecure(const Url& url) const {
    for (const std::string& pattern : insecure) {
      if (is_host_in(url, pattern)) return true;
    }
    return url.is_loopback();
  }
};

}  // namespace es::registry
