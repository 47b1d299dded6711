#include "services/shared/images/manifest.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "services/shared/images/platform_match.h"
#include "services/shared/json/lenient.h"

namespace es::images {

Result<std::optional<Candidate>> read_candidate(const json::Json& descriptor) {
  Candidate candidate;
  const json::Json& platform = json::member(descriptor, "platform");
  ES_TRY(candidate.digest, json::text_member(descriptor, "digest"));
  ES_TRY(candidate.platform.architecture, json::text_member(platform, "architecture"));
  ES_TRY(candidate.platform.os, json::text_member(platform, "os"));
  ES_TRY(candidate.platform.variant, json::text_member(platform, "variant"));
  const bool is_image =
      candidate.platform.os != "unknown" &&
      !json::member(descriptor, "annotations").contains("vnd.docker.reference.type");
  return is_image ? std::optional(std::move(candidate)) : std::nullopt;
}

Result<Candidate> best_candidate(const std::vector<Candidate>& candidates, const Platform& node,
                                 const std::string& owner) {
  const Candidate* best = nullptr;
  int best_score = -1;
  std::string offered;
  for (const Candidate& one : candidates) {
    const auto score = match_platform(node, one.platform);
    if (score && *score > best_score) {
      best = &one;
      best_score = *score;
    }
    offered += (offered.empty() ? ", only for " : ", ") + platform_text(one.platform);
  }
  if (best != nullptr) return *best;
  return invalid(owner + " has no image for " + platform_text(node) + shortened(offered, 300));
}

Platform platform_by_index(const Platform& configured, const Platform& listed) {
  return listed.architecture.empty() || runs(listed, configured) ? configured : listed;
}

std::vector<Platform> platforms_of(const std::vector<Candidate>& candidates) {
  constexpr size_t kMaxPlatforms = 64;
  std::vector<Platform> platforms;
  for (const Candidate& one : candidates) {
    if (std::ranges::count(platforms, one.platform) == 0 && !one.platform.architecture.empty())
      platforms.push_back(one.platform);
    if (platforms.size() > kMaxPlatforms) return {};
  }
  return platforms;
}

}  // namespace es::images
