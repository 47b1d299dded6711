#pragma once
// BundleSource: one of the places where a channel may have its bundle, a URL, a USB stick or a file.

#include <memory>
#include <string>

#include "core/updater/facts.h"
#include "services/onboard/updater/remote_bundle.h"

namespace es::client::channel {

// The functions without a comment are those of RemoteBundle.
class BundleSource {
 public:
  virtual ~BundleSource() = default;

  virtual updater::SourceKind kind() const = 0;
  virtual std::string title() const = 0;
  // Returns the first bytes of the file, which have its key list.
  virtual Result<std::string> check() = 0;
  virtual Result<bundle::Header> header() const = 0;
  // Returns the header of the file, whoever has signed it.
  virtual Result<bundle::Header> unverified_header() const = 0;
  // Finds what would make a claim useless. After kCorrupt, header() fails, too.
  virtual Status prepare() = 0;
  virtual Result<bundle::BundleFile> download() = 0;
  virtual void discard() const = 0;
};

// The references must outlive the result.
std::unique_ptr<BundleSource> source_at_url(registry::Url url, const registry::Settings& settings,
                                            const bundle::Trust& trust, UrlCache& cache,
                                            const std::string& download_path);
// The file is read in place, so it needs no room on the card. `kind` is not kServer. `trust` must
// outlive the result.
std::unique_ptr<BundleSource> source_at_path(updater::SourceKind kind, const std::string& path,
                                             const bundle::Trust& trust);

}  // namespace es::client::channel
