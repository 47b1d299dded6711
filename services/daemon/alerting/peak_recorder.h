#pragma once
// PeakRecorder: on the leader, asks the nodes what their tasks have used, and submits what
// core/orchestrator/peaks.h finds worth storing.

#include <memory>

#include "platform/linux/loop/timer.h"
#include "services/daemon/api/backends.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class PeakRecorder {
 public:
  // Both outlive this object.
  PeakRecorder(const Resources& resources, const api::Backends& backends);

 private:
  bool is_due() const;
  void poll();

  const Resources& node_;
  const api::Backends& backends_;
  loop::Timer timer_{node_.loop, [this] { poll(); }};
  std::shared_ptr<int> alive_ = std::make_shared<int>();  // Callbacks do nothing once it is gone.
};

}  // namespace es::daemon
