#include "services/shared/images/variants.h"

#include <algorithm>
#include <map>

#include "services/shared/images/platform_match.h"
#include "services/shared/json/json.h"
#include "services/shared/json/lenient.h"

namespace es::images {

namespace {

// Each variant holds a copy in memory.
constexpr size_t kMaxReusedIndexBytes = 64 << 10;

bool lists_exactly(const std::string& text, const std::vector<Variant>& variants) {
  if (text.empty() || text.size() > kMaxReusedIndexBytes) return false;
  const json::Json index = json::parse_image_document(text).value_or({});
  if (json::member(index, "schemaVersion") != 2 || index.contains("layers")) return false;
  size_t count = 0;
  for (const json::Json& descriptor : json::member(index, "manifests")) {
    const auto listed = read_candidate(descriptor);
    if (!listed.ok()) return false;
    if (!*listed) continue;
    if (count == variants.size() || (*listed)->digest != variants[count].listed.digest ||
        (*listed)->platform != variants[count].listed.platform)
      return false;
    ++count;
  }
  return count == variants.size();
}

// The same variants give the same text, in any order.
std::string make_index(const std::vector<Variant>& variants) {
  std::map<std::string, const Variant*> by_platform;
  for (const Variant& one : variants) by_platform[platform_text(one.listed.platform)] = &one;
  json::Json index;
  index["schemaVersion"] = 2;
  for (const auto& [text, variant] : by_platform) {
    json::Json& descriptor = index["manifests"].emplace_back();
    descriptor["mediaType"] = "application/vnd.oci.image.config.v1+json";
    descriptor["digest"] = variant->planned.image.id;
    descriptor["size"] = variant->planned.config_text.size();
    descriptor["platform"]["architecture"] = variant->listed.platform.architecture;
    descriptor["platform"]["os"] = variant->listed.platform.os;
    descriptor["platform"]["variant"] = variant->listed.platform.variant;
  }
  return json::print(index);
}

}  // namespace

Status add_variants(std::vector<Variant> variants, const std::vector<std::string>& tags,
                    std::string index, const Platform& node, std::vector<PlannedImage>& images) {
  if (variants.size() > kMaxVariants)
    return over_limit("the image has more than " + std::to_string(kMaxVariants) + " platforms");
  const bool has_index = variants.size() > 1 && !tags.empty();
  const bool reuses_index = has_index && lists_exactly(index, variants);
  if (has_index && !reuses_index) index = make_index(variants);
  const std::string pin = "@" + layers::digest_of(index);
  std::vector<Platform> platforms;
  size_t best = 0;
  for (size_t i = 0; i < variants.size(); ++i) {
    platforms.push_back(variants[i].listed.platform);
    if (match_platform(node, platforms[i]) > match_platform(node, platforms[best])) best = i;
  }
  std::swap(variants[0], variants[best]);
  // Without a name, no service could be pinned to the index.
  for (size_t i = 0; i < (has_index ? variants.size() : 1); ++i) {
    PlannedImage& planned = images.emplace_back(std::move(variants[i].planned));
    ports::Image& image = planned.image;
    image.tags = i == 0 ? tags : std::vector<std::string>();
    image.is_variant = i > 0;
    if (!reuses_index) planned.manifests.clear();
    if (!has_index) continue;
    planned.manifests.push_back(index);
    image.platforms = platforms;
    for (const std::string& tag : tags) {
      const std::string reference = tag.substr(0, tag.rfind(':')) + pin;
      if (std::ranges::count(image.digests, reference) == 0) image.digests.push_back(reference);
      if (i == 0) image.indexed_tags.push_back(tag + pin);
    }
  }
  return {};
}

}  // namespace es::images
