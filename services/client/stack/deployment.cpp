#include "services/client/stack/deployment.h"

#include <unistd.h>

#include <algorithm>

#include <span>
#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/local_program.h"
#include "services/client/console/document.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/progress/interrupt_scope.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/relative_binds.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/write.h"

namespace es::client {

namespace {

using compose::StackObject;

// These two count base64. A larger file is sent only if the cluster lacks it, and the files of one
// request must leave room for its services below http::kMaxBodyBytes.
constexpr size_t kMaxUnaskedFileBytes = 2 << 10;
constexpr size_t kMaxFileBytesPerRequest = 2 << 20;

// Returns the request with digests in the place of the large contents, apart from the missing ones that fit.
schema::ReleaseRequest with_digests(schema::ReleaseRequest request,
                                    const std::vector<std::string>& missing) {
  size_t bytes = 0;
  for (auto& [stack, objects] : request.stacks) {
    for (StackObject& one : objects) {
      const std::string data = text_at(one.spec, "/Data");
      if (data.size() <= kMaxUnaskedFileBytes) continue;
      const bool is_missing = std::ranges::count(missing, one.kind + " " + one.name) > 0;
      if (is_missing && (bytes == 0 || bytes + data.size() <= kMaxFileBytesPerRequest)) {
        bytes += data.size();
        continue;
      }
      request.is_partial = request.is_partial || is_missing;
      one.spec.erase("Data");
      one.spec["Digest"] = layers::digest_of(from_base64(data).value_or(""));
    }
  }
  return request;
}

}  // namespace

Result<std::vector<StackObject>> plan_with_warnings(const Console& console,
                                                    compose::Project& project,
                                                    const BindOptions& options) {
  auto objects = compose::plan_stack(project);
  if (objects.ok()) add_bind_sources(project, *objects, options);
  for (const StackObject& one : objects.ok() ? std::span(*objects) : std::span<StackObject>()) {
    if (one.kind == "config" &&
        is_own_secret(from_base64(text_at(one.spec, "/Data")).value_or(""), options))
      return invalid(
          one.location +
          "it has a secret key of edgeswarm, and a config is not secret; remove it from the stack");
  }
  for (const std::string& warning : project.warnings) console.warn(one_line(warning) + "\n");
  return objects;
}

Labels logins_for(const Console& console, const std::vector<StackObject>& objects) {
  Labels logins;
  Labels by_registry;  // a credential helper may ask the user at each call
  for (const StackObject& one : objects) {
    const std::string image = text_at(one.spec, "/TaskTemplate/ContainerSpec/Image");
    if (image.empty()) continue;
    const std::string registry = images::RemoteName::parse(image).value_or({}).registry;
    if (!by_registry.contains(registry)) by_registry[registry] = registry_auth_for(console, image);
    logins[std::string(cut_at(image, '@').first)] = by_registry[registry];
  }
  return logins;
}

ReleaseOrigin origin_of(const std::string& directory) {
  ReleaseOrigin origin{base64(crypto::random_bytes(12))};
  for (const char* variable : {"LOGNAME", "USER", "SUDO_USER"}) {
    if (const char* name = std::getenv(variable)) origin.user = name;
  }
  if (origin.user.empty()) origin.user = getuid() == 0 ? "root" : std::to_string(getuid());
  if (!directory.empty())
    origin.commit = trimmed(os::output_of_program({"git", "-C", directory, "describe", "--always",
                                                   "--dirty", "--exclude=*"})
                                .value_or(""));
  return origin;
}

Result<schema::ReleaseResponse> post_release(const Console& console, EngineClient& engine,
                                             const std::string& target, const Json& body) {
  const InterruptScope scope(engine);
  Result<Json> sent = engine.post(target, body);
  if (!sent.ok() && !scope.was_interrupted() && sent.error().code == Errc::kUnavailable &&
      sent.error().reason != Reason::kNoLeader)
    sent = engine.post(target, body);
  if (scope.was_interrupted())
    return Error{Errc::kUnavailable,
                 "interrupted; if the cluster has accepted it, the release goes on; see `edgeswarm "
                 "stack history`",
                 Reason::kInterrupted};
  ES_TRY(auto response, read_as<schema::ReleaseResponse>(sent));
  for (const std::string& line : response.lines) console.out(one_line(line) + "\n");
  for (const std::string& warning : response.warnings) console.warn(one_line(warning) + "\n");
  return response;
}

Result<Submission> submit_release(const Console& console, EngineClient& engine,
                                  const std::string& endpoint, schema::ReleaseRequest request,
                                  bool is_forced) {
  std::vector<Merge> merges;
  for (auto& [stack, objects] : request.stacks)
    ES_CHECK(resolve_binds(console, engine, request.is_dry_run ? "" : endpoint, stack, request,
                           is_forced, objects, merges));
  for (std::vector<std::string> missing;;) {
    ES_TRY(schema::ReleaseResponse response,
           post_release(console, engine, "/edgeswarm/v1/releases",
                        json::write(with_digests(request, missing))));
    if (request.is_dry_run && response.lines.empty()) console.out("Nothing would change.\n");
    if (response.missing.empty()) return Submission{response.request_id, std::move(merges)};
    if (!missing.empty() && response.missing.size() >= missing.size())
      return conflict("another command has changed " + response.missing.front() + "; deploy again");
    missing = std::move(response.missing);
  }
}

}  // namespace es::client
