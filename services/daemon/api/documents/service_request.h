#pragma once
// Adapts the specification in a client's request before it becomes a command. Clients resolve names
// in their own way, and send back what they received earlier.

#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/service.h"
#include "core/ports/images.h"

namespace es::daemon::api {

// Completes the specification:
// - Replaces the beginning of an image's ID by the whole ID, which every node understands, unless
//   an image on this node has this name.
// - Stores the image's platforms in addition to the client's, if this node has the image and its
//   archive listed them, or if the previous specification had the same image.
// `previous` is null for a new service.
void complete_service_spec(const ports::Images& images, const ServiceSpec* previous,
                           ServiceSpec& spec);

// Returns one sentence for each setting that has less effect than its name suggests, unless the
// previous specification had the same setting, and one if the service binds the API.
std::vector<std::string> setting_warnings(const ServiceSpec* previous, const ServiceSpec& spec);

}  // namespace es::daemon::api
