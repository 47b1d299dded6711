#include "services/cli/bundle/image_pins.h"

#include "core/base/text.h"
#include "services/cli/client/document.h"
#include "services/images/reference.h"
#include "services/json/json.h"

namespace es::cli::bundle {

Result<std::string> ImagePins::own_digest(const std::string& name) {
  ES_TRY(const Json found,
         engine_.get("/distribution/" + http::percent_encode(name, true) + "/json?loaded=1"));
  return text_at(found, "/Descriptor/digest");
}

Status ImagePins::note_load(std::string_view response) {
  constexpr std::string_view kLoaded = "Loaded image: ";
  for (const std::string_view line : split_nonempty(response, '\n')) {
    const std::string text = text_at(json::parse(line).value_or({}), "/stream");
    if (!text.starts_with(kLoaded)) continue;
    const std::string name = text.substr(kLoaded.size(), text.find('\n') - kLoaded.size());
    ES_TRY(std::string digest, own_digest(name));
    std::erase(digests_[name], digest);
    digests_[name].push_back(std::move(digest));
  }
  return {};
}

Status ImagePins::join_platforms() {
  for (auto& [name, digests] : digests_) {
    if (digests.size() == 1) continue;
    ES_CHECK(engine_.post("/edgeswarm/v1/image-indexes" +
                          query({{"name", name}, {"digests", joined_with(digests, ",")}})));
    ES_TRY(std::string digest, own_digest(name));
    digests = {std::move(digest)};
  }
  return {};
}

void ImagePins::pin(Json& spec) {
  const std::string image = text_at(spec, "/TaskTemplate/ContainerSpec/Image");
  if (image.empty() || image.find('@') != image.npos) return;
  const auto signed_image = digests_.find(images::familiar_reference(image).value_or(""));
  std::string digest;
  if (signed_image != digests_.end()) {
    digest = signed_image->second.back();
  } else {
    const Json service =
        engine_.get("/services/" + path_escape(text_at(spec, "/Name"))).value_or({});
    if (!text_at(service, "/Spec/TaskTemplate/ContainerSpec/Image").starts_with(image + "@"))
      digest = own_digest(image).value_or("");
  }
  if (!digest.empty()) spec["TaskTemplate"]["ContainerSpec"]["Image"] = image + "@" + digest;
}

}  // namespace es::cli::bundle
