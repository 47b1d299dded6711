#include "services/cli/channel/channel_cache.h"

#include "core/base/amount.h"
#include "core/base/text.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/atomic_file.h"
#include "platform/linux/os/file.h"
#include "services/bundle/manifest.h"

namespace es::cli::channel {

// The file has a line for each member, and then the header, which may be any bytes.
ChannelCache ChannelCache::load(const std::string& path, const std::string& url) {
  const std::string text = os::read_file(path, 4 * es::bundle::kMaxHeaderBytes).value_or("");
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

}  // namespace es::cli::channel
