#include "services/client/channel/remote_bundle.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/amount.h"
#include "core/base/base64.h"
#include "core/base/text.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/directory.h"
#include "platform/linux/os/file.h"
#include "platform/linux/os/os_error.h"
#include "platform/linux/os/write_pacer.h"
#include "services/shared/bundle/manifest.h"
#include "services/shared/upgrade/transfer.h"

namespace es::client::channel {

// The file has a line for each member, and then the header, which may be any bytes.
ChannelCache ChannelCache::load(const std::string& path, const std::string& url) {
  const std::string text = os::read_file(path, 4 * bundle::kMaxHeaderBytes).value_or("");
  std::string_view rest = text;
  const auto next_line = [&rest] {
    const auto [line, after] = cut_at(rest, '\n');
    rest = after;
    return std::string(line);
  };
  ChannelCache cache;
  cache.url_digest = layers::digest_of(url);
  if (next_line() != cache.url_digest) return cache;
  for (std::string* one : {&cache.etag, &cache.modified, &cache.awaited_claim}) *one = next_line();
  for (uint64_t* one : {&cache.size_bytes, &cache.failure_count, &cache.wait_count})
    *one = parse_count(next_line()).value_or(0);
  cache.is_damaged = !next_line().empty();
  cache.header = rest;
  return cache;
}

Status ChannelCache::save(const std::string& path) const {
  std::string text;
  for (const std::string* one : {&url_digest, &etag, &modified, &awaited_claim})
    text += *one + "\n";
  for (const uint64_t one : {size_bytes, failure_count, wait_count})
    text += std::to_string(one) + "\n";
  return os::write_file_atomically(path, text + (is_damaged ? "damaged\n" : "\n") + header, 0600);
}

namespace {

using bundle::BundleFile, bundle::Header, bundle::kMaxHeaderBytes;

// Of one download, as long as each brings new bytes. The next run goes on from there.
constexpr int kMaxDownloadAttempts = 10;

constexpr int kPartialContent = 206;
constexpr int kNotModified = 304;
constexpr int kRangeNotSatisfiable = 416;

uint64_t size_of_bundle(const Header& header) {
  uint64_t bytes = header.size_bytes;
  for (const bundle::Part& part : header.manifest.parts) bytes += part.size_bytes;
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

Error unexpected_status(const registry::Download& response) {
  return unavailable("the server responded with status " + std::to_string(response.status()));
}

Error just_replaced() { return unavailable("it has just been replaced; try again"); }

std::string parent_directory(const std::string& path) { return path.substr(0, path.rfind('/')); }

}  // namespace

RemoteBundle::RemoteBundle(registry::Url url, const registry::Settings& settings,
                           const bundle::Trust& trust, ChannelCache& cache, std::string path)
    : url_(std::move(url)),
      trust_(trust),
      cache_(cache),
      path_(std::move(path)),
      client_(settings, never_) {}

Error RemoteBundle::server_error(const Error& error) const {
  return prefixed("cannot fetch " + title() + ": ", error);
}

Result<std::unique_ptr<registry::Download>> RemoteBundle::request(
    std::vector<std::string> headers) {
  auto response = client_.send(
      {url_, std::move(headers), url_.user_info.empty() ? "" : "Basic " + base64(url_.user_info)});
  if (!response.ok()) return server_error(response.error());
  return response;
}

// If-Modified-Since would miss a new file that has an older time, so only the ETag is sent.
Status RemoteBundle::check() {
  std::vector<std::string> headers{"Range: bytes=0-" + std::to_string(kMaxHeaderBytes - 1)};
  if (!cache_.etag.empty()) headers.push_back("If-None-Match: " + cache_.etag);
  ES_TRY(const auto response, request(std::move(headers)));
  if (response->status() == kNotModified && !cache_.etag.empty()) return {};
  if (!response->is_ok() && response->status() != kRangeNotSatisfiable)  // the file is empty
    return server_error(unexpected_status(*response));
  const auto lines = response->is_ok() ? read_header_lines(*response) : std::string();
  if (!lines.ok()) return server_error(lines.error());
  const std::string size = response->status() == kPartialContent
                               ? std::string(cut_at(response->header("Content-Range"), '/').second)
                               : response->header("Content-Length");
  const std::string etag = response->header("ETag");
  const std::string modified = response->header("Last-Modified");
  if (*lines != cache_.header || etag != cache_.etag || modified != cache_.modified)
    cache_.is_damaged = false;
  cache_.header = *lines;
  cache_.etag = etag;
  cache_.modified = modified;
  cache_.size_bytes = parse_count(size).value_or(0);
  return {};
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

uint64_t RemoteBundle::total_bytes() const {
  return size_of_bundle(bundle::parse_header(cache_.header).value());
}

// The header has the digests of all that follows, so it tells whether the file is of this bundle.
uint64_t RemoteBundle::stored_bytes() const {
  struct stat file{};
  if (stat(path_.c_str(), &file) != 0 ||
      os::read_small_file(path_, cache_.header.size()).value_or("") != cache_.header)
    return 0;
  return static_cast<uint64_t>(file.st_size);
}

Status RemoteBundle::check_space() const {
  const uint64_t stored = stored_bytes();
  if (stored >= total_bytes()) return {};
  if (stored == 0) discard();
  const std::string directory = parent_directory(path_);
  ES_CHECK(os::make_directories(directory, 0700));
  return upgrade::check_space_for_bundle(directory, total_bytes() - stored);
}

// If the server ignores the range, the bytes that are stored already are skipped, not written again.
Status RemoteBundle::append(uint64_t offset_bytes) {
  const std::string range = std::to_string(offset_bytes) + "-";
  ES_TRY(const auto response, request({"Range: bytes=" + range}));
  const bool is_partial = response->status() == kPartialContent;
  if (!response->is_ok() ||
      (is_partial && !response->header("Content-Range").starts_with("bytes " + range)))
    return server_error(unexpected_status(*response));
  if (offset_bytes == 0) discard();
  ES_TRY(const os::FileHandle file, offset_bytes == 0 ? os::create_file(path_, "", 0600)
                                                      : os::open_file(path_, O_WRONLY | O_APPEND));
  os::WritePacer pacer;
  const std::string_view lines = cache_.header;
  for (uint64_t at = is_partial ? offset_bytes : 0, total = total_bytes(); at < total;) {
    const auto next = response->next();
    if (!next.ok()) return server_error(next.error());
    if (next->empty()) return server_error(unavailable("the response has ended early"));
    const auto chunk =
        next->substr(0, static_cast<size_t>(std::min<uint64_t>(next->size(), total - at)));
    if (at < lines.size() &&
        !chunk.starts_with(lines.substr(static_cast<size_t>(at), chunk.size())))
      return server_error(just_replaced());
    const uint64_t known_bytes = std::clamp(offset_bytes, at, at + chunk.size()) - at;
    at += chunk.size();
    if (const Status written =
            pacer.write(file.get(), chunk.substr(static_cast<size_t>(known_bytes)));
        !written.ok()) {
      discard();  // the disk may be full
      return prefixed(path_ + ": ", written.error());
    }
  }
  return {};
}

Status RemoteBundle::complete() {
  for (int attempt = 1;; ++attempt) {
    const uint64_t before = stored_bytes();
    if (before >= total_bytes()) return {};
    ES_CHECK(check_space());
    const Status appended = append(before);
    if (appended.ok() || stored_bytes() <= before || attempt == kMaxDownloadAttempts)
      return appended;
  }
}

// Bytes from an earlier run may have suffered from a power cut, or from a file that has been
// repaired since. So only a download from the start shows that the server's file is damaged.
Result<BundleFile> RemoteBundle::download() {
  for (bool is_resumed = stored_bytes() > 0;; is_resumed = false) {
    ES_CHECK(complete());
    auto file = BundleFile::open(path_, &trust_);
    const Status verified = file.ok() ? file->verify() : file.error();
    if (verified.ok()) return file;
    discard();
    if (is_resumed) continue;
    cache_.is_damaged = verified.error().code == Errc::kCorrupt;
    const std::string before = cache_.header;
    ES_CHECK(check());  // a new file explains it, too
    return before == cache_.header ? verified.error() : server_error(just_replaced());
  }
}

void RemoteBundle::discard() const { unlink(path_.c_str()); }

}  // namespace es::client::channel
