#include "services/cli/stack/built_images.h"

#include <set>

#include "core/base/ascii.h"
#include "core/base/printable.h"
#include "core/base/text.h"
#include "services/cli/client/document.h"

namespace es::cli {

namespace {

// Returns the first of `names` that is loaded, or else the one that the service has; empty if
// there is none.
Result<std::string> first_loaded(EngineClient& engine, const std::string& service,
                                 const Json& names) {
  for (const Json& name : names) {
    ES_TRY(const auto found, find_loaded_image(engine, text_of(name)));
    if (found) return text_of(name);
  }
  const std::string image = text_at(engine.get("/services/" + path_escape(service)).value_or({}),
                                    "/Spec/TaskTemplate/ContainerSpec/Image");
  const std::string name(cut_at(image, '@').first);
  return std::ranges::count(names, Json(name)) > 0 ? name : "";
}

}  // namespace

Result<std::optional<schema::LoadedImage>> find_loaded_image(EngineClient& engine,
                                                             const std::string& name) {
  const auto found = read_as<schema::LoadedImage>(
      engine.get("/edgeswarm/v1/loaded-images/" + http::percent_encode(name, true)));
  if (found.ok()) return std::optional(*found);
  if (found.error().code != Errc::kNotFound) return found.error();
  return std::optional<schema::LoadedImage>();
}

void print_loaded_images(const Console& console, EngineClient& engine,
                         const std::vector<compose::StackObject>& objects) {
  std::set<std::string> names;
  for (const compose::StackObject& one : objects)
    names.insert(text_at(one.spec, "/TaskTemplate/ContainerSpec/Image"));
  for (const std::string& name : names) {
    if (name.empty() || name.find('@') != name.npos) continue;
    const auto image = find_loaded_image(engine, name).value_or({});
    if (!image) continue;
    console.out(one_line("Using image " + name + " (" + short_id(image->digest) + "), loaded" +
                         (image->node.empty() ? " earlier" : " on " + image->node) +
                         (image->age_s < 0
                              ? ""
                              : " " + lowered(human_duration(seconds(image->age_s))) + " ago")) +
                "\n");
  }
}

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
      console.err(
          one_line(
              one.location + text_of(image) +
              " is not loaded, so the nodes will pull it; to use your own build, add --build") +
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
  return not_found(location + "no image is loaded for the key build; " +
                   "add --build, or run `docker compose -p " + stack +
                   " build` for the boards' platform, and `docker save " +
                   joined_with(missing, " ") + " | edgeswarm image load`");
}

}  // namespace es::cli
