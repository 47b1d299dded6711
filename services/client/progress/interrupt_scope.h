#pragma once
// InterruptScope: as long as it exists, Ctrl-C only sets a flag, and cancels a client's request.

#include <csignal>

#include "services/client/engine/engine_client.h"

namespace es::client {

class InterruptScope {
 public:
  explicit InterruptScope(EngineClient& engine) : engine_(engine) {
    flag_ = 0;
    struct sigaction action{};
    action.sa_handler = [](int) { flag_ = 1; };
    ::sigaction(SIGINT, &action, &before_);
    engine.set_cancelled(was_interrupted);
  }
  ~InterruptScope() {
    engine_.set_cancelled({});
    ::sigaction(SIGINT, &before_, nullptr);
  }
  InterruptScope(const InterruptScope&) = delete;
  InterruptScope& operator=(const InterruptScope&) = delete;

  static bool was_interrupted() { return flag_ != 0; }

 private:
  static inline volatile std::sig_atomic_t flag_ = 0;
  EngineClient& engine_;
  struct sigaction before_{};
};

}  // namespace es::client
