#include "services/client/engine/loaded_images.h"

#include "core/base/text.h"
#include "core/model/image_reference.h"
#include "services/client/console/document.h"

namespace es::client {

Result<std::vector<schema::LoadedImage>> list_loaded_images(EngineClient& engine,
                                                            const std::vector<std::string>& names,
                                                            bool with_all) {
  return read_as<std::vector<schema::LoadedImage>>(
      engine.get("/edgeswarm/v1/loaded-images" +
                 query({{"names", joined_with(names, ",")}, {"all", with_all ? "1" : ""}})));
}

void note_load(std::string_view response, ImageDigests& digests) {
  for (const std::string_view line : split_nonempty(response, '\n')) {
    const std::string pin = text_at(json::parse(line).value_or({}), "/pin");
    const auto [name, digest] = cut_at(pin, '@');
    if (!is_digest(digest)) continue;
    std::vector<std::string>& known = digests[std::string(name)];
    std::erase(known, digest);
    known.emplace_back(digest);
  }
}

Result<Labels> name_images(EngineClient& engine, const ImageDigests& digests) {
  if (digests.empty()) return Labels();
  return read_as<Labels>(engine.post("/edgeswarm/v1/image-names", digests));
}

}  // namespace es::client
