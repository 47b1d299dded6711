#pragma once
// Lookups: what the supervisor asks about each volume in a run. The answers share their indexes, so
// that a run costs as much as there are volumes, and not the square of that.

#include <memory>
#include <optional>

#include "core/state/round.h"
#include "core/volumes/mount_index.h"

namespace es::volumes {

class Lookups {
 public:
  // `round` must outlive this object.
  explicit Lookups(const state::Round& round) : round_(round), mounts_(round.draft) {}

  VolumeCopies group_of(const state::Ref<VolumeCopy>& copy) { return mounts_->group_of(copy); }
  MirrorCheck mirror_check(const VolumeCopy& copy) {
    return {round_.draft, mounts_->services_of(copy)};
  }
  OwnerCheck owner_check(const VolumeCopies& group) {
    if (!owners_) owners_ = std::make_shared<PossibleOwners>(round_.draft, round_.liveness);
    return {owners_, group};
  }

  // Call this when a copy has other mirrors or another failover, because nodes keep room for that.
  void forget_owners() { owners_.reset(); }
  // Call this after a promotion.
  void forget_all() {
    forget_owners();
    mounts_.emplace(round_.draft);
  }

 private:
  const state::Round& round_;
  std::optional<MountIndex> mounts_;
  std::shared_ptr<PossibleOwners> owners_;
};

}  // namespace es::volumes
