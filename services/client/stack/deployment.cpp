#include "services/client/stack/deployment.h"

#include <unistd.h>

#include <algorithm>
#include <iterator>

#include "core/base/base64.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "platform/linux/crypto/random.h"
#include "platform/linux/layers/byte_source.h"
#include "platform/linux/os/local_program.h"
#include "services/client/console/document.h"
#include "services/client/engine/archive_upload.h"
#include "services/client/engine/archives.h"
#include "services/client/engine/loaded_images.h"
#include "services/client/engine/registry_auth.h"
#include "services/client/progress/interrupt_scope.h"
#include "services/client/stack/bind_sources.h"
#include "services/client/stack/deploy_plan.h"
#include "services/client/stack/fact_reader.h"
#include "services/client/stack/file_image.h"
#include "services/shared/images/reference.h"
#include "services/shared/json/write.h"

namespace es::client {

namespace {

// A larger file is sent only if the cluster lacks it. In base 64, the files of one request must leave
// room for its services below http::kMaxBodyBytes.
constexpr size_t kMaxUnaskedFileBytes = 1536;
constexpr size_t kMaxFileBytesPerRequest = 1536 << 10;

// Returns the request with digests in the place of the large contents, apart from the missing ones that fit.
schema::ReleaseRequest with_digests(schema::ReleaseRequest request,
                                    const std::vector<std::string>& missing) {
  size_t bytes = 0;
  for (auto& [name, stack] : request.stacks) {
    for (StackFile& one : stack.files) {
      if (!one.spec || one.spec->data.size() <= kMaxUnaskedFileBytes) continue;
      std::string& data = one.spec->data;
      const bool is_missing = std::ranges::contains(missing, file_title(one.kind, one.name));
      if (is_missing && (bytes == 0 || bytes + data.size() <= kMaxFileBytesPerRequest)) {
        bytes += data.size();
        continue;
      }
      request.is_partial = request.is_partial || is_missing;
      one.digest = layers::digest_of(std::exchange(data, {}));
    }
  }
  return request;
}

// Returns the digest of the path's image. A dry run has no endpoint, and gets a digest that no image has.
Result<std::string> load_file_image(const Console& console, EngineClient& engine,
                                    const std::string& endpoint, const BoundPath& path) {
  const std::string& image = path.content.image;
  ES_TRY(auto loaded, list_loaded_images(engine, {image}));
  if (loaded.empty() && endpoint.empty()) return layers::digest_of(image);
  if (loaded.empty() && !path.content.sealed) {
    console.out(one_line("Sending " + path.name) + "\n");
    ES_TRY(const auto archive, open_file_image(path.content));
    ES_TRY(const http::Response response, upload_archive(endpoint, *archive, load_request(true)));
    ES_CHECK(print_load_response(console, response.body, true));
    ES_TRY(loaded, list_loaded_images(engine, {image}));
  }
  if (loaded.empty()) return not_found("its image " + image + " is gone; try again");
  return loaded[0].digest;
}

// No image is sent for a deploy that is refused.
Result<DeployPlan> prepare_stack(const Console& console, EngineClient& engine,
                                 const std::string& endpoint, const WantedStack& wanted) {
  ES_TRY(DeployFacts facts, read_facts(engine, wanted.name, !wanted.project.paths.empty()));
  facts.now = console.now();
  ES_TRY(DeployPlan plan, plan_deploy(wanted, facts));
  while (!plan.questions.empty()) {
    ES_CHECK(answer_questions(engine, plan.questions, facts));
    ES_TRY(plan, plan_deploy(wanted, facts));
  }
  for (const std::string& line : plan.lines) console.out(one_line(line) + "\n");
  for (const std::string& text : plan.warnings) console.warn("WARNING: " + one_line(text) + "\n");
  if (plan.uploads.empty()) return plan;
  for (const BoundPath& path : plan.uploads) {
    const Result<std::string> digest = load_file_image(console, engine, endpoint, path);
    if (!digest.ok()) return prefixed(path.location + path.name + ": ", digest.error());
    facts.file_images[path.content.image] = *digest;
  }
  return plan_deploy(wanted, facts);
}

}  // namespace

Result<ProjectStack> plan_with_warnings(const Console& console, compose::Project& project,
                                        const BindOptions& options) {
  Result<Stack> stack = compose::plan_stack(project);
  std::vector<BoundPath> paths;
  if (stack.ok()) paths = read_bind_sources(project, *stack, options);
  for (const std::string& warning : project.warnings) console.warn(one_line(warning) + "\n");
  if (!stack.ok()) return stack.error();
  for (const StackFile& one : stack->files) {
    if (one.kind == FileKind::kConfig && one.spec && is_own_secret(one.spec->data, options))
      return invalid(
          one.location +
          "it has a secret key of edgeswarm, and a config is not secret; remove it from the stack");
  }
  return ProjectStack{std::move(*stack), std::move(paths)};
}

Labels logins_for(const Console& console, const Stack& stack) {
  Labels logins;
  Labels by_registry;  // a credential helper may ask the user at each call
  for (const StackService& one : stack.services) {
    const std::string& image = one.container().image;
    const std::string registry = images::RemoteName::parse(image).value_or({}).registry;
    if (!by_registry.contains(registry)) by_registry[registry] = registry_auth_for(console, image);
    logins[std::string(cut_at(image, '@').first)] = by_registry[registry];
  }
  return logins;
}

ReleaseOrigin origin_of(const std::string& directory) {
  ReleaseOrigin origin{base64(crypto::random_bytes(12))};
  origin.user = author();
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
                                  const std::string& endpoint, Deploy deploy) {
  schema::ReleaseRequest& request = deploy.request;
  std::vector<Merge> merges;
  for (auto& [name, stack] : request.stacks) {
    const WantedStack wanted{name,
                             {std::move(stack), std::move(deploy.paths[name])},
                             deploy.is_forced,
                             request.origin.bundle.has_value(),
                             request.prunes,
                             request.spared};
    ES_TRY(DeployPlan plan,
           prepare_stack(console, engine, request.is_dry_run ? "" : endpoint, wanted));
    stack = std::move(plan.stack);
    std::ranges::move(plan.merges, std::back_inserter(merges));
  }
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
