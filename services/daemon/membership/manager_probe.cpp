#include "services/daemon/membership/manager_probe.h"

#include <utility>

namespace es::daemon {

namespace {

// Below TlsTransport::Limits::max_outbound_handshakes.
constexpr size_t kMaxProbeDials = 16;
// Replies to discovery are not authenticated, and must not keep the probe busy for ever.
constexpr size_t kMaxDiscoveredAddresses = 64;

}  // namespace

ManagerProbe::ManagerProbe(loop::Loop& loop, const crypto::NodeIdentity& identity,
                           const std::vector<SocketAddress>& addresses, Done<void> done)
    : known_(addresses.begin(), addresses.end()),
      done_(std::move(done)),
      timer_(loop, [this] { on_timer(); }),
      transport_(loop, {},
                 {.on_open = [this](const transport::Opened& opened) { on_open(opened); },
                  .on_message = [](transport::ConnectionId, std::string_view) {},
                  .on_closed = [this](transport::ConnectionId id,
                                      const transport::Closed& closed) { on_closed(id, closed); }},
                 Logger()) {
  timer_.after(transport::kDiscoveryTimeout);
  if (const Status set = transport_.set_identity(identity); !set.ok()) {
    fail(set.error());
    return;
  }
  for (const SocketAddress& address : addresses) add_address(address);
  const auto on_found = [this](const std::vector<SocketAddress>& found) {
    for (const SocketAddress& address : found) {
      if (seen_.size() < known_.size() + kMaxDiscoveredAddresses) add_address(address);
    }
  };
  for (const crypto::Certificate& ca : identity.ca_certificates()) {
    finders_.emplace_back(loop, ca.digest(), on_found, [] {});
    // A board that is on no LAN can only ask the known addresses.
    static_cast<void>(finders_.back().start(loop.now() + transport::kDiscoveryTimeout).ok());
  }
}

void ManagerProbe::add_address(const SocketAddress& address) {
  if (seen_.insert(address).second) waiting_.push_back(address);
  dial_more();
}

void ManagerProbe::dial_more() {
  for (; result_.ok() && !waiting_.empty() && dials_.size() < kMaxProbeDials;
       waiting_.pop_front()) {
    const auto id =
        transport_.dial(waiting_.front(), {.segment_size = transport::SegmentSize::kSmall});
    dials_[id] = waiting_.front();
    timer_.after(transport::kDiscoveryTimeout);
  }
}

void ManagerProbe::on_open(const transport::Opened& opened) {
  transport_.close(opened.id);
  if (!opened.peer || opened.peer->role != NodeRole::kManager) return;
  fail(conflict("a manager of this cluster still answers at " + opened.address.to_string() +
                "; if it has lost its quorum, run `edgeswarm init --force-new-cluster` there; to "
                "replace its state with the backup, stop its daemon first"));
}

void ManagerProbe::on_closed(transport::ConnectionId id, const transport::Closed& closed) {
  const auto dial = dials_.extract(id);
  if (dial && closed.kind == transport::CloseKind::kRefused && known_.contains(dial.mapped())) {
    fail(conflict("the node at " + dial.mapped().to_string() +
                  " has another CA than the backup: it is in another cluster now, or the CA was "
                  "rotated and it may still be a manager; use a later backup, or stop its daemon "
                  "during the restore"));
  }
  dial_more();
}

void ManagerProbe::fail(Error error) {
  if (!result_.ok()) return;
  result_ = std::move(error);
  timer_.after(Duration{});
}

// The last dial has had its time. Closing the silent ones makes room for those that wait.
void ManagerProbe::on_timer() {
  if (!result_.ok() || waiting_.empty()) return std::exchange(done_, nullptr)(Status(result_));
  for (const auto& [id, address] : dials_) transport_.close(id);
}

}  // namespace es::daemon
