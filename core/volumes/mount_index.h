#pragma once
// MountIndex: says which volumes are mounted together, and by which services. After its first answer,
// each further one costs only as much as the group is large.

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "core/volumes/owner_check.h"

namespace es::volumes {

class MountIndex {
 public:
  // `draft` must outlive the index. Its services, and the states and claims of its copies, must not
  // change meanwhile.
  explicit MountIndex(const state::Draft& draft) : draft_(draft) {}

  // See mounted_together(). The copies are as the draft has them now.
  VolumeCopies group_of(const state::Ref<VolumeCopy>& copy);
  // Returns the services that name the copy or have a claim on it; some may appear twice.
  std::vector<state::Ref<Service>> services_of(const VolumeCopy& copy);

 private:
  using CopiesBySlot = std::multimap<std::pair<std::string, uint64_t>, VolumeCopyId>;

  const CopiesBySlot& bound_copies_on(NodeId node);
  std::vector<state::Ref<Service>> services_naming(const std::string& volume);
  std::set<VolumeCopyId> neighbours_of(const state::Ref<VolumeCopy>& copy);

  const state::Draft& draft_;
  std::map<NodeId, CopiesBySlot> bound_;
  std::optional<std::multimap<std::string_view, state::Ref<Service>>> services_;  // by volume
};

}  // namespace es::volumes
