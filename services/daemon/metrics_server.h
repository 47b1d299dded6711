#pragma once
// MetricsServer: serves GET /metrics, and nothing else, at the TCP address of `metrics-addr`. Its
// clients are not authenticated, so what they can cost is limited.

#include <memory>
#include <optional>
#include <string>

#include "core/base/backoff.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/resources.h"
#include "services/shared/http/server.h"

namespace es::daemon {

class MetricsServer final : private http::Handler {
 public:
  // What the arguments refer to outlives this object. is_closed() must hold before it is destroyed.
  MetricsServer(const Resources& resources, const api::Backends& backends)
      : node_(resources), backends_(backends) {}

  // Listens, if the settings have an address. If that fails, as before DHCP has finished, the host
  // has a warning until a later attempt succeeds.
  void open();
  // See http::Server for these two.
  void close();
  bool is_closed() const { return server_ == nullptr || server_->is_closed(); }

 private:
  std::unique_ptr<http::BodySink> stream(const http::Request& head,
                                         const http::Responder& responder) override;
  void handle(http::Request request, http::Responder responder) override;

  const Resources& node_;
  const api::Backends backends_;
  std::unique_ptr<http::Server> server_;  // null until it listens
  std::string warning_;                   // of the last attempt to listen
  // A board that has just got its address misses at most one scrape.
  Backoff backoff_{milliseconds(250), seconds(10)};
  loop::Timer retry_timer_{node_.loop, [this] { open(); }};
  std::optional<http::Response> cached_;
  loop::Timer cache_timer_{node_.loop, [this] { cached_.reset(); }};
};

}  // namespace es::daemon
