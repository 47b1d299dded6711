#include "services/onboard/updater/bundle_source.h"

#include <utility>

#include "core/model/key_list.h"
#include "platform/linux/os/file.h"

namespace es::client::channel {

namespace {

class UrlSource final : public BundleSource {
 public:
  UrlSource(registry::Url url, const registry::Settings& settings, const bundle::Trust& trust,
            UrlCache& cache, const std::string& download_path)
      : cache_(cache), remote_(std::move(url), settings, trust, cache, download_path) {}

  updater::SourceKind kind() const override { return updater::SourceKind::kServer; }
  std::string title() const override { return remote_.title(); }
  Result<std::string> check() override {
    ES_CHECK(remote_.check());
    return cache_.header;
  }
  Result<bundle::Header> header() const override { return remote_.header(); }
  Result<bundle::Header> unverified_header() const override {
    return bundle::parse_header(cache_.header);
  }
  Status prepare() override { return remote_.check_space(); }
  Result<bundle::BundleFile> download() override { return remote_.download(); }
  void discard() const override { remote_.discard(); }

 private:
  const UrlCache& cache_;
  RemoteBundle remote_;
};

class FileSource final : public BundleSource {
 public:
  FileSource(updater::SourceKind kind, std::string path, const bundle::Trust& trust)
      : kind_(kind), path_(std::move(path)), trust_(trust) {}

  updater::SourceKind kind() const override { return kind_; }
  std::string title() const override { return is_stick() ? "the file on the USB stick" : path_; }
  Result<std::string> check() override { return os::read_small_file(path_, kMaxKeyListBytes); }
  Result<bundle::Header> header() const override {
    ES_TRY(const bundle::BundleFile opened, file());
    return opened.header();
  }
  Result<bundle::Header> unverified_header() const override {
    ES_TRY(const bundle::BundleFile opened, bundle::BundleFile::open(path_));
    return opened.header();
  }
  Status prepare() override {
    ES_TRY(const bundle::BundleFile opened, file());
    const Status verified = opened.verify();
    if (!verified.ok()) file_.emplace(verified.error());
    ES_CHECK(file());
    return {};
  }
  Result<bundle::BundleFile> download() override { return file(); }
  void discard() const override {}

 private:
  bool is_stick() const { return kind_ == updater::SourceKind::kStick; }

  // The header is read once, because a stick could return another one after the checks.
  Result<bundle::BundleFile> file() const {
    if (!file_) file_.emplace(bundle::BundleFile::open(path_, &trust_));
    if (file_->ok() || !is_stick()) return *file_;
    // The path is that of a private mount, and so means nothing to a user.
    const Error& error = file_->error();
    if (!error.message.starts_with(path_))
      return prefixed("the USB stick is faulty or was pulled: ", error);
    return Error{error.code, title() + error.message.substr(path_.size())};
  }

  const updater::SourceKind kind_;
  const std::string path_;
  const bundle::Trust& trust_;
  mutable std::optional<Result<bundle::BundleFile>> file_;
};

}  // namespace

std::unique_ptr<BundleSource> source_at_url(registry::Url url, const registry::Settings& settings,
                                            const bundle::Trust& trust, UrlCache& cache,
                                            const std::string& download_path) {
  return std::make_unique<UrlSource>(std::move(url), settings, trust, cache, download_path);
}

std::unique_ptr<BundleSource> source_at_path(updater::SourceKind kind, const std::string& path,
                                             const bundle::Trust& trust) {
  return std::make_unique<FileSource>(kind, path, trust);
}

}  // namespace es::client::channel
