#pragma once
// Autolock: reconciles the lock of the data disk with the cluster's autolock setting
// (docs/internals/design/security.md#autolock).

#include <optional>
#include <string>

#include "services/daemon/resources.h"

namespace es::daemon {

class Autolock {
 public:
  // Destroy the member before this object: it may hold a call to it.
  explicit Autolock(const Resources& resources)
      : node_(resources), retry_timer_(resources.loop, [this] { reconcile(); }) {}

  // Cheap if the lock is right. Call it after each change of the cluster.
  void reconcile();

 private:
  std::optional<std::string> desired_lock() const;

  const Resources& node_;
  bool is_checking_ = false;
  loop::Timer retry_timer_;
};

}  // namespace es::daemon
