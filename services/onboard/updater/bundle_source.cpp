#include "services/onboard/updater/bundle_source.h"

#include <utility>

#include "core/model/key_list.h"
#include "platform/linux/os/file.h"

namespace es::client::channel {

namespace {

class UrlSource final : public BundleSource {
 public:
  UrlSource(std::string text, registry::Url url, const registry::Settings& settings,
            const bundle::Trust& trust, ChannelCache& cache, const std::string& download_path)
      : text_(std::move(text)),
        cache_(cache),
        remote_(std::move(url), settings, trust, cache, download_path) {}

  std::string url() const override { return text_; }
  std::string title() const override { return remote_.title(); }
  Result<std::string> check() override {
    ES_CHECK(remote_.check());
    return cache_.header;
  }
  Result<bundle::Header> header() const override { return remote_.header(); }
  Status prepare() override { return remote_.check_space(); }
  Result<bundle::BundleFile> download() override { return remote_.download(); }
  void discard() const override { remote_.discard(); }

 private:
  const std::string text_;
  const ChannelCache& cache_;
  RemoteBundle remote_;
};

class StickSource final : public BundleSource {
 public:
  StickSource(std::string path, const bundle::Trust& trust)
      : path_(std::move(path)), trust_(trust) {}

  std::string url() const override { return {}; }
  std::string title() const override { return "the file on the USB stick"; }
  Result<std::string> check() override { return os::read_small_file(path_, kMaxKeyListBytes); }
  Result<bundle::Header> header() const override {
    ES_TRY(const bundle::BundleFile opened, file());
    return opened.header();
  }
  Status prepare() override {
    ES_TRY(const bundle::BundleFile opened, file());
    if (std::exchange(is_verified_, true)) return {};
    const Status verified = opened.verify();
    if (!verified.ok()) file_.emplace(verified.error());
    ES_CHECK(file());
    return {};
  }
  Result<bundle::BundleFile> download() override {
    ES_CHECK(prepare());  // The claim may be from an earlier run, with another stick.
    return file();
  }
  void discard() const override {}

 private:
  // The header is read once, because a stick could return another one after the checks.
  Result<bundle::BundleFile> file() const {
    if (!file_) file_.emplace(bundle::BundleFile::open(path_, &trust_));
    if (file_->ok()) return *file_;
    // The path is that of a private mount, and so means nothing to a user.
    const Error& error = file_->error();
    if (!error.message.starts_with(path_))
      return prefixed("the USB stick is faulty or was pulled: ", error);
    return Error{error.code, title() + error.message.substr(path_.size())};
  }

  const std::string path_;
  const bundle::Trust& trust_;
  mutable std::optional<Result<bundle::BundleFile>> file_;
  bool is_verified_ = false;
};

}  // namespace

Result<std::unique_ptr<BundleSource>> source_at_url(const std::string& url,
                                                    const registry::Settings& settings,
                                                    const bundle::Trust& trust, ChannelCache& cache,
                                                    const std::string& download_path) {
  ES_TRY(registry::Url parsed, registry::Url::parse(url));
  return std::unique_ptr<BundleSource>(
      std::make_unique<UrlSource>(url, std::move(parsed), settings, trust, cache, download_path));
}

std::unique_ptr<BundleSource> source_on_stick(const std::string& path, const bundle::Trust& trust) {
  return std::make_unique<StickSource>(path, trust);
}

}  // namespace es::client::channel
