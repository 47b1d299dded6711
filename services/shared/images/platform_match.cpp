#include "services/shared/images/platform_match.h"

namespace es::images {

namespace {

// Each older ARM version scores 1 less, so this must exceed the number of versions.
constexpr int kExactMatchScore = 100;

// "v6" is 6. An image for "arm" without a variant means v7, one for "arm64" v8
// (containerd/platforms, normalize).
int arm_version(const Platform& platform) {
  if (platform.variant.size() == 2 && platform.variant[0] == 'v') return platform.variant[1] - '0';
  return platform.architecture == "arm64" ? 8 : 7;
}

std::optional<int> match_architecture(const Platform& node, const Platform& image) {
  if (image.architecture.empty() && node.os == image.os) return 0;
  if (node.os != image.os || node.architecture != image.architecture) return std::nullopt;
  if (node.architecture == "arm" || node.architecture == "arm64") {
    const int age = arm_version(node) - arm_version(image);
    return age >= 0 ? std::optional(kExactMatchScore - age) : std::nullopt;
  }
  if (node.variant == image.variant) return kExactMatchScore;
  return image.variant.empty() ? std::optional(0) : std::nullopt;
}

}  // namespace

std::optional<int> match_platform(const Platform& node, const Platform& image) {
  if (const auto score = match_architecture(node, image)) return kExactMatchScore + 1 + *score;
  const std::optional<Platform> compat = compat_platform(node);
  return compat ? match_architecture(*compat, image) : std::nullopt;
}

}  // namespace es::images
