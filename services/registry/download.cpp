#include "services/registry/download.h"

#include <array>

namespace es::registry {

Download::Download(bool is_tunnel)
    : is_tunnel_(is_tunnel), parser_(is_tunnel, [this](std::string_view chunk) {
        body_ += chunk;
        if (!chunk.empty()) overhead_bytes_ = 0;
        return true;
      }) {}

Result<std::unique_ptr<Download>> Download::start(
    std::unique_ptr<tls_client::Connection> connection, const std::string& request,
    ReleaseConnection release) {
  ES_CHECK(connection->write(request));
  std::unique_ptr<Download> download(new Download(request.starts_with("CONNECT ")));
  download->connection_ = std::move(connection);
  download->release_ = std::move(release);
  const http::ResponseParser& parser = download->parser_;
  while (parser.head() == nullptr || !(download->is_ok() || parser.is_complete()))
    ES_CHECK(download->receive());
  return download;
}

Status Download::receive() {
  // Bytes in a row that are not part of a 2xx body: heads, chunk framing, or an error's body. Must
  // exceed http::kMaxHeadBytes plus one read.
  constexpr size_t kMaxOverheadBytes = 256 << 10;
  std::array<char, 32 << 10> bytes;
  ES_TRY(const size_t size, connection_->read(bytes));
  if (size == 0)
    return parser_.feed_end().ok() ? Status() : unavailable("the server closed the connection");
  overhead_bytes_ += size;
  if (overhead_bytes_ > kMaxOverheadBytes)
    return Error{Errc::kLimit, "the server's response is too long"};
  if (!parser_.feed({bytes.data(), size}).ok())
    return corrupt("the server's response is not valid HTTP");
  if (parser_.is_complete() && (is_tunnel_ || parser_.keep_alive()))
    release_(std::move(connection_));
  return {};
}

Result<std::string_view> Download::next() {
  while (body_.empty() && !parser_.is_complete()) ES_CHECK(receive());
  chunk_.swap(body_);
  body_.clear();
  return std::string_view(chunk_);
}

}  // namespace es::registry
