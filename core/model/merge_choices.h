#pragma once
// MergeChoices: what a deploy has decided about single files of a bound directory. Only the client can
// ask git and the user, and only the node can merge, so the choices travel in a config beside the files
// (docs/internals/design/releases.md#project-files). Most deploys need none.

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "core/base/fields.h"

namespace es {

// Paths are like "/a/b", and each list is sorted.
struct MergeChoices {
  uint64_t serial = 0;  // This is the serial number of the deploy; see ArchiveTarget.
  // The files at or below these paths stay although the project lacks them. "" is the whole directory.
  std::vector<std::string> kept = {};
  // The ConflictChoice of the deploy also holds for these files, which are data or gone from the project.
  std::vector<std::string> chosen = {};
  // No kept release has the earlier files, as after `stack rm`.
  bool lacks_way_back = false;

  bool keeps(std::string path) const {
    while (!std::ranges::binary_search(kept, path)) {
      if (!path.contains('/')) return false;
      path.resize(path.rfind('/'));
    }
    return true;
  }

  static constexpr auto kFields =
      field_list(field(1, "Serial", &MergeChoices::serial), field(2, "Kept", &MergeChoices::kept),
                 field(3, "Chosen", &MergeChoices::chosen),
                 field(4, "NoWayBack", &MergeChoices::lacks_way_back));
  bool operator==(const MergeChoices&) const = default;
};

}  // namespace es
