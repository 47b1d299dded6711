#pragma once
// RemoteBundle: a bundle on a web server. Its signed header comes first, so a node can refuse the
// bundle, or see that it is not new, before it stores a byte. All functions block.

#include <cstdint>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "services/shared/bundle/bundle_file.h"
#include "services/shared/registry/web_client.h"

namespace es::client::channel {

// What a node remembers of the file that a server has sent last. It is in the run directory, so a check
// writes nothing to the card, and a reboot only costs one more header.
struct UrlCache {
  std::string etag = {};
  std::string modified = {};
  uint64_t size_bytes = 0;  // 0: unknown
  std::string header = {};  // its first three lines
  bool is_damaged = false;  // its bytes did not match the header
  // Identifies a shared file that was fetched whole, and did not match.
  std::string damaged_shared_file = {};

  static constexpr auto kFields =
      field_list(field(1, "ETag", &UrlCache::etag), field(2, "Modified", &UrlCache::modified),
                 field(3, "Size", &UrlCache::size_bytes), field(4, "Header", &UrlCache::header),
                 field(5, "Damaged", &UrlCache::is_damaged),
                 field(6, "DamagedSharedFile", &UrlCache::damaged_shared_file));
  bool operator==(const UrlCache&) const = default;
};

// Checks for room for a download that may be what repairs a full disk, and so may take most of the
// reserve that upgrade::check_space_for_bundle() keeps. Errors: kIo.
Status check_space_in_reserve(const std::string& directory, uint64_t size_bytes);

// Returns true if the body is only a range of the file. `rclone serve s3` 1.73 sends one with status 200.
bool has_range(const registry::Download& response);

class RemoteBundle {
 public:
  // `settings`, `trust` and `cache` must outlive this object. `path`: the directory for downloads.
  RemoteBundle(registry::Url url, const registry::Settings& settings, const bundle::Trust& trust,
               UrlCache& cache, std::string path);

  // "the file at https://HOST". The rest of the URL may be secret.
  std::string title() const { return "the file at " + url_.origin(); }

  // Brings the cache up to date with the server. Errors: those of WebClient; kUnavailable for any
  // other status than success.
  Status check();
  // Verifies the cached header, and the size of the file. Errors: those of parse_header(); kCorrupt
  // also if the file is known to be damaged.
  Result<bundle::Header> header() const;

  // These two need a valid header(). Errors: kIo if the disk is too full to begin.
  Status check_space() const;
  // Fetches the stacks, and returns a bundle that fetches its other parts when they are needed.
  // This object must outlive it. What is fetched stays until discard(), also for a later bundle with
  // the same parts. Errors: those of PartFetcher; after kCorrupt, header() fails, too.
  Result<bundle::BundleFile> download();
  // Removes the download, if there is one.
  void discard() const;

 private:
  friend class BundleDownload;

  Result<std::unique_ptr<registry::Download>> request(const registry::Url& url,
                                                      std::vector<std::string> headers);
  Error server_error(const Error& error) const;
  Error status_error(const registry::Download& response) const;
  Result<bool> check_start(size_t size_bytes);

  const registry::Url url_;
  const bundle::Trust& trust_;
  UrlCache& cache_;
  const std::string path_;
  const os::Cancellation never_;
  registry::WebClient client_;
};

}  // namespace es::client::channel
