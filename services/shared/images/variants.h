#pragma once
// Joins the images that one name has for several platforms under an index. Services are pinned to
// its digest, and each node follows it to its own platform (describe_image()).

#include <cstddef>
#include <string>
#include <vector>

#include "services/shared/images/archive_plan.h"
#include "services/shared/images/manifest.h"

namespace es::images {

// Of one index. Docker's official images have about ten.
constexpr size_t kMaxVariants = 32;

struct Variant {
  PlannedImage planned;
  Candidate listed;  // its entry in an index
};

// Adds the variants to `images`, the one that suits `node` best first; only that one gets `tags`.
// Uses `index` if it lists exactly these variants. Otherwise, it makes an index that refers to
// their configurations, because not every archive has manifests.
// Pre: there is a variant, and each has another platform. Errors: kLimit.
Status add_variants(std::vector<Variant> variants, const std::vector<std::string>& tags,
                    std::string index, const Platform& node, std::vector<PlannedImage>& images);

}  // namespace es::images
