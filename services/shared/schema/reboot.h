#pragma once
// The rolling reboot of `node reboot`.

#include "core/model/reboot.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /reboot. POST /reboot returns only its ID.
struct RebootOverview {
  std::string id;  // "0" if there has been no rolling reboot
  RebootPhase phase = RebootPhase::kCompleted;
  std::string node = {};                  // whose turn it is, or was when it stopped
  std::vector<std::string> pending = {};  // the nodes that have not rebooted yet, in their order
  std::string error = {};                 // why it has stopped

  static constexpr auto kFields = field_list(
      field(1, "ID", &RebootOverview::id), field(2, "Phase", &RebootOverview::phase),
      field(3, "Node", &RebootOverview::node), field(4, "Pending", &RebootOverview::pending),
      field(5, "Error", &RebootOverview::error));
};

// The body of POST /reboot.
struct RebootRequest {
  std::vector<std::string> nodes;  // names or IDs, in the order of their turns

  static constexpr auto kFields = field_list(field(1, "Nodes", &RebootRequest::nodes));
};

}  // namespace es::schema
