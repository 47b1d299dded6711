#include "services/cli/stack/built_images.h"

#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/document.h"

namespace es::cli {

namespace {

// Returns the first of `names` that is loaded, or else the one that the service has; empty if
// there is none. It never asks a registry, where the name would be somebody else's.
Result<std::string> first_loaded(EngineClient& engine, const std::string& service,
                                 const Json& names) {
  for (const Json& name : names) {
    const auto found = engine.get("/distribution/" + http::percent_encode(text_of(name), true) +
                                  "/json?loaded=anywhere");
    if (found.ok()) return text_of(name);
    if (found.error().code != Errc::kNotFound) return found.error();
  }
  const std::string image = text_at(engine.get("/services/" + path_escape(service)).value_or({}),
                                    "/Spec/TaskTemplate/ContainerSpec/Image");
  const std::string name(cut_at(image, '@').first);
  return std::ranges::count(names, Json(name)) > 0 ? name : "";
}

}  // namespace

Status choose_built_images(const Console& console, EngineClient& engine,
                           std::vector<compose::StackObject>& objects) {
  std::vector<std::string> missing;
  std::string location;
  std::string stack;
  for (compose::StackObject& one : objects) {
    if (!one.spec.contains(compose::kBuiltImagesMember)) continue;
    Json names = std::move(one.spec[compose::kBuiltImagesMember]);
    one.spec.erase(compose::kBuiltImagesMember);
    Json& image = one.spec["TaskTemplate"]["ContainerSpec"]["Image"];
    const bool is_named = names.empty();
    if (is_named) names.push_back(image);
    ES_TRY(const std::string found, first_loaded(engine, one.name, names));
    if (found.empty() && is_named) {
      console.err(one_line(one.location + text_of(image) +
                           " is not loaded, so the nodes will pull it; to use your own build, run "
                           "`docker compose build`, `docker save` and `edgeswarm image load`") +
                  "\n");
    } else if (found.empty()) {
      if (missing.empty()) location = one.location;
      missing.push_back(text_of(image));
      stack = text_at(one.spec, "/Labels/com.docker.stack.namespace");
    } else if (!is_named) {
      image = found;
      one.spec["Labels"][compose::kImageLabel] = found;
    }
  }
  if (missing.empty()) return {};
  return not_found(location + "stacks do not build images, and none is loaded for the key " +
                   "build; run `docker compose -p " + stack +
                   " build` for the boards' platform, and `docker save " +
                   joined_with(missing, " ") + " | edgeswarm image load`");
}

}  // namespace es::cli
