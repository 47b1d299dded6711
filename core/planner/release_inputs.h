#pragma once
// ReleaseInputs: a request for a release, and all that the planner needs besides the tables. The
// daemon gathers the facts of its node, and the answers of registries and of other nodes.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/stack_definition.h"
#include "core/model/stack_release.h"
#include "core/model/volume.h"
#include "core/wire/readings.h"

namespace es::planner {

// What a name means among the images that users have loaded.
struct LoadedName {
  bool is_loaded = false;
  // This is unset if nodes have separate images for their platforms.
  std::optional<OfferedBuild> build = {};
  std::vector<Platform> platforms = {};
  std::vector<std::string> part_digests = {};  // These are the images of the build's platforms.
  std::string own_digest = {};                 // A user has loaded this one on this node.
  std::string origin = {};                     // "(3f2a1b4c5d6e), loaded on pi-1 5m ago"
};

// These members are as in schema::ReleaseRequest.
struct ReleaseOrder {
  std::map<std::string, Stack> stacks;
  ReleaseOrigin origin = {};
  bool prunes = false;
  ResolveImage resolve = ResolveImage::kChanged;
  Labels pins = {};
  bool is_dry_run = false;
  std::vector<std::string> spared = {};
};

// What choose_images() and the lookups have decided, besides the images of the services.
struct ImageOutcome {
  std::map<std::string, OfferedBuild> builds;  // Each service is offered this loaded image.
  std::map<std::string, PinRule> pin_rules;    // These services get no digest.
  std::set<std::string> by_name;               // These services take what their image's name means.
  Labels pulled_over;                          // This is for SubmitRelease.
  Labels origin_lines;  // Each line says when the image with this name was loaded.
};

struct ReleaseInputs {
  ReleaseOrder order;
  NodeId node = {};                               // This manager has got the request.
  std::map<std::string, LoadedName> loaded = {};  // It has each name that a service may have.
  ImageOutcome images = {};
  std::vector<Volume> volumes = {};  // These are on this node; only if a service has a mount.
  std::multimap<std::string, NodeId> docker_volumes = {};  // Only if a stack has a new volume.
  wire::ReadingsByNode readings =
      {};  // Only if the plan needs the nodes' volumes, paths or builds.
  std::vector<std::string> lines = {};  // The client is told these before those of the plan.
  std::vector<std::string> warnings = {};

  const LoadedName& loaded_as(const std::string& image) const {
    static const LoadedName kNone;
    const auto found = loaded.find(image);
    return found == loaded.end() ? kNone : found->second;
  }
};

// Pure functions that need the libraries of other layers.
struct PlanTools {
  std::string (*digest_of)(std::string_view content);
  // It returns one text for each setting that differs, with the names that users know.
  std::vector<std::string> (*differences)(const ServiceSpec& before, const ServiceSpec& after);
};

}  // namespace es::planner
