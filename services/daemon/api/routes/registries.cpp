#include "services/daemon/api/routes/registries.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "services/daemon/api/documents/documents.h"
#include "services/daemon/api/routes/loaded_images.h"
#include "services/daemon/api/routes/routes.h"
#include "services/shared/images/reference.h"
#include "services/shared/specs/shapes.h"

namespace es::daemon::api {

namespace {

// A login is stored in the specification of a service, so it must be small. The error message
// repeats the limit.
constexpr size_t kMaxLoginBytes = 16 << 10;
// Limit for a whole lookup in a registry, with retries. `docker service create` waits for it.
constexpr Duration kLookUpTimeout = seconds(30);
// Limit for the first response. A registry that is silent for so long has probably no route, and a
// deploy must say that within ten seconds.
constexpr Duration kFirstResponseTimeout = seconds(8);

Result<RegistryLogin> read_login(std::string_view text) {
  if (text.size() > kMaxLoginBytes) return over_limit("the registry login is larger than 16 KiB");
  const auto document = json::parse(text);
  auto login = document.ok() ? json::read_known<RegistryLogin>(*document) : document.error();
  if (login.ok()) return login;
  // The parser's messages could quote the password.
  return invalid("the registry login must be a JSON object with username and password");
}

Result<ports::PullRequest> pull_request_of(const Call& call, const std::string& image) {
  ES_TRY(std::string reference, images::familiar_reference(image));
  ES_TRY(RegistryLogin login, login_of(call, image));
  ports::PullRequest request{std::move(reference), std::move(login), call.host.board().platform};
  auto parts = split_nonempty(call.query("platform"), '/');
  if (parts.empty()) return request;
  if (parts.size() == 1) parts.insert(parts.begin(), "linux");
  parts.resize(3);
  if (parts[1] != "linux")
    request.platform = {std::string(parts[1]), std::string(parts[0]), std::string(parts[2])};
  return request;
}

Error no_registries() { return unsupported("this daemon does not use registries"); }

// The response to a pull: one JSON object in each line. An error before the first line gets a
// status of its own.
class PullResponse {
 public:
  PullResponse(CallPtr call, std::string reference)
      : call_(std::move(call)),
        reference_(std::move(reference)),
        before_(call_->storage.images().find(reference_)) {}

  void progress(const ports::LayerProgress& layer) const {
    constexpr const char* kStatusTexts[] = {"Already exists", "Pulling fs layer", "Downloading",
                                            "Pull complete"};
    Json line{{"status", kStatusTexts[static_cast<size_t>(layer.step)]},
              {"id", layer.digest.substr(7, 12)},
              {"progressDetail", Json::object()}};
    if (layer.step == ports::LayerProgress::Step::kDownloading) {
      if (call_->responder.queued_bytes() > 0) return;
      line["progressDetail"]["current"] = layer.done_bytes;
      line["progressDetail"]["total"] = layer.total_bytes;
    }
    write_line(line);
  }

  void finish(const Result<std::string>& digest) const {
    if (!digest.ok() && !call_->responder.started()) return call_->fail(digest.error());
    if (digest.ok()) {
      const auto image = call_->storage.images().find(reference_);
      const bool is_same = image && before_ && image->id == before_->id;
      if (image) call_->events.add(image_event("pull", *image, reference_, call_->system.now()));
      write_line({{"status", "Digest: " + *digest}});
      write_line({{"status", (is_same ? "Status: Image is up to date for "
                                      : "Status: Downloaded newer image for ") +
                                 reference_}});
    } else {
      write_line({{"error", digest.error().message},
                  {"errorDetail", {{"message", digest.error().message}}}});
    }
    call_->responder.finish();
  }

 private:
  void write_line(const Json& line) const {
    if (call_->responder.gone()) return;
    if (!call_->responder.started()) {
      const auto name = images::RemoteName::parse(reference_).value_or({});
      call_->responder.start(200, {{"Content-Type", "application/json"}});
      write_line({{"status", "Pulling from " + name.path},
                  {"id", name.digest.empty() ? name.tag : name.digest}});
    }
    call_->responder.write(json::print(line) + "\r\n");
  }

  CallPtr call_;
  std::string reference_;
  std::optional<ports::Image> before_;
};

void pull_image(const CallPtr& call) {
  if (!call->query("fromSrc").empty())
    return call->fail(unsupported(
        "importing a file system is not supported; load an archive that `docker save` made"));
  if (call->storage.image_distribution() == nullptr) return call->fail(no_registries());
  std::string image(call->query("fromImage"));
  const std::string tag(call->query("tag"));
  const auto parts = ImageReference::parse(image);
  if (parts && parts->tag.empty() && parts->digest.empty() && tag.empty())
    return call->fail(
        unsupported("pulling all tags of a repository is not supported; name one tag"));
  if (const auto name = images::RemoteName::parse(image); name.ok() && !tag.empty())
    image = name->repository + (is_digest(tag) ? "@" : ":") + tag;
  ES_REPLY_TRY(ports::PullRequest request, call, pull_request_of(*call, image));
  const auto response = std::make_shared<PullResponse>(call, request.reference);
  call->responder.on_gone(call->storage.image_distribution()->pull(
      std::move(request),
      [response](const ports::LayerProgress& layer) { response->progress(layer); },
      [response](const Result<std::string>& digest) { response->finish(digest); }));
}

void resolve_name(const CallPtr& call) {
  ES_REPLY_TRY(const RegistryLogin login, call, login_of(*call, call->argument(0)));
  look_up_image(call, call->argument(0), login, [call](const Result<ports::RegistryEntry>& entry) {
    const std::string image = images::familiar_reference(call->argument(0)).value_or("");
    call->failed_lookups.forget(image);
    if (entry.ok()) return call->reply(distribution_document(*entry));
    if (entry.error().code != Errc::kUnsupported) call->failed_lookups.add(image);
    call->fail(entry.error());
  });
}

// Clients ask this before they create a service. They pin the digest, and take the platforms.
void inspect_distribution(const CallPtr& call) {
  if (call->cluster.tables() == nullptr || !call->membership.status().leader)
    return resolve_name(call);
  // A build may just have been loaded on another node. Without a leader, no service can change.
  call->cluster.barrier([call](const Status&) { resolve_name(call); });
}

// The client stores the login itself.
void check_login(const CallPtr& call) {
  if (call->storage.image_distribution() == nullptr) return call->fail(no_registries());
  ES_REPLY_TRY(RegistryLogin login, call, read_login(call->request.body));
  login.registry = images::registry_of_address(login.registry);
  call->storage.image_distribution()->check_login(std::move(login), [call](const Status& checked) {
    if (checked.ok()) return call->reply({{"Status", "Login Succeeded"}});
    const Error& error = checked.error();
    call->responder.send(
        http::error_response(error.code == Errc::kUnauthorized ? 401 : 500, error.message));
  });
}

constexpr std::array kRegistryRoutes{
    Route{"POST", "/auth", Access::kAnyNode, check_login},
    Route{"POST", "/images/create", Access::kAnyNode, pull_image},
    Route{"GET", "/distribution/{...}/json", Access::kAnyNode, inspect_distribution},
};

}  // namespace

void look_up_image(const CallPtr& call, const std::string& image, RegistryLogin login,
                   Done<ports::RegistryEntry> done) {
  const auto loaded = find_loaded_image(*call, image);
  if (!loaded.ok()) return done(loaded.error());
  if (*loaded) return done(**loaded);
  ask_registry(call, {image, std::move(login), call->host.board().platform},
               [call, image, done = std::make_shared<Done<ports::RegistryEntry>>(std::move(done))](
                   const Result<ports::RegistryEntry>& entry) {
                 const auto local = entry.ok() ? std::nullopt : find_last_resort(*call, image);
                 (*done)(local ? *local : entry);
               });
}

void ask_registry(const CallPtr& call, ports::PullRequest request,
                  Done<ports::RegistryEntry> done) {
  const auto finish = [once = std::make_shared<Done<ports::RegistryEntry>>(std::move(done))](
                          const Result<ports::RegistryEntry>& entry) {
    if (*once) std::exchange(*once, nullptr)(entry);
  };
  if (call->storage.image_distribution() == nullptr) return finish(no_registries());
  const Result<std::string> reference = images::familiar_reference(request.reference);
  if (!reference.ok()) return finish(reference.error());
  request.reference = *reference;
  ports::ImageDistribution& distribution = *call->storage.image_distribution();
  const auto give_up = [finish] { finish(Error{Errc::kTimeout, "the registry does not respond"}); };
  const std::shared_ptr<Subscription> deadline = call->system.after(kLookUpTimeout, give_up);
  const std::shared_ptr<Subscription> first_deadline =
      call->system.after(kFirstResponseTimeout, [give_up, &distribution, reference = *reference,
                                                 before = distribution.response_count(*reference)] {
        if (distribution.response_count(reference) == before) give_up();
      });
  distribution.resolve(std::move(request),
                       [finish, deadline, first_deadline](const auto& entry) { finish(entry); });
}

Result<RegistryLogin> login_of(const Call& call, const std::string& image) {
  return decode_login(
      std::string(http::find_header(call.request.headers, "X-Registry-Auth").value_or("")), image);
}

Result<RegistryLogin> decode_login(std::string text, const std::string& image) {
  if (text.empty()) return RegistryLogin();
  // RFC 4648 §5
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  text.append(-text.size() % 4, '=');
  ES_TRY(RegistryLogin login, read_login(from_base64(text).value_or("")));
  const auto name = images::RemoteName::parse(image);
  if (login.empty() || !name.ok()) return RegistryLogin();
  login.registry = name->registry;
  return login;
}

std::span<const Route> registry_routes() { return kRegistryRoutes; }

}  // namespace es::daemon::api
