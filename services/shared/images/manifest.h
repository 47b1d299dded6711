#pragma once
// The entries of an image index (OCI image specification, image-index.md; Docker calls it a
// manifest list).

#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/platform.h"
#include "services/shared/json/json.h"

namespace es::images {

struct Candidate {
  std::string digest;  // of a manifest; not checked
  Platform platform;   // empty: the index does not say
};

// Returns nothing for a manifest that only signs or describes another one. Errors: kInvalid.
Result<std::optional<Candidate>> read_candidate(const json::Json& descriptor);

// Returns the candidate that suits `node` best. `owner` begins the error message. Errors: kInvalid
// if the node can run none of them.
Result<Candidate> best_candidate(const std::vector<Candidate>& candidates, const Platform& node,
                                 const std::string& owner);

// Returns the platform of an image that an index lists for `listed`. Older tools write the builder's
// processor into the configuration of an image for another one, so the index decides.
Platform platform_by_index(const Platform& configured, const Platform& listed);

// Returns the distinct platforms of the candidates; none if there are more than a service can have.
std::vector<Platform> platforms_of(const std::vector<Candidate>& candidates);

}  // namespace es::images
