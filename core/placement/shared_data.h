#pragma once
// With Compose's defaults, whatever one service writes and another mounts, itself or through a parent
// directory, is on one board (docs/internals/design/volumes.md#bindings). This file says what that
// is, and finds the data for which it is too late.

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "core/model/host_path.h"
#include "core/state/draft.h"

namespace es::placement {

// Returns the nodes on which the service has tasks that run, or are about to.
std::set<NodeId> nodes_of(const state::Draft& draft, const Service& service,
                          const std::function<bool(const Task&)>& counts = {});

// Returns true if one of the two writes something that the other has. A view of a directory of the
// system that only reads, as monitors have it, has nothing merely as a parent.
bool overlap(const std::vector<BindSource>& first, const std::vector<BindSource>& second);

// Returns all that the rule covers of a service with this specification: host paths, and the names
// of volumes. It is empty if the service is exempt.
std::vector<BindSource> shared_places(const Service& service, const TaskSpec& spec);

// Returns true if the constraints of the two leave them no common node, although each has some.
bool are_pinned_apart(const state::Draft& draft, const TaskSpec& first, const TaskSpec& second);

class SharedData {
 public:
  // `draft` outlives this object, and keeps its services.
  explicit SharedData(const state::Draft& draft);

  // Returns "/srv/apps/photos on pi-2, …": what others write, and what the running tasks of the service
  // mount, but cannot see. It is empty if they see all.
  std::string unseen_by(const Service& service) const;
  // Returns a warning for each service whose constraints keep it from what another one writes in its
  // mounts. Only what concerns the stack of `release` counts.
  std::vector<std::string> partial_views(const StackRelease& release) const;
  // `before` is null for a new service. Errors: kPrecondition if `service` has a new mount, and the data
  // that it would need is on several nodes.
  Status check_new_mounts(const Service* before, const Service& service) const;

 private:
  struct Member {
    state::Ref<Service> service;
    std::vector<BindSource> places;
  };
  using Locations = std::map<std::string, std::set<NodeId>>;  // by path or name

  Locations locate(const Service& service, const std::vector<BindSource>& places) const;
  std::set<NodeId> nodes_kept_from(const Service& viewer, const Service& writer,
                                   const std::string& place) const;
  std::set<NodeId> nodes_with(const std::string& place, const Service* writer) const;
  std::string text_of(const Locations& locations) const;
  std::string remedy_for(const Service& service, const Locations& needed) const;

  const state::Draft& draft_;
  std::vector<Member> members_;
};

}  // namespace es::placement
