#pragma once
// PackCollector: frees the space of packs. A pack that no layer uses is removed. One whose own layer
// is gone, but into which later layers redirect, gets holes in place of all blocks that they do not
// use. That writes no data, works on a full disk and below running tasks, and can be interrupted.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "platform/linux/layers/recipe.h"

namespace es::layers {

class PackCollector {
 public:
  // Lists the packs. Those that are created afterwards stay as they are.
  explicit PackCollector(std::string packs_dir);

  // Call this for all layers first. The pack stays whole.
  void keep_pack(PackId pack) { orphans_.erase(pack); }
  // Returns true if keep_extent() would change something for one of these packs.
  bool needs_extents(const RecipeSummary& layer) const;
  void keep_extent(const Extent& extent);

  // Returns the packs that it has removed. Errors: kIo.
  Result<std::vector<PackId>> collect();

 private:
  using Blocks = std::map<uint64_t, uint32_t>;  // position -> stored bytes

  std::string packs_dir_;
  std::map<PackId, Blocks> orphans_;  // the packs without a layer, and what others use of them
};

}  // namespace es::layers
