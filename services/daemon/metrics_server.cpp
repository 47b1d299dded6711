#include "services/daemon/metrics_server.h"

#include <utility>

#include "services/daemon/api/metrics.h"

namespace es::daemon {

namespace {

// Enough for a pair of Prometheus servers and a few people. A connection can hold a request head, a
// buffer of input and a response.
constexpr size_t kMaxScrapers = 8;
// Frees the connection of a silent client. It is none of the usual scrape intervals, so that a
// connection is not closed just when the next request arrives.
constexpr Duration kScraperTimeout = seconds(8);
// Collecting reads several files for each task, on the loop. However many requests arrive, it
// happens once in this time. Must stay below the shortest usual scrape interval, a second.
constexpr Duration kMetricsTtl = milliseconds(900);

}  // namespace

void MetricsServer::open() {
  http::ServerOptions options;
  options.address = node_.settings.metrics_address;
  if (options.address.empty()) return;
  options.max_connections = kMaxScrapers;
  options.timeouts.idle_ms = kScraperTimeout.ms();
  auto opened = http::Server::open(node_.loop, std::move(options), *this);
  const std::string warning = opened.ok()
                                  ? ""
                                  : "metrics are not served yet: " + opened.error().message +
                                        "; if this lasts, change metrics-addr";
  if (warning != warning_) node_.host.withdraw_warning(std::exchange(warning_, warning));
  if (!opened.ok()) {
    node_.host.warn(warning);
    return retry_timer_.after(backoff_.next());
  }
  server_ = std::move(opened).value();
  node_.log.info("metrics listening", {{"address", server_->address().to_string()}});
}

void MetricsServer::close() {
  retry_timer_.cancel();
  if (server_) server_->close();
}

// Responding here keeps the server from collecting the body in memory.
std::unique_ptr<http::BodySink> MetricsServer::stream(const http::Request&,
                                                      const http::Responder& responder) {
  responder.send(http::error_response(413, "this port takes no request with a body"));
  return nullptr;
}

void MetricsServer::handle(http::Request request, http::Responder responder) {
  if (request.target.path != "/metrics")
    return responder.send(http::error_response(404, "this port serves only GET /metrics"));
  if (request.method != "GET") {
    http::Response refusal = http::error_response(405, "this port serves only GET /metrics");
    refusal.headers.push_back({"Allow", "GET"});
    return responder.send(std::move(refusal));
  }
  if (!cached_) {
    cached_ = api::metrics_response(backends_);
    cache_timer_.after(kMetricsTtl);
  }
  responder.send(*cached_);
}

}  // namespace es::daemon
