#pragma once
// What the loss of a board would do, for `doctor --site`.

#include <string>
#include <vector>

#include "core/model/meta.h"
#include "services/shared/schema/schema.h"

namespace es::schema {

// GET /overview/losses returns one of these for each node that is not down.
struct BoardLoss {
  std::string node;  // its name
  bool loses_quorum = false;
  Labels stopped;  // the services that would have no task, each with the reason
  std::vector<std::string> with_anonymous_volumes;  // the services whose anonymous volumes it has

  static constexpr auto kFields = field_list(
      field(1, "Node", &BoardLoss::node), field(2, "LosesQuorum", &BoardLoss::loses_quorum),
      field(3, "Stopped", &BoardLoss::stopped),
      field(4, "WithAnonymousVolumes", &BoardLoss::with_anonymous_volumes));
};

}  // namespace es::schema
