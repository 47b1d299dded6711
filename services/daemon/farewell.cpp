#include "services/daemon/farewell.h"

#include <utility>

#include "core/driver/envelope.h"

namespace es::daemon {

// Sends the message to all managers: only the leader handles it, and the board does not know the
// leader.
Farewell::Farewell(loop::Loop& loop, const crypto::NodeIdentity& identity,
                   const wire::Membership& membership, uint64_t incarnation,
                   std::function<void(bool is_removed)> done)
    : end_(loop,
           [this, done = std::move(done)] {
             const auto call = done;
             call(is_removed_);
           }),
      links_(loop, {},
             {.on_message =
                  [this](const PeerIdentity&, transport::Channel, std::string_view answer) {
                    if (driver::kind_of(answer) != identity::MessageKind::kRemoved) return;
                    is_removed_ = true;
                    end_.after(milliseconds(0));
                  },
              .on_down = nullptr,
              .on_met = nullptr,
              .on_stranger = nullptr},
             nullptr) {
  end_.after(kFarewellPatience);
  if (!links_.set_identity(identity).ok()) return;
  const std::string goodbye =
      driver::encode(driver::Envelope{node::Message{node::Leaving{true}, incarnation}});
  for (const wire::ManagerAddress& manager : membership.managers) {
    static_cast<void>(links_.send(manager.node, manager.address, goodbye).ok());
  }
}

}  // namespace es::daemon
