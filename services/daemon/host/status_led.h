#pragma once
// StatusLed: shows the state of the site on the board's activity LED (docs/guide/sites/offline.md). The event
// loop itself makes each blink, so a daemon that hangs or has ended never says that all is well.

#include <string>

#include "platform/linux/loop/timer.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class StatusLed {
 public:
  // It does nothing unless the settings ask for an LED that the board has. `resources` outlives this object.
  explicit StatusLed(const Resources& resources);
  ~StatusLed();

 private:
  void show();
  bool is_busy() const;
  bool is_well() const;
  void set(bool is_lit);

  const Resources& node_;
  std::string brightness_path_;  // empty: there is no LED
  bool is_lit_ = false;
  loop::Timer timer_{node_.loop, [this] { show(); }};
};

}  // namespace es::daemon
