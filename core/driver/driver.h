#pragma once
// Driver: runs a member. It converts results from the transport, store, runtime and clock into
// events for core/node, and calls the ports to carry out the effects. The daemon and the simulator
// use the same driver with different ports. It exists for one membership; the ports live longer.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/driver/host.h"
#include "core/node/local_node.h"
#include "core/ports/clock.h"
#include "core/ports/image_supply.h"
#include "core/ports/images.h"
#include "core/ports/runtime.h"
#include "core/ports/signer.h"
#include "core/ports/store.h"
#include "core/ports/transport.h"

namespace es::driver {

// How long a last message, for example that the node was removed, has time to leave before the
// node's connections are closed.
constexpr Duration kGoodbyeTime = milliseconds(100);

// A certificate is not renewed sooner than this after it was installed, whatever the clock says.
constexpr Duration kMinRenewalPause = minutes(1);
constexpr Duration kClockLook = hours(1);

// All of them must outlive the driver.
struct Ports {
  ports::Transport& transport;
  ports::Store& store;
  ports::Clock& clock;
  ports::Signer& signer;
  ports::Images& images;
  ports::Runtime& runtime;
  Host& host;
  ports::ImageSupply* supply = nullptr;  // null: only the images of this node
};

class Driver final : public ports::Transport::Listener {
 public:
  using Answer = std::function<void(Result<orchestrator::CommandAnswer>)>;

  // Creates the node from the content of its disk. It does nothing before begin(). Errors:
  // kCorrupt; kInvalid if the disk contains no membership.
  static Result<std::unique_ptr<Driver>> start(
      Ports ports, node::LocalNodeOptions options, const ports::Loaded& loaded,
      const std::vector<ports::AdoptedContainer>& containers);
  // Answers all waiting requests with "unavailable".
  ~Driver() override;

  // Call this once, when the transport can send and receive.
  void begin();

  void submit(orchestrator::Command command, Answer answer);
  void barrier(std::function<void(Status)> done);
  void leave() { handle(node::LeaveRequested{}); }
  void describe(const NodeDescription& description) {
    handle(node::DescriptionChanged{description});
  }
  void container_event(TaskId task, ports::ContainerEvent event);
  // Call this when the clock's alarm goes off.
  void wake();

  // Sends a message about logs or images to a peer. `address`: only needed if this node does not
  // know it. Errors: those of Transport::send.
  Status send_aside(NodeId to, const Envelope& envelope, const SocketAddress& address = {});

  void on_message(const PeerIdentity& from, std::string_view bytes) override;
  void on_stranger(uint64_t connection, const SocketAddress& from, std::string_view bytes) override;
  void on_peer_lost(NodeId peer, ports::Channel channel) override;
  void on_datagram(const SocketAddress& from, std::string_view bytes) override;
  void on_sync(std::string_view bytes) override;
  void on_manager_found(NodeId node, const SocketAddress& address) override;

  // Handles the event, and all events that follow from it at once. An event that arrives while
  // another one is handled waits, because the effects of one step must be carried out before the
  // next.
  void handle(node::EventBody body);

  const node::LocalNode& node() const { return *node_; }

 private:
  void say_senseless(NodeId from, const Error& error);
  Driver(Ports ports, uint64_t seed) : ports_(ports), prng_(seed) {}

  void work(node::EventBody body);
  void arm();
  void arm_renewal(WallTime now);
  void disconnect_due(Instant now);
  void answer_seekers();
  SocketAddress address_of(NodeId node) const;

  // effects.cpp
  void carry_out(node::Effects& effects);
  void carry_out(node::SendMessage& effect);
  void carry_out(node::AnswerStranger& effect);
  void carry_out(node::SendDatagram& effect);
  void carry_out(node::SendSync& effect);
  void carry_out(node::Persist& effect);
  void carry_out(node::ReopenStore& effect);
  void carry_out(node::AnswerCommand& effect);
  void carry_out(node::AnswerRead& effect);
  void carry_out(node::SignCertificate& effect);
  void carry_out(node::MakeSigningRequest& effect);
  void carry_out(node::InstallCertificate& effect);
  void carry_out(node::Disconnect& effect);
  void carry_out(node::UseGossipKeys& effect);
  void carry_out(node::ForgetCluster& effect);
  void carry_out(node::Log& effect);
  void carry_out(node::SeekManagers& effect);
  void carry_out(node::DrawSecret& effect);
  void carry_out(node::CloseTransport& effect);
  void carry_out(agent::UpdateNetwork& effect);
  void carry_out(agent::MarkNode& effect);
  void carry_out(agent::MountImage& effect);
  void mount(TaskId task, const std::string& reference);
  void carry_out(agent::GiveUpImage& effect);
  void carry_out(agent::UnmountImage& effect);
  void carry_out(agent::StartContainer& effect);
  void carry_out(agent::StopContainer& effect);
  void carry_out(agent::RemoveContainer& effect);
  void carry_out(agent::ProbeContainer& effect);
  void carry_out(agent::AnnounceHealth&) {}  // the host sees every effect

  Ports ports_;
  Prng prng_;
  // Callbacks that may run after this driver is gone hold this, and then do nothing.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::unique_ptr<node::LocalNode> node_;
  // At most the events that come back at once from the effects of one step, and those that
  // receivers of answers cause.
  std::deque<node::EventBody> inbox_;
  bool stepping_ = false;
  std::map<uint64_t, Answer> commands_;
  std::map<uint64_t, std::function<void(Status)>> reads_;
  uint64_t last_request_ = 0;

  std::map<NodeId, Instant> to_disconnect_;  // when the connections are closed
  Instant renewal_at_ = kNever;
  bool clock_is_behind_ = false;  // renewal_at_ is then the next check of the clock
  Instant node_wakes_at_ = kNever;
  Instant next_senseless_{0};
  bool answers_seekers_ = false;
  bool ended_ = false;
};

}  // namespace es::driver
