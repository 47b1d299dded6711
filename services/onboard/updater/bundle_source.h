#pragma once
// BundleSource: one of the places where a channel may have its bundle, a URL or a USB stick.

#include <memory>
#include <string>

#include "services/onboard/updater/remote_bundle.h"

namespace es::client::channel {

// The functions without a comment are those of RemoteBundle.
class BundleSource {
 public:
  virtual ~BundleSource() = default;

  // It may be secret, and is empty for a stick.
  virtual std::string url() const = 0;
  virtual std::string title() const = 0;
  // Returns the first bytes of the file, which have its key list.
  virtual Result<std::string> check() = 0;
  virtual Result<bundle::Header> header() const = 0;
  // Finds what would make a claim useless. After kCorrupt, header() fails, too.
  virtual Status prepare() = 0;
  virtual Result<bundle::BundleFile> download() = 0;
  virtual void discard() const = 0;
};

// The references must outlive the result. Errors: kInvalid.
Result<std::unique_ptr<BundleSource>> source_at_url(const std::string& url,
                                                    const registry::Settings& settings,
                                                    const bundle::Trust& trust, ChannelCache& cache,
                                                    const std::string& download_path);
// The file is read in place, so it needs no room on the card. `trust` must outlive the result.
std::unique_ptr<BundleSource> source_on_stick(const std::string& path, const bundle::Trust& trust);

}  // namespace es::client::channel
