#include "services/shared/registry/repository.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/base/text.h"
#include "services/shared/registry/challenge.h"

namespace es::registry {

namespace {

constexpr const char* kAcceptHeader =
    "Accept: application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, "
    "application/vnd.docker.distribution.manifest.list.v2+json, "
    "application/vnd.docker.distribution.manifest.v2+json, */*";
constexpr Backoff kRetryBackoff{milliseconds(250), seconds(64)};
// Consecutive retries of a download. The backoffs add up to 128 s, to outlast a short outage.
constexpr int kMaxRetries = 9;
// Retries of the first request to a server. Few (1.75 s in all), because a user may be waiting.
constexpr int kMaxResolveRetries = 3;

bool is_transient(const Error& error) {
  return error.code == Errc::kUnavailable || error.code == Errc::kTimeout;
}

}  // namespace

// Continues a broken download where it ended (RFC 9110 §14.2).
class Repository::ResumingDownload final : public layers::ByteSource {
 public:
  ResumingDownload(Repository& repository, std::string path, uint64_t max_bytes)
      : repository_(repository), path_(std::move(path)), max_bytes_(max_bytes) {}

  Result<std::string_view> next() override {
    Backoff backoff = kRetryBackoff;
    for (int failures = 0;; ++failures) {
      auto chunk = try_next();
      if (chunk.ok() || !is_transient(chunk.error()) || failures == kMaxRetries) return chunk;
      download_.reset();
      ES_CHECK(repository_.cancellation_.sleep(backoff.next()));
    }
  }

 private:
  Result<std::string_view> try_next() {
    uint64_t repeated_bytes = 0;  // by a server that ignores Range
    if (!download_) {
      if (offset_ == max_bytes_) return std::string_view();
      ES_TRY(download_, repository_.get(path_, offset_));
      if (download_->status() != 206) repeated_bytes = offset_;
    }
    for (;;) {
      ES_TRY(const std::string_view chunk, download_->next());
      if (chunk.empty()) return chunk;
      if (chunk.size() > repeated_bytes) return count(chunk.substr(repeated_bytes));
      repeated_bytes -= chunk.size();
    }
  }

  Result<std::string_view> count(std::string_view chunk) {
    offset_ += chunk.size();
    if (offset_ <= max_bytes_) return chunk;
    return over_limit("the registry sends more than the expected " + std::to_string(max_bytes_) +
                      " bytes");
  }

  Repository& repository_;
  std::string path_;
  uint64_t max_bytes_;
  uint64_t offset_ = 0;
  std::unique_ptr<Download> download_;
};

Repository::Repository(images::RemoteName name, RegistryLogin login, const Settings& settings,
                       const os::Cancellation& cancellation)
    : name_(std::move(name)),
      login_(login.registry == name_.registry ? std::move(login) : RegistryLogin()),
      settings_(settings),
      cancellation_(cancellation),
      client_(settings, cancellation) {}

// A token expires after some minutes, so each request may need a new one.
Result<std::unique_ptr<Download>> Repository::get(const std::string& path, uint64_t offset) {
  WebRequest request{server_, {kAcceptHeader}, authorization_};
  request.url.target += (server_.target.ends_with('/') ? "v2/" : "/v2/") + path;
  if (offset > 0) request.headers.push_back("Range: bytes=" + std::to_string(offset) + "-");
  ES_TRY(auto download, client_.send(request));
  has_responded_ = true;
  if (on_response_) on_response_();
  if (download->status() == 401) {
    const std::string scope = name_.path.empty() ? "" : "repository:" + name_.path + ":pull";
    ES_TRY(authorization_, authorization_for(client_, server_,
                                             Challenge::parse(download->header("WWW-Authenticate")),
                                             is_mirror_ ? RegistryLogin() : login_, scope));
    request.authorization = authorization_;
    ES_TRY(download, client_.send(request));
  }
  if (download->is_ok()) return download;
  return error_from_response(download->status(), *download->next());
}

Result<std::unique_ptr<Download>> Repository::get_from(const Url& server, const std::string& path) {
  server_ = server;
  authorization_.clear();
  Backoff backoff = kRetryBackoff;
  for (int failures = 0;; ++failures) {
    has_responded_ = false;
    auto download = get(path, 0);
    if (download.ok() || !has_responded_ || !is_transient(download.error()) ||
        failures == kMaxResolveRetries)
      return download;
    ES_CHECK(cancellation_.sleep(backoff.next()));
  }
}

Result<std::unique_ptr<Download>> Repository::get_from_any_server(const std::string& path) {
  const bool is_hub = name_.registry == "docker.io";
  is_mirror_ = is_hub && !name_.path.empty();
  for (const Url& mirror : is_mirror_ ? settings_.mirrors : std::vector<Url>()) {
    if (auto download = get_from(mirror, path); download.ok()) return download;
  }
  is_mirror_ = false;
  const std::string host = is_hub ? "registry-1.docker.io" : name_.registry;
  ES_TRY(const Url secure, Url::parse("https://" + host));
  ES_TRY(const Url plain, Url::parse("http://" + host));
  auto download = get_from(secure, path);
  if (download.ok() || has_responded_) return download;
  if (settings_.is_insecure(plain)) return get_from(plain, path);
  if (download.error().code != Errc::kCorrupt) return download;
  return corrupt(download.error().message +
                 "; if the registry uses plain HTTP, start the daemon with --insecure-registry " +
                 host);
}

Result<ports::RegistryEntry> Repository::resolve() {
  const auto download = get_from_any_server(name_.path + "/manifests/" +
                                            (name_.digest.empty() ? name_.tag : name_.digest));
  if (!download.ok()) {
    Error error = download.error();
    // Clients recognize Docker's messages for these two.
    if (error.code == Errc::kUnauthorized && has_responded_)
      return not_found(
          "pull access denied for " + name_.repository +
          ", repository does not exist or may require 'docker login': " + error.message);
    if (error.code == Errc::kNotFound && has_responded_)
      return not_found("manifest for " + name_.repository +
                       (name_.digest.empty() ? ":" + name_.tag : "@" + name_.digest) +
                       " not found: " + error.message);
    return error;
  }
  auto text = layers::read_all(**download, images::kMaxDocumentBytes);
  if (!text.ok()) return prefixed("cannot read the manifest: ", text.error());
  resolved_manifest_ = std::move(*text);
  const std::string digest = layers::digest_of(resolved_manifest_);
  if (!name_.digest.empty() && digest != name_.digest)
    return invalid("the content of " + name_.digest + " does not match this digest");
  return ports::RegistryEntry{digest,
                              std::string(cut_at((*download)->header("Content-Type"), ';').first),
                              resolved_manifest_.size(),
                              {}};
}

Result<std::string> Repository::document(const std::string& path) {
  ResumingDownload source(*this, name_.path + path, images::kMaxDocumentBytes);
  return layers::read_all(source, images::kMaxDocumentBytes);
}

Result<std::string> Repository::manifest(const std::string& digest) {
  return digest == layers::digest_of(resolved_manifest_) ? resolved_manifest_
                                                         : document("/manifests/" + digest);
}

Result<std::string> Repository::config(const std::string& digest) {
  return document("/blobs/" + digest);
}

std::unique_ptr<layers::ByteSource> Repository::layer(const images::LayerBlob& blob) {
  return std::make_unique<ResumingDownload>(*this, name_.path + "/blobs/" + blob.digest,
                                            blob.size_bytes);
}

Status try_login(const RegistryLogin& login, const Settings& settings,
                 const os::Cancellation& cancellation) {
  images::RemoteName name;
  name.registry = login.registry;
  Repository registry(name, login, settings, cancellation);
  const auto response = registry.get_from_any_server("");
  if (response.ok()) return {};
  return prefixed("cannot log in to " + login.registry + ": ", response.error());
}

}  // namespace es::registry
