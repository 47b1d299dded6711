#pragma once
// UpgradeSender: while the leader names this manager as the source of a roll-out, it sends the order
// and the bundle to the node whose turn it is, again and again.

#include <memory>

#include "services/daemon/resources.h"

namespace es::daemon {

class UpgradeSender {
 public:
  // Destroy the member before this object: it may hold a call to it.
  explicit UpgradeSender(const Resources& resources);

 private:
  // Null unless this node is the source.
  state::Ref<Cluster> assignment() const;
  void on_change();
  void check();
  Status send(const loop::Job& job);
  void end(const Status& sent);

  const Resources& node_;
  uint64_t transfer_ = 0;  // the ID of its job; 0: there is none
  loop::Timer timer_{node_.loop, [this] { check(); }};
  loop::Jobs jobs_{node_.post, 1};
  std::unique_ptr<api::Subscription> watch_;
};

}  // namespace es::daemon
