#include "services/daemon/alerting/receiver_lookup.h"

namespace es::daemon {

namespace {

constexpr Duration kReceiverLookupTimeout = seconds(5);

// Returns the host to which this node would connect. A proxy looks up the receiver itself.
Result<std::string> first_hop(const AlertReceiver& receiver, const registry::Proxies& proxies) {
  ES_TRY(const registry::Url url, registry::Url::parse(receiver.url));
  ES_TRY(const std::optional<registry::Url> proxy, proxies.proxy_for(url));
  return proxy.value_or(url).host;
}

}  // namespace

void ReceiverLookup::update(const AlertSettings& settings) {
  std::set<std::string> hosts;
  for (const AlertReceiver& receiver : settings.receivers) {
    const auto host = first_hop(receiver, node_.settings.registries.proxies);
    if (host.ok() && !is_numeric_ip(*host)) hosts.insert(*host);
  }
  if (hosts == hosts_) return;
  hosts_ = std::move(hosts);
  backoff_.reset();
  start();
}

void ReceiverLookup::start() {
  timer_.cancel();
  if (jobs_.count() > 0) jobs_.cancel(job_);
  if (hosts_.empty()) return;
  job_ = jobs_.start(
      [hosts = hosts_, resolver = node_.settings.registries.resolver](const loop::Job& job) {
        Status status;
        for (const std::string& host : hosts) {
          const auto found = resolver.resolve(host, kReceiverLookupTimeout, job.cancellation());
          if (!found.ok()) status = found.error();
        }
        return status;
      },
      [this](const Status& found) { timer_.after(found.ok() ? kInterval : backoff_.next()); });
}

}  // namespace es::daemon
