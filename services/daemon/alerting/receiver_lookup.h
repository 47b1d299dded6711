#pragma once
// ReceiverLookup: looks up the receivers of alerts ahead of need. Each manager does so, because any of
// them may have to report that the board with the site's name server is lost
// (docs/internals/design/networks.md#name-lookups).

#include <set>
#include <string>

#include "core/base/backoff.h"
#include "services/daemon/resources.h"

namespace es::daemon {

class ReceiverLookup {
 public:
  // `resources` outlives this object.
  explicit ReceiverLookup(const Resources& resources) : node_(resources) {}

  // If the hosts of the receivers have changed, looks them up now, and then once an hour.
  void update(const AlertSettings& settings);

 private:
  static constexpr Duration kInterval = hours(1);

  void start();

  const Resources& node_;
  std::set<std::string> hosts_;
  Backoff backoff_{seconds(5), kInterval};
  uint64_t job_ = 0;
  loop::Timer timer_{node_.loop, [this] { start(); }};
  loop::Jobs jobs_{node_.post, 1};
};

}  // namespace es::daemon
