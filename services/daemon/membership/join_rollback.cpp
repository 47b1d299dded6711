#include "services/daemon/membership/join_rollback.h"

#include <utility>

#include "core/driver/envelope.h"

namespace es::daemon {

// Sends the message to all managers: only the leader handles it, and the board does not know the
// leader.
JoinRollback::JoinRollback(loop::Loop& loop, const crypto::NodeIdentity& identity,
                           const wire::Membership& membership, uint64_t incarnation,
                           std::function<void(bool is_removed)> done)
    : end_timer_(loop, [this, done = std::move(done)] { done(is_removed_); }),
      links_(loop, {},
             {.on_message =
                  [this](const PeerIdentity&, transport::Channel, std::string_view reply) {
                    if (driver::kind_of(reply) != identity::MessageKind::kRemoved) return;
                    is_removed_ = true;
                    end_timer_.after(milliseconds(0));
                  },
              .on_down = nullptr,
              .on_unauthenticated = nullptr},
             Logger()) {
  end_timer_.after(kJoinRollbackTimeout);
  if (!links_.set_identity(identity).ok()) return;
  const std::string announcement =
      driver::encode(driver::Envelope{node::Message{node::Leaving{true}, incarnation}});
  for (const wire::ManagerAddress& manager : membership.managers) {
    static_cast<void>(links_.send(manager.node, manager.address, announcement).ok());
  }
}

}  // namespace es::daemon
