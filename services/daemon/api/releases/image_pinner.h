#pragma once
// ImagePinner: on the leader, asks the nodes which builds the services run that await a pin, and submits
// what core/orchestrator/image_pins.h chooses. It has no timer while no service awaits one.

#include <memory>

#include "core/base/backoff.h"
#include "core/base/log.h"
#include "core/orchestrator/image_pins.h"
#include "services/daemon/api/backends.h"

namespace es::daemon::api {

class ImagePinner {
 public:
  // `backends` outlives this object.
  ImagePinner(const Backends& backends, Logger log);

 private:
  bool has_work() const;
  void on_notification(const Notification& notification);
  void schedule();
  void pin_services(const wire::ReadingsByNode& readings);
  void submit(const orchestrator::PinImage& pin);

  const Backends& backends_;
  Logger log_;
  // A name that no registry has never gets a pin, so the attempts become rare.
  Backoff backoff_{milliseconds(250), hours(1)};
  std::unique_ptr<Subscription> timer_;
  std::unique_ptr<Subscription> subscription_;
  std::shared_ptr<int> alive_ = std::make_shared<int>();  // Callbacks do nothing once it is gone.
};

}  // namespace es::daemon::api
