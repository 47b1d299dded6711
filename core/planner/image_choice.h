#pragma once
// Chooses the image of each service of a request (docs/internals/design/images.md#pins). A name keeps
// its digest unless the user asks for a pull, and a loaded image wins over a registry's.

#include <map>
#include <string>
#include <vector>

#include "core/planner/release_inputs.h"
#include "core/state/tables.h"

namespace es::planner {

struct ImageLookup {
  enum class Kind : uint8_t {
    kAnywhere,  // Loaded images count, and the copies on nodes are the last resort.
    kUpdate,    // The services have a digest from the registry, and keep it without an answer.
    kRival,     // The services have the loaded image, and keep it unless it is an earlier pull.
  };

  Kind kind = Kind::kAnywhere;
  std::vector<ServiceSpec*> specs;           // They are in the ReleaseInputs.
  std::map<std::string, PinRule> pin_rules;  // The services get these if the lookup fails.
};
using ImageLookups = std::map<std::string, ImageLookup>;  // by image

struct LookupAnswer {
  std::string digest;
  std::vector<Platform> platforms = {};
  LoadedOrigin loaded = LoadedOrigin::kUnknown;
};

// Gives each service the image that it has if no lookup succeeds, and returns the lookups. Errors:
// kNotFound if a service with the key `build` has no image.
Result<ImageLookups> choose_images(const state::Tables& tables, ReleaseInputs& inputs);

// Errors: kPrecondition if the user has asked for updates, and the registry has not answered.
Status use_lookup(const std::string& image, const ImageLookup& lookup,
                  const Result<LookupAnswer>& answer, ReleaseInputs& inputs);

}  // namespace es::planner
