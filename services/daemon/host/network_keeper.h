#pragma once
// NetworkKeeper: keeps a board with NetworkManager on its network (platform/linux/board/network_profiles.h).
// It is a part of the daemon, because a bundle upgrades only the program.

#include <optional>

#include "core/base/log.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"

namespace es::daemon {

class NetworkKeeper {
 public:
  // `loop` outlives this object.
  NetworkKeeper(loop::Loop& loop, loop::Post post, Logger log);

 private:
  void check();
  void convert_profiles(const loop::Job& job) const;

  loop::Loop& loop_;
  const Logger log_;
  int check_count_ = 0;
  std::optional<Instant> unconnected_since_;
  loop::Timer timer_{loop_, [this] { check(); }};
  loop::Jobs jobs_;
};

}  // namespace es::daemon
