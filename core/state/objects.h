#pragma once
// The kinds of objects in the replicated tables, in one list. Rows, events, actions, removals and
// the snapshot are made from it. CONTRIBUTING.md#a-kind-of-object says how to add a kind.

#include <map>
#include <memory>
#include <tuple>

#include "core/model/cluster.h"
#include "core/model/network.h"
#include "core/model/node.h"
#include "core/model/service.h"
#include "core/model/stack_release.h"
#include "core/model/stored_file.h"
#include "core/model/task.h"
#include "core/model/volume_copy.h"
#ifdef ES_SAMPLE_OBJECTS
#include "core/state/sample.h"
#endif

namespace es::state {

template <class... T>
struct Kinds {};

// Kinds that are newer than the first version. The order defines the numbers on the wire and on
// disk. Add new kinds at the end.
#ifdef ES_SAMPLE_OBJECTS
using LaterObjects = Kinds<Network, StoredFile, VolumeCopy, StackRelease, Sample>;
#else
using LaterObjects = Kinds<Network, StoredFile, VolumeCopy, StackRelease>;
#endif

// Target<First..., Each<Kind>...> for all kinds of the list.
template <template <class...> class Target, template <class> class Each, class List, class... First>
struct MadeOf;
template <template <class...> class Target, template <class> class Each, class... T, class... First>
struct MadeOf<Target, Each, Kinds<T...>, First...> {
  using type = Target<First..., Each<T>...>;
};

// Objects are immutable and shared by tables, drafts and events. To change one, make a new one.
template <class T>
using Ref = std::shared_ptr<const T>;

// All objects of one kind, ordered by id, so that every replica iterates in the same order.
template <class T>
using Rows = std::map<decltype(T::id), Ref<T>>;

using AllRows = MadeOf<std::tuple, Rows, LaterObjects, Rows<Cluster>, Rows<Node>, Rows<Service>,
                       Rows<Task>>::type;

template <class T>
Ref<T> find_row(const Rows<T>& rows, const decltype(T::id)& id) {
  const auto it = rows.find(id);
  return it == rows.end() ? nullptr : it->second;
}

}  // namespace es::state
