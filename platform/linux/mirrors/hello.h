#pragma once
// Hello: the data of the first record of a pass.

#include <string>

#include "platform/linux/mirrors/mirror_directory.h"

namespace es::mirrors {

// The state of a mirror contains the origin, and must stay below os::kSmallFileBytes.
constexpr size_t kMaxHelloBytes = 60 << 10;

struct Hello {
  Origin origin;
  std::string key;         // as in TreeIndex
  std::string generation;  // as in TreeIndex

  static constexpr auto kFields =
      field_list(field(1, "Origin", &Hello::origin), field(2, "Key", &Hello::key),
                 field(3, "Generation", &Hello::generation));
};

}  // namespace es::mirrors
