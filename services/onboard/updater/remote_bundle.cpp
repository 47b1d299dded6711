#include "services/onboard/updater/remote_bundle.h"

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/disk_space.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/remove_tree.h"
#include "services/onboard/updater/bundle_download.h"
#include "services/shared/bundle/manifest.h"
#include "services/shared/upgrade/transfer.h"

namespace es::client::channel {

namespace {

using bundle::BundleFile, bundle::Header, bundle::kMaxHeaderBytes;

// The first request for a header asks for this much more than the last one had.
constexpr size_t kHeaderMarginBytes = 2 << 10;

constexpr int kPartialContent = 206;
constexpr int kNotModified = 304;
constexpr int kRangeNotSatisfiable = 416;

uint64_t size_of_bundle(const Header& header) {
  uint64_t bytes = header.size_bytes;
  for (const bundle::Part& part : header.manifest.parts) bytes += part.bytes_in_bundle();
  return bytes;
}

// Reads no further than the third line feed, because a server without ranges sends the whole file.
Result<std::string> read_header_lines(layers::ByteSource& body) {
  std::string lines;
  for (int count = 0;;) {
    ES_TRY(const std::string_view chunk, body.next());
    if (chunk.empty()) return lines;
    for (const char c : chunk) {
      lines += c;
      if ((c == '\n' && ++count == 3) || lines.size() == kMaxHeaderBytes) return lines;
    }
  }
}

std::string parent_directory(const std::string& path) { return path.substr(0, path.rfind('/')); }

}  // namespace

bool has_range(const registry::Download& response) {
  return response.status() == kPartialContent ||
         (response.is_ok() && !response.header("Content-Range").empty());
}

Status check_space_in_reserve(const std::string& directory, uint64_t size_bytes) {
  constexpr uint64_t kStoreMarginBytes = 4 << 20;
  const auto free_bytes = static_cast<uint64_t>(os::disk_space(directory).available_bytes);
  if (free_bytes >= kStoreMarginBytes && free_bytes - kStoreMarginBytes >= size_bytes) return {};
  return upgrade::check_space_for_bundle(directory, size_bytes);
}

RemoteBundle::RemoteBundle(registry::Url url, const registry::Settings& settings,
                           const bundle::Trust& trust, UrlCache& cache, std::string path)
    : url_(std::move(url)),
      trust_(trust),
      cache_(cache),
      path_(std::move(path)),
      client_(settings, never_) {}

Error RemoteBundle::server_error(const Error& error) const {
  return prefixed("cannot fetch " + title() + ": ", error);
}

Error RemoteBundle::status_error(const registry::Download& response) const {
  return server_error(
      unavailable("the server responded with status " + std::to_string(response.status())));
}

Result<std::unique_ptr<registry::Download>> RemoteBundle::request(
    const registry::Url& url, std::vector<std::string> headers) {
  auto response = client_.send(
      {url, std::move(headers), url_.user_info.empty() ? "" : "Basic " + base64(url_.user_info)});
  if (!response.ok()) return server_error(response.error());
  return response;
}

Status RemoteBundle::check() {
  for (size_t size_bytes = cache_.header.size() + kHeaderMarginBytes;; size_bytes *= 4) {
    ES_TRY(const bool is_enough, check_start(std::min(size_bytes, kMaxHeaderBytes)));
    if (is_enough) return {};
  }
}

// Returns false if the header is longer. If-Modified-Since would miss a new file that has an older
// time, so only the ETag is sent.
Result<bool> RemoteBundle::check_start(size_t size_bytes) {
  std::vector<std::string> headers{"Range: bytes=0-" + std::to_string(size_bytes - 1)};
  if (!cache_.etag.empty()) headers.push_back("If-None-Match: " + cache_.etag);
  ES_TRY(const auto response, request(url_, std::move(headers)));
  if (response->status() == kNotModified && !cache_.etag.empty()) return true;
  if (!response->is_ok() && response->status() != kRangeNotSatisfiable)  // the file is empty
    return status_error(*response);
  const auto lines = response->is_ok() ? read_header_lines(*response) : std::string();
  if (!lines.ok()) return server_error(lines.error());
  if (lines->size() == size_bytes && size_bytes < kMaxHeaderBytes &&
      std::ranges::count(*lines, '\n') < 3)
    return false;
  const std::string size = has_range(*response)
                               ? std::string(cut_at(response->header("Content-Range"), '/').second)
                               : response->header("Content-Length");
  // With its ETag, a header that was cut off would stay in the cache.
  if (response->is_ok() && std::ranges::count(*lines, '\n') < 3 &&
      lines->size() < std::min<uint64_t>(size_bytes, parse_count(size).value_or(0)))
    return server_error(unavailable("the response has ended early"));
  const std::string etag = response->header("ETag");
  const std::string modified = response->header("Last-Modified");
  if (*lines != cache_.header || etag != cache_.etag || modified != cache_.modified)
    cache_.is_damaged = false;
  // An invalid header may have been changed on its way, so the next check must fetch it once more.
  const bool is_confirmed = *lines == cache_.header || bundle::parse_header(*lines).ok();
  cache_.header = *lines;
  cache_.etag = is_confirmed ? etag : "";
  cache_.modified = modified;
  cache_.size_bytes = parse_count(size).value_or(0);
  return true;
}

Result<Header> RemoteBundle::header() const {
  auto parsed = bundle::parse_header(cache_.header, &trust_);
  if (!parsed.ok()) return prefixed(title() + " ", parsed.error());
  if (cache_.size_bytes != 0 && cache_.size_bytes < size_of_bundle(*parsed))
    return corrupt(title() + " is incomplete; upload it again");
  if (cache_.is_damaged || cache_.size_bytes > size_of_bundle(*parsed))
    return corrupt(title() + " is damaged or was changed; upload it again");
  return parsed;
}

// How much of the images is needed shows only later.
Status RemoteBundle::check_space() const {
  if (os::exists(path_)) return {};  // a download may be what takes the room
  ES_TRY(const Header parsed, bundle::parse_header(cache_.header));
  const std::string directory = parent_directory(path_);
  ES_CHECK(os::make_directories(directory, 0700));
  return check_space_in_reserve(directory, std::min<uint64_t>(size_of_bundle(parsed), 1 << 20));
}

Result<BundleFile> RemoteBundle::download() {
  ES_TRY(Header verified, header());
  const auto fetcher = std::make_shared<BundleDownload>(*this, verified.manifest.parts);
  ES_CHECK(fetcher->prepare_directory());
  BundleFile file(title(), std::move(verified), cache_.header, fetcher);
  for (const bundle::Part& part : file.parts()) {
    if (part.is_text()) ES_CHECK(file.fetch(part));
  }
  return file;
}

void RemoteBundle::discard() const {
  if (os::exists(path_)) static_cast<void>(os::remove_tree(path_).ok());
}

}  // namespace es::client::channel
