#include "platform/linux/http_client/download.h"

#include <curl/curl.h>

#include <cerrno>

#include "core/base/text.h"
#include "core/model/address.h"
#include "platform/linux/http_client/tls_backend.h"
#include "platform/linux/os/os_error.h"

namespace es::http_client {

namespace {

// All header lines together, with those of 1xx responses and trailers. Equal to the limit of our
// own server; libcurl's is 300 KiB.
constexpr size_t kMaxHeadBytes = 64 << 10;
// The body of a response that is not 2xx is kept in memory. It holds little more than a message.
constexpr size_t kMaxErrorBodyBytes = 256 << 10;
// The timeout restarts only after this much data, so that a server cannot hold a connection by
// sending single bytes. libcurl's speed limit would also count the time that the reader takes.
constexpr size_t kMinProgressBytes = 4 << 10;
// The longest wait before a cancellation is noticed; as in os::Cancellation.
constexpr int kPollIntervalMs = 50;
constexpr Duration kAddressLifetime = minutes(1);  // as in libcurl

Error not_http() { return corrupt("the server's response is not valid HTTP"); }

std::string address_of(const Endpoint& endpoint) {
  return SocketAddress{endpoint.host, endpoint.port}.to_string();
}

std::string origin_of(const Endpoint& endpoint) {
  return (endpoint.is_secure ? "https://" : "http://") + address_of(endpoint);
}

std::shared_ptr<curl_slist> make_list(const std::vector<std::string>& lines) {
  curl_slist* list = nullptr;
  for (const std::string& line : lines) {
    list = curl_slist_append(list, line.c_str());
    ES_ASSERT(list != nullptr);
  }
  return {list, curl_slist_free_all};
}

// Fails only without memory, or if toolchains/third_party/curl_config.h disables the option.
template <class T>
void set_option(const std::shared_ptr<void>& easy, CURLoption option, T value) {
  const CURLcode code = curl_easy_setopt(easy.get(), option, value);
  ES_ASSERT(code == CURLE_OK);
}

template <class T>
T get_info(const std::shared_ptr<void>& easy, CURLINFO name) {
  T value = 0;
  curl_easy_getinfo(easy.get(), name, &value);
  return value;
}

// libcurl's own sockets would be inherited by the programs that the daemon starts.
curl_socket_t open_socket(void*, curlsocktype, curl_sockaddr* address) noexcept {
  return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

}  // namespace

Result<std::unique_ptr<Download>> Download::start(const Request& request, ConnectionPool& pool,
                                                  const os::Cancellation& cancellation) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  ES_ASSERT(initialized == CURLE_OK);
  std::unique_ptr<Download> download(new Download(request, pool, cancellation));
  Status head = download->read_head();
  // mbedTLS 3.6.6, which setup takes if sid is missing, offers RSA-PSS for TLS 1.3, but refuses it
  // from a server that selects TLS 1.2. Such a server needs a connection that offers only TLS 1.2.
  if (!head.ok() && head.error().code == Errc::kUnsupported) {
    download.reset(new Download(request, pool, cancellation));
    for (const CURLoption option : {CURLOPT_SSLVERSION, CURLOPT_PROXY_SSLVERSION})
      set_option(download->easy_, option, long{CURL_SSLVERSION_MAX_TLSv1_2});
    head = download->read_head();
  }
  ES_CHECK(head);
  return download;
}

Download::Download(const Request& request, ConnectionPool& pool,
                   const os::Cancellation& cancellation)
    : request_(request),
      pool_(pool),
      cancellation_(cancellation),
      headers_(make_list(request.headers)),
      proxy_headers_(make_list(request.proxy_headers)),
      multi_(std::move(pool.multi)),
      easy_(curl_easy_init(), curl_easy_cleanup) {
  if (!multi_) multi_.reset(curl_multi_init(), curl_multi_cleanup);
  ES_ASSERT(multi_ && easy_);
  curl_multi_setopt(multi_.get(), CURLMOPT_MAXCONNECTS, 4L);
  set_options();
  set_callbacks();
}

Download::~Download() = default;

void Download::set_options() {
  static_assert(sizeof error_text_ >= CURL_ERROR_SIZE);
  set_option(easy_, CURLOPT_ERRORBUFFER, error_text_.data());
  set_option(easy_, CURLOPT_URL, (origin_of(request_.server) + request_.target).c_str());
  set_option(easy_, CURLOPT_PATH_AS_IS, 1L);  // the URL may be signed
  set_option(easy_, CURLOPT_USERAGENT, "edgeswarm");
  set_option(easy_, CURLOPT_HTTPHEADER, headers_.get());
  if (!request_.form.empty()) set_option(easy_, CURLOPT_POSTFIELDS, request_.form.c_str());
  if (request_.is_put) set_option(easy_, CURLOPT_CUSTOMREQUEST, "PUT");
  // Empty strings keep libcurl from reading the environment.
  set_option(easy_, CURLOPT_PROXY, request_.proxy ? origin_of(*request_.proxy).c_str() : "");
  set_option(easy_, CURLOPT_NOPROXY, "");
  set_option(easy_, CURLOPT_PROXYHEADER, proxy_headers_.get());
  set_option(easy_, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  set_option(easy_, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>((request_.timeout / 2).ms()));
  set_option(easy_, CURLOPT_SSL_SESSIONID_CACHE, 0L);
  set_option(easy_, CURLOPT_NOSIGNAL, 1L);
  // A system's libcurl may prefer HTTP/2.
  set_option(easy_, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
}

void Download::set_callbacks() {
  // Ends the transfer if a callback has failed.
  static constexpr auto fails = [](Download* self, const Status& status) {
    if (!status.ok()) self->result_ = status;
    return !status.ok();
  };
  const curl_write_callback read_header = [](char* bytes, size_t, size_t size,
                                             void* data) -> size_t {
    auto* self = static_cast<Download*>(data);
    return fails(self, self->on_header({bytes, size})) ? CURL_WRITEFUNC_ERROR : size;
  };
  const curl_write_callback read_body = [](char* bytes, size_t, size_t size, void* data) -> size_t {
    auto* self = static_cast<Download*>(data);
    return fails(self, self->on_body({bytes, size})) ? CURL_WRITEFUNC_ERROR : size;
  };
  set_option(easy_, CURLOPT_HEADERFUNCTION, read_header);
  set_option(easy_, CURLOPT_WRITEFUNCTION, read_body);
  set_option(easy_, CURLOPT_OPENSOCKETFUNCTION, open_socket);
  for (const CURLoption option : {CURLOPT_HEADERDATA, CURLOPT_WRITEDATA})
    set_option(easy_, option, static_cast<void*>(this));
}

// libcurl gets the addresses, so that it never looks up a name itself.
Status Download::set_addresses() {
  const Endpoint& first = request_.proxy ? *request_.proxy : request_.server;
  if (is_numeric_ip(first.host)) return {};
  if (os::steady_now() >= pool_.addresses_expire_at) {
    pool_.addresses.clear();
    pool_.addresses_expire_at = os::steady_now() + kAddressLifetime;
  }
  std::vector<std::string>& addresses = pool_.addresses[first.host];
  if (addresses.empty()) {
    ES_TRY(addresses, request_.resolver.resolve(first.host, request_.timeout / 4, cancellation_));
  }
  addresses_ = make_list({address_of(first) + ":" + joined_with(addresses, ",")});
  set_option(easy_, CURLOPT_RESOLVE, addresses_.get());
  return {};
}

Status Download::read_head() {
  ES_CHECK(set_addresses());
  ES_TRY(tls_, TlsBackend::attach(easy_.get(), request_));
  const CURLMcode added = curl_multi_add_handle(multi_.get(), easy_.get());
  ES_ASSERT(added == CURLM_OK);
  while (!is_ok() && !result_) ES_CHECK(receive());
  if (!is_ok()) ES_CHECK(*result_);
  if (status_ == 0) return connection_closed();  // libcurl accepts a head without its end
  tls_->on_response();
  return {};
}

// The bytes before an error are returned first, so that a download can resume after them.
Result<std::string_view> Download::next() {
  while (body_.empty() && !result_) ES_CHECK(receive());
  if (body_.empty()) ES_CHECK(*result_);
  chunk_.swap(body_);
  body_.clear();
  return std::string_view(chunk_);
}

// libcurl reads only in here, and at most eleven times 16 KiB. That is the back-pressure.
Status Download::receive() {
  ES_CHECK(cancellation_.check());
  if (received_bytes_ >= kMinProgressBytes) {
    received_bytes_ = 0;
    waited_ = {};
  }
  if (waited_ > request_.timeout)
    return Error{Errc::kTimeout, "the server does not answer, or is too slow"};
  const Instant start = os::steady_now();
  int count = 0;
  CURLMcode code = curl_multi_poll(multi_.get(), nullptr, 0, kPollIntervalMs, nullptr);
  if (code == CURLM_OK) code = curl_multi_perform(multi_.get(), &count);
  if (code != CURLM_OK) return unavailable(curl_multi_strerror(code));
  waited_ = waited_ + (os::steady_now() - start);
  const CURLMsg* done = curl_multi_info_read(multi_.get(), &count);
  if (done == nullptr) return {};
  if (!result_) result_ = result_from(done->data.result);
  curl_multi_remove_handle(multi_.get(), easy_.get());
  pool_.multi = std::move(multi_);
  return {};
}

Status Download::on_header(std::string_view line) {
  received_bytes_ += line.size();
  head_bytes_ += line.size();
  if (head_bytes_ > kMaxHeadBytes) return not_http();
  const auto status = static_cast<int>(get_info<long>(easy_, CURLINFO_RESPONSE_CODE));
  if (status >= 200 && (line == "\r\n" || line == "\n")) status_ = status;
  return {};
}

Status Download::on_body(std::string_view bytes) {
  received_bytes_ += bytes.size();
  if (!is_ok() && body_.size() + bytes.size() > kMaxErrorBodyBytes)
    return over_limit("the server's response is too long");
  body_ += bytes;
  return {};
}

std::string Download::header(const char* name) const {
  curl_header* found = nullptr;
  const CURLHcode code = curl_easy_header(easy_.get(), name, 0, CURLH_HEADER, -1, &found);
  return code == CURLHE_OK ? found->value : "";
}

// libcurl calls it an error if TLS ends without close_notify. As with Docker, that ends a body
// without a length.
Status Download::result_from(int curl_code) const {
  if (curl_code == CURLE_OK) return {};
  if (!tls_->is_end_of_stream(curl_code, error_text_.data())) return error_from(curl_code);
  const bool has_length = !header("Content-Length").empty() || !header("Transfer-Encoding").empty();
  return has_length ? connection_closed() : Status();
}

Error Download::error_from(int curl_code) const {
  const Endpoint& first = request_.proxy ? *request_.proxy : request_.server;
  if (auto error = tls_->error_from(curl_code, error_text_.data())) return *error;
  if (const long status = get_info<long>(easy_, CURLINFO_HTTP_CONNECTCODE); status >= 300)
    return unavailable("the proxy " + address_of(first) + " responded with status " +
                       std::to_string(status));
  const auto cannot_connect = [&](long code) {
    return unavailable(
        os::os_error("cannot connect to " + address_of(first), static_cast<int>(code)).message);
  };
  switch (curl_code) {
    case CURLE_COULDNT_CONNECT:
      return cannot_connect(get_info<long>(easy_, CURLINFO_OS_ERRNO));
    case CURLE_OPERATION_TIMEDOUT:
      return cannot_connect(ETIMEDOUT);
    case CURLE_GOT_NOTHING:
    case CURLE_PARTIAL_FILE:
      return connection_closed();
    case CURLE_BAD_CONTENT_ENCODING:
    case CURLE_TOO_LARGE:
    case CURLE_UNSUPPORTED_PROTOCOL:  // there is no status line
    case CURLE_WEIRD_SERVER_REPLY:
      return not_http();
    default:
      return unavailable(
          std::string("the request failed: ") +
          (error_text_[0] != 0 ? error_text_.data() : curl_easy_strerror(CURLcode(curl_code))));
  }
}

}  // namespace es::http_client
