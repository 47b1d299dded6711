#pragma once
// The checks that `edgeswarm doctor` asks the daemon for.

#include <string>
#include <vector>

#include "core/model/data_path.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /image-copies
struct ImageCopies {
  uint64_t images = 0;              // the loaded images that services use
  uint64_t copies = 0;              // on how many nodes each image should be
  std::vector<std::string> errors;  // one sentence for each image that is on fewer nodes

  static constexpr auto kFields =
      field_list(field(1, "Images", &ImageCopies::images), field(2, "Copies", &ImageCopies::copies),
                 field(3, "Errors", &ImageCopies::errors));
};

// GET /data-paths
struct DataPaths {
  bool is_pending = false;          // the probes still run, and the other members mean nothing
  std::vector<std::string> errors;  // one sentence for each path that has failed
  uint32_t data_port = 0;           // the UDP port of the tunnel
  int64_t reached_nodes = 0;
  int64_t skipped_nodes = 0;                      // that could not be probed
  PathState lan = PathState::kUnknown;            // from tasks to the LAN
  GatewayState gateway = GatewayState::kUnknown;  // from tasks to the default gateway

  static constexpr auto kFields = field_list(
      field(1, "Pending", &DataPaths::is_pending), field(2, "Errors", &DataPaths::errors),
      field(3, "DataPathPort", &DataPaths::data_port),
      field(4, "ReachedNodes", &DataPaths::reached_nodes),
      field(5, "SkippedNodes", &DataPaths::skipped_nodes), field(6, "LAN", &DataPaths::lan),
      field(7, "Gateway", &DataPaths::gateway));
};

}  // namespace es::schema
