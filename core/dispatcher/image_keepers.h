#pragma once
// ImageKeepers: decides which nodes keep the loaded images of services, so that each is on
// state::kImageCopies nodes. The choice is not in the log: it follows from what the nodes have
// reported, so the next leader makes the same one.

#include <cstdint>
#include <map>
#include <vector>

#include "core/state/event.h"
#include "core/state/image_catalog.h"
#include "core/state/liveness.h"

namespace es::dispatcher {

// For one image, including the nodes that have failed to copy it. If that many cannot, the fault is
// likely the source's.
constexpr size_t kMaxKeepers = 5;

class ImageKeepers {
 public:
  // Call this for each change of the tables.
  void on_event(const state::Event& event);
  // Returns the nodes whose retention has changed. Does nothing unless a service, a node or the
  // liveness of one has changed.
  std::vector<NodeId> update(const state::Tables& tables, const state::Liveness& liveness);
  ImageRetention retention_of(NodeId node) const;

 private:
  struct Candidate;
  using Plan = std::map<NodeId, ImageRetention>;

  std::vector<Candidate> rank(const state::Tables& tables, const state::Liveness& liveness,
                              const state::ImageCatalog::Use& use) const;
  static void choose(const std::vector<Candidate>& ranked, const state::ImageCatalog::Use& use,
                     Plan& plan);

  Plan plan_;
  bool is_dirty_ = true;
  uint64_t liveness_changes_ = 0;
};

}  // namespace es::dispatcher
