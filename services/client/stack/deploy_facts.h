#pragma once
// DeployFacts: the snapshot of the cluster from which plan_deploy() decides. Some facts are expensive,
// because a node must read a whole volume for them. So the snapshot has those only after the plan has
// asked for them.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/service.h"
#include "services/client/stack/merge_decision.h"
#include "services/shared/schema/volume_copy.h"

namespace es::client {

struct DeployedService {
  ServiceId id;
  ServiceSpec spec;
};
using DeployedServices = std::map<std::string, DeployedService>;  // by name

// A source whose content a deploy changes in its volume.
struct Merge {
  std::string volume;
  MergeQuestion question;
  std::vector<schema::VolumeOverview> copies;
  std::set<std::string> warnings = {};  // These were printed.
};

struct DataCopy {
  schema::VolumeOverview copy;
  bool may_be_written = false;  // Only the node of a plain volume is asked for this.
};

struct DeployQuestions {
  std::set<FileId> configs;
  std::vector<Merge> previews;
  std::map<std::string, bool> data;  // The value says whether the name is that of a plain volume.
  std::set<std::string> image_volumes;

  bool empty() const {
    return configs.empty() && previews.empty() && data.empty() && image_volumes.empty();
  }
};

struct DeployFacts {
  WallTime now = {};
  DeployedServices services = {};                   // These are the stack's.
  std::vector<schema::VolumeOverview> copies = {};  // See copies_with_data().
  // The sources that the stack's containers have mounted, with the number of those that can write now.
  std::map<std::string, size_t> writers = {};

  // These are the answers to DeployQuestions.
  std::map<FileId, std::string> configs = {};
  std::map<std::string, std::vector<CopyFacts>> previews = {};  // by volume
  std::map<std::string, std::vector<DataCopy>> data = {};       // by volume or host directory
  // These are the paths of each image's VOLUME; nothing if this manager cannot inspect the image.
  std::map<std::string, std::optional<std::set<std::string>>> image_volumes = {};
  Labels file_images = {};  // These are the digests of the images of large paths, by name.
};

}  // namespace es::client
