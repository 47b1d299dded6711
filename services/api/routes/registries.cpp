#include "services/api/routes/registries.h"

#include <algorithm>

#include "core/base/base64.h"
#include "core/base/text.h"
#include "core/base/utf8.h"
#include "core/model/image_reference.h"
#include "services/api/documents/documents.h"
#include "services/api/routes/routes.h"
#include "services/api/documents/shapes.h"
#include "services/images/reference.h"

namespace es::api {

namespace {

constexpr size_t kMaxLoginBytes = 16 << 10;
constexpr Duration kLookUpPatience = seconds(30);

Result<RegistryLogin> read_login(std::string_view text) {
  if (text.size() > kMaxLoginBytes)
    return Error{Errc::kLimit, "the registry login is larger than 16 KiB"};
  const auto document = json::parse(text);
  RegistryLogin login;
  json::UnknownNames unknown;
  // Their own messages could quote the password.
  if (!document.ok() || !json::read(*document, login, json::Path(unknown)).ok())
    return invalid("the registry login must be a JSON object with username and password");
  return login;
}

Result<ports::ImageWish> wish_of(const Call& call, const std::string& image) {
  ES_TRY(std::string reference, images::familiar_reference(image));
  ES_TRY(RegistryLogin login, login_of(call, image));
  ports::ImageWish wish{std::move(reference), std::move(login), call.control.board().platform};
  auto parts = parts_of(call.query("platform"), '/');
  if (parts.empty()) return wish;
  if (parts.size() == 1) parts.insert(parts.begin(), "linux");
  parts.resize(3);
  if (parts[1] != "linux")
    wish.platform = {std::string(parts[1]), std::string(parts[0]), std::string(parts[2])};
  return wish;
}

Error no_registries() { return {Errc::kUnsupported, "this daemon does not use registries"}; }

// The answer to a pull: one JSON object in each line. An error before the first line gets a status
// of its own.
class PullAnswer {
 public:
  PullAnswer(CallPtr call, std::string reference)
      : call_(std::move(call)),
        reference_(std::move(reference)),
        before_(call_->control.images().find(reference_)) {}

  void progress(const ports::LayerProgress& layer) const {
    constexpr const char* kWords[] = {"Already exists", "Pulling fs layer", "Downloading",
                                      "Pull complete"};
    Json line{{"status", kWords[static_cast<size_t>(layer.step)]},
              {"id", layer.digest.substr(7, 12)},
              {"progressDetail", Json::object()}};
    if (layer.step == ports::LayerProgress::Step::kDownloads) {
      if (call_->responder.queued_bytes() > 0) return;
      line["progressDetail"]["current"] = layer.done_bytes;
      line["progressDetail"]["total"] = layer.total_bytes;
    }
    say(line);
  }

  void finish(const Result<std::string>& digest) const {
    if (!digest.ok() && !call_->responder.started()) return call_->fail(digest.error());
    if (digest.ok()) {
      const auto image = call_->control.images().find(reference_);
      const bool is_same = image && before_ && image->id == before_->id;
      if (image) call_->events.add(image_event("pull", *image, reference_, call_->control.now()));
      say({{"status", "Digest: " + *digest}});
      say({{"status",
            (is_same ? "Status: Image is up to date for " : "Status: Downloaded newer image for ") +
                reference_}});
    } else {
      say({{"error", digest.error().message},
           {"errorDetail", {{"message", digest.error().message}}}});
    }
    call_->responder.finish();
  }

 private:
  void say(const Json& line) const {
    if (call_->responder.gone()) return;
    if (!call_->responder.started()) {
      const auto name = images::RemoteName::parse(reference_).value_or({});
      call_->responder.start(200, {{"Content-Type", "application/json"}});
      say({{"status", "Pulling from " + name.path},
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
    return call->fail(
        {Errc::kUnsupported,
         "importing a file system is not supported; load an archive that `docker save` made"});
  if (call->control.supply() == nullptr) return call->fail(no_registries());
  std::string image(call->query("fromImage"));
  const std::string tag(call->query("tag"));
  const auto parts = ImageReference::parse(image);
  if (parts && parts->tag.empty() && parts->digest.empty() && tag.empty())
    return call->fail(
        {Errc::kUnsupported, "pulling all tags of a repository is not supported; name one tag"});
  if (const auto name = images::RemoteName::parse(image); name.ok() && !tag.empty())
    image = name->repository + (is_digest(tag) ? "@" : ":") + tag;
  ES_REPLY_TRY(ports::ImageWish wish, call, wish_of(*call, image));
  const auto answer = std::make_shared<PullAnswer>(call, wish.reference);
  call->responder.on_gone(call->control.supply()->pull(
      std::move(wish), [answer](const ports::LayerProgress& layer) { answer->progress(layer); },
      [answer](const Result<std::string>& digest) { answer->finish(digest); }));
}

// Clients ask this before they create a service. They pin the digest, and take the platforms. An
// image that a user has loaded here has priority over the registry; its "digest" is removed again
// (service_request.h).
void ask_distribution(const CallPtr& call) {
  const auto answer_here = [call](const Error& why) {
    const auto image = call->control.images().find(call->argument(0));
    if (!image) return call->fail(why);
    const std::string digest = image->is_copy && !image->digests.empty()
                                   ? std::string(cut_at(image->digests.back(), '@').second)
                                   : image->id;
    call->reply(
        distribution_document({digest, "application/vnd.oci.image.manifest.v1+json",
                               static_cast<uint64_t>(image->size_bytes), image->platforms}));
  };
  const auto here = call->control.images().find(call->argument(0));
  if (call->control.supply() == nullptr || (here && (!here->is_copy || here->digests.empty())))
    return answer_here(no_registries());
  ES_REPLY_TRY(ports::ImageWish wish, call, wish_of(*call, call->argument(0)));
  const std::shared_ptr<Subscription> deadline = call->control.after(
      kLookUpPatience,
      [answer_here] { answer_here({Errc::kTimeout, "the registry does not answer"}); });
  call->control.supply()->look_up(
      std::move(wish), [call, answer_here, deadline](const Result<ports::RegistryEntry>& entry) {
        if (!entry.ok()) return answer_here(entry.error());
        call->reply(distribution_document(*entry));
      });
}

// The client stores the login itself.
void check_login(const CallPtr& call) {
  if (call->control.supply() == nullptr) return call->fail(no_registries());
  ES_REPLY_TRY(RegistryLogin login, call, read_login(call->request.body));
  login.registry = images::registry_of_address(login.registry);
  call->control.supply()->check_login(std::move(login), [call](const Status& checked) {
    if (checked.ok()) return call->reply({{"Status", "Login Succeeded"}});
    const Error& error = checked.error();
    call->responder.send(
        http::error_response(error.code == Errc::kUnauthorized ? 401 : 500, error.message));
  });
}

constexpr std::array kRegistryRoutes{
    Route{"POST", "/auth", Access::kAnyone, check_login},
    Route{"POST", "/images/create", Access::kAnyone, pull_image},
    Route{"GET", "/distribution/{...}/json", Access::kAnyone, ask_distribution},
};

}  // namespace

Result<RegistryLogin> login_of(const Call& call, const std::string& image) {
  std::string text(http::find_header(call.request.headers, "X-Registry-Auth").value_or(""));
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

}  // namespace es::api
