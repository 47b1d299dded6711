#pragma once
// Download: the response to one HTTP/1.1 request, read with libcurl as it is needed. Does not follow
// redirects. Blocks, so never use it on the loop's thread.

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "platform/linux/http_client/request.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/cancellation.h"

struct curl_slist;

namespace es::http_client {

class TlsBackend;

// Keeps up to four idle connections. It is a multi handle of libcurl, created by the first request.
// A download takes it, and puts it back when the response has ended.
struct ConnectionPool {
  std::shared_ptr<void> multi;
  // The addresses by host, so that the requests of one pull share their lookups.
  std::map<std::string, std::vector<std::string>> addresses;
  Instant addresses_expire_at;
};

class Download final : public layers::ByteSource {
 public:
  // Sends `request`, and reads the head of a 2xx response, or all of another one. `pool` and
  // `cancellation` must outlive the download. Errors (also of next()): kUnavailable and kTimeout,
  // which are worth another attempt; kCorrupt if the server does not speak HTTP or TLS; kLimit;
  // kPrecondition (cancelled); those of TlsBackend.
  static Result<std::unique_ptr<Download>> start(const Request& request, ConnectionPool& pool,
                                                 const os::Cancellation& cancellation);
  ~Download() override;

  int status() const { return status_; }
  bool is_ok() const { return status_ / 100 == 2; }
  // The value of the first header with this name, in any case; empty if there is none.
  std::string header(const char* name) const;
  // Returns the body. Unless is_ok(), the first call returns all of it, and does not fail.
  Result<std::string_view> next() override;

 private:
  Download(const Request& request, ConnectionPool& pool, const os::Cancellation& cancellation);
  void set_options();
  void set_callbacks();
  Status set_addresses();
  Status read_head();
  Status receive();
  Status on_header(std::string_view line);
  Status on_body(std::string_view bytes);
  Status result_from(int curl_code) const;
  Error error_from(int curl_code) const;

  const Request request_;
  ConnectionPool& pool_;
  const os::Cancellation& cancellation_;
  std::unique_ptr<TlsBackend> tls_;
  int status_ = 0;  // 0 until the head is complete
  size_t head_bytes_ = 0;
  std::string body_;  // not returned yet
  std::string chunk_;
  Duration waited_;               // since the timeout restarted
  size_t received_bytes_ = 0;     // since the timeout restarted
  std::optional<Status> result_;  // set when the transfer has ended
  std::array<char, 256> error_text_{};
  std::shared_ptr<curl_slist> headers_;
  std::shared_ptr<curl_slist> proxy_headers_;
  std::shared_ptr<curl_slist> addresses_;
  std::shared_ptr<void> multi_;
  std::shared_ptr<void> easy_;  // last, because it refers to the other members
};

}  // namespace es::http_client
