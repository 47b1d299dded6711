#pragma once
// LogProxy: passes the output of services from the daemon to the dashboard's pages.

#include <string>
#include <utility>

#include "platform/linux/loop/jobs.h"
#include "services/http/responder.h"

namespace es::cli {

class LogProxy {
 public:
  // Each stream takes a thread, and a connection to the daemon.
  static constexpr size_t kMaxStreams = 8;

  LogProxy(loop::Post post, std::string endpoint)
      : endpoint_(std::move(endpoint)), jobs_(std::move(post), kMaxStreams) {}

  // Streams the last lines of a service and all further ones in Docker's format, with timestamps and
  // details, until the page or the daemon closes the connection.
  void follow(std::string_view service_id, const http::Responder& responder);

 private:
  std::string endpoint_;
  loop::Jobs jobs_;
};

}  // namespace es::cli
