#include "services/shared/registry/repository.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/backoff.h"
#include "core/base/text.h"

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
// A server that says when to come back is awaited for this long in all. It is below the limit of a lookup.
constexpr Duration kMaxResolveWait = seconds(25);
constexpr Duration kMaxRetryAfter = minutes(2);  // for each retry of a download
// After this many retries at a mirror, the registry is asked.
constexpr int kMaxMirrorRetries = 2;
constexpr const char* kHubHost = "registry-1.docker.io";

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
      if (chunk.ok()) return chunk;
      download_.reset();
      const Duration asked = repository_.client_.retry_after();
      const bool may_retry =
          is_transient(chunk.error()) && failures < kMaxRetries && asked <= kMaxRetryAfter;
      if (repository_.is_mirror_ && (!may_retry || failures == kMaxMirrorRetries)) {
        if (auto direct = next_from_registry(); direct.ok()) return direct;
      }
      if (!may_retry) return chunk;
      ES_CHECK(repository_.cancellation_.sleep(std::max(backoff.next(), asked)));
    }
  }

 private:
  // Many sites reach only their mirror, so that keeps its turn if the registry fails, too.
  Result<std::string_view> next_from_registry() {
    const Url mirror = repository_.server_;
    repository_.fall_back();
    auto chunk = try_next();
    if (chunk.ok()) return chunk;
    download_.reset();
    repository_.server_ = mirror;
    repository_.is_mirror_ = true;
    repository_.authorization_ = {};
    return chunk;
  }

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

bool Repository::fall_back() {
  if (!std::exchange(is_mirror_, false)) return false;
  server_ = Url::parse(std::string("https://") + kHubHost).value();
  authorization_ = {};
  return true;
}

// Some registries refuse an old token with any status, and send a challenge only to a request without one.
Result<std::unique_ptr<Download>> Repository::send_authorized(WebRequest request) {
  const std::string scope = name_.path.empty() ? "" : "repository:" + name_.path + ":pull";
  request.authorize = [&](const Url& other, const std::string& header) -> Result<std::string> {
    Challenge challenge = Challenge::parse(header);
    const std::string named = challenge.parameters["scope"];  // It may have another name there.
    ES_TRY(Authorization anonymous, authorization_for(client_, other, std::move(challenge), {},
                                                      named.empty() ? scope : named));
    return std::move(anonymous.value);
  };
  if (os::steady_now() >= authorization_.expires_at) authorization_ = {};
  request.authorization = authorization_.value;
  ES_TRY(auto download, client_.send(request));
  has_responded_ = true;
  if (on_response_) on_response_();
  const int status = download->status();
  const bool has_challenge = status == 401 && !download->header("WWW-Authenticate").empty();
  if (!request.authorization.empty() && status / 100 == 4 && status != 429 && !has_challenge) {
    authorization_ = {};
    request.authorization.clear();
    ES_TRY(download, client_.send(request));
  }
  if (download->status() != 401) return download;
  ES_TRY(authorization_,
         authorization_for(client_, server_, Challenge::parse(download->header("WWW-Authenticate")),
                           is_mirror_ ? RegistryLogin() : login_, scope));
  request.authorization = authorization_.value;
  return client_.send(request);
}

Result<std::unique_ptr<Download>> Repository::get(const std::string& path, uint64_t offset) {
  WebRequest request{server_, {kAcceptHeader}};
  request.url.target += (server_.target.ends_with('/') ? "v2/" : "/v2/") + path;
  if (offset > 0) request.headers.push_back("Range: bytes=" + std::to_string(offset) + "-");
  ES_TRY(auto download, send_authorized(std::move(request)));
  if (download->is_ok()) return download;
  Error error = error_from_response(download->status(), *download->next());
  // A refused layer is no fault of the image, so the finished ones must stay for the next attempt.
  if (error.code == Errc::kInvalid && path.find("/blobs/") != path.npos)
    error.code = Errc::kUnauthorized;
  return error;
}

Result<std::unique_ptr<Download>> Repository::get_from(const Url& server, const std::string& path) {
  server_ = server;
  authorization_ = {};
  Backoff backoff = kRetryBackoff;
  const Instant deadline = os::steady_now() + kMaxResolveWait;
  for (int failures = 0;;) {
    has_responded_ = false;
    auto download = get(path, 0);
    if (download.ok() || !has_responded_ || !is_transient(download.error())) return download;
    const Duration asked = client_.retry_after();
    if (is_mirror_ && asked.ns > 0) return download;  // The registry may have time now.
    if (asked.ns > 0 ? os::steady_now() + asked > deadline : failures++ == kMaxResolveRetries)
      return download;
    ES_CHECK(cancellation_.sleep(asked.ns > 0 ? asked : backoff.next()));
  }
}

Result<std::unique_ptr<Download>> Repository::get_from_any_server(const std::string& path) {
  const bool is_hub = name_.registry == "docker.io";
  is_mirror_ = is_hub && !name_.path.empty();
  for (const Url& mirror : is_mirror_ ? settings_.mirrors : std::vector<Url>()) {
    if (auto download = get_from(mirror, path); download.ok()) return download;
  }
  is_mirror_ = false;
  const std::string host = is_hub ? kHubHost : name_.registry;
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

// A server that answers each path with a page must not make a local build seem to be its own.
bool Repository::has_image(const std::string& digest) {
  return std::ranges::any_of(std::array{"/blobs/", "/manifests/"}, [&](const char* kind) {
    const auto download = get(name_.path + kind + digest, 0);
    return download.ok() &&
           layers::digest_of(
               layers::read_all(**download, images::kMaxDocumentBytes).value_or("")) == digest;
  });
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
