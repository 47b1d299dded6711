#pragma once
// ImagePins: binds the stacks of a bundle to its signed images. It notes the digest of each name
// that the bundle loads, and pins services to it.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "services/cli/client/engine_client.h"

namespace es::cli::bundle {

// Errors: those of the daemon.
class ImagePins {
 public:
  explicit ImagePins(EngineClient& engine) : engine_(engine) {}

  // Call this right after each archive, with the daemon's response to its load.
  Status note_load(std::string_view response);
  // Makes one image of those that several archives have for different platforms under one name.
  Status join_platforms();
  // Pins the image in the specification of a service. For an image that is not in the bundle, a
  // service keeps the pin that it has; otherwise, it gets the one that is loaded here, if any.
  void pin(Json& spec);

 private:
  Result<std::string> own_digest(const std::string& name);

  EngineClient& engine_;
  std::map<std::string, std::vector<std::string>> digests_;  // by name, in the order of loading
};

}  // namespace es::cli::bundle
