#pragma once
// Opens the store on the present PowerDisk, as the daemon does.

#include "platform/linux/store/edge_db.h"
#include "tests/unit/linux_store/fixture.h"
#include "tests/unit/linux_store/power_disk.h"

namespace es::store {

inline Result<EdgeDb> open_on_disk(ports::Loaded& loaded) {
  ES_TRY(EdgeDb edge, EdgeDb::open("", {"/edge.db", PowerDisk::kVfs}, key(1), loaded));
  ES_CHECK(edge.settle());
  return edge;
}

}  // namespace es::store
