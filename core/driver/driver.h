#pragma once
// Driver: runs a member. It converts results from the transport, store, runtime and clock into
// events for core/node, and calls the ports to execute the effects. The daemon and the simulator
// use the same driver with different ports. It exists for one membership; the ports live longer.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "core/driver/host.h"
#include "core/node/local_node.h"
#include "core/ports/clock.h"
#include "core/ports/image_distribution.h"
#include "core/ports/images.h"
#include "core/ports/lan.h"
#include "core/ports/mirrors.h"
#include "core/ports/runtime.h"
#include "core/ports/signer.h"
#include "core/ports/store.h"
#include "core/ports/transport.h"

namespace es::driver {

// How long a last message, for example that the node was removed, has time to leave before the
// node's connections are closed. Must exceed a round trip on a LAN.
constexpr Duration kDisconnectDelay = milliseconds(100);

// A certificate is not renewed sooner than this after it was installed, whatever the clock says.
// Must exceed node::kCertificateInterval, and stay far below identity::kMinValidity.
constexpr Duration kMinRenewalDelay = minutes(1);
// How often a clock that is behind the certificate is checked again. A late renewal does no harm,
// so this is rare.
constexpr Duration kClockCheckInterval = hours(1);

// All of them must outlive the driver.
struct Ports {
  ports::Transport& transport;
  ports::Store& store;
  ports::Clock& clock;
  ports::Signer& signer;
  ports::Images& images;
  ports::Runtime& runtime;
  Host& host;
  ports::ImageDistribution* distribution = nullptr;  // null: only the images of this node
  ports::Lan* lan = nullptr;          // null: this node never holds the floating address
  ports::Mirrors* mirrors = nullptr;  // null: this node has no volumes
};

class Driver final : public ports::Transport::Listener,
                     public ports::Lan::Listener,
                     public ports::Mirrors::Listener {
 public:
  using CommandCallback = std::function<void(Result<orchestrator::CommandResult>)>;

  // Creates the node from the content of its disk. It does nothing before begin(). Errors:
  // kCorrupt; kInvalid if the disk contains no membership.
  static Result<std::unique_ptr<Driver>> start(
      Ports ports, node::LocalNodeOptions options, const ports::Loaded& loaded,
      const std::vector<ports::AdoptedContainer>& containers);
  // Fails all waiting requests with kUnavailable.
  ~Driver() override;

  // Call this once, when the transport can send and receive.
  void begin();

  // Sends a command to the leader. Calls `done` once, possibly at once; after a success, this
  // node's tables contain the write. Errors: those of the command; kUnavailable (not a manager, no
  // leader, or timeout: the command may have been executed); kLimit; kIo; kPrecondition (version
  // too old).
  void submit(orchestrator::Command command, CommandCallback done);
  // Calls `done` once, when this node's tables contain all writes that were acknowledged before
  // (read index, Raft thesis §6.4). Errors: kUnavailable, kLimit, kIo, kPrecondition.
  void barrier(std::function<void(Status)> done);
  void leave() { handle(node::LeaveRequested{}); }
  void describe(const NodeDescription& description) {
    handle(node::DescriptionChanged{description});
  }
  void container_event(TaskId task, ports::ContainerEvent event);
  // Call this when the clock's alarm goes off.
  void wake();

  // Sends a message that the core does not process to a peer. `address`: only needed if this node
  // does not know it. Errors: those of Transport::send.
  Status send_out_of_band(NodeId to, const Envelope& envelope, const SocketAddress& address = {});

  void on_message(const PeerIdentity& from, std::string_view bytes) override;
  void on_unauthenticated_message(uint64_t connection, const SocketAddress& from,
                                  std::string_view bytes) override;
  void on_peer_lost(NodeId peer, ports::Channel channel) override;
  void on_peer_stalled(NodeId peer) override { handle(node::PeerLost{peer, true}); }
  void on_datagram(const SocketAddress& from, std::string_view bytes) override;
  void on_sync(std::string_view bytes) override;
  void on_manager_found(NodeId node, const SocketAddress& address) override;
  void on_lan_changed(const ports::LanLink& link) override { handle(node::LanChanged{link}); }
  void on_arp(const ArpPacket& packet, bool is_from_gateway) override {
    handle(node::ArpReceived{packet, is_from_gateway});
  }
  void mirrors_changed(std::vector<MirrorSummary> mirrors) override {
    handle(node::MirrorsChanged{std::move(mirrors)});
  }
  void pass_caught_up(VolumeMirrorId mirror) override { handle(node::PassChanged{mirror, {}}); }
  void pass_found(VolumeMirrorId mirror, PassFindings findings) override {
    handle(node::PassFound{{mirror, std::move(findings)}});
  }
  void pass_ended(VolumeMirrorId mirror, Status status) override {
    handle(node::PassChanged{mirror, std::move(status)});
  }

  // Handles the event, and all events that follow from it at once. An event that arrives while
  // another one is handled waits, because the effects of one step must be executed before the next.
  void handle(node::EventBody body);

  const node::LocalNode& node() const { return *node_; }

 private:
  void log_malformed(NodeId from, const Error& error);
  Driver(Ports ports, uint64_t seed) : ports_(ports), prng_(seed) {}

  void process_event(node::EventBody body);
  void arm_timer();
  void arm_renewal(WallTime now);
  void disconnect_due(Instant now);
  void update_discovery();
  SocketAddress address_of(NodeId node) const;

  // `via`: the follower that relayed the message; empty: none.
  void receive(const PeerIdentity& from, std::string_view bytes, NodeId via);

  // relay.cpp
  Status send_through(NodeId relay, wire::RelayRequest request, ports::Channel channel);
  void relay(const PeerIdentity& from, wire::RelayRequest request);
  void receive_relayed(const PeerIdentity& via, const wire::Relayed& relayed);

  // effects.cpp
  void execute(node::Effects& effects);
  void execute(node::SendMessage& effect);
  void execute(node::ReplyToJoiner& effect);
  void execute(node::SendDatagram& effect);
  void execute(node::SendSync& effect);
  void execute(node::Persist& effect);
  void execute(node::ReopenStore& effect);
  void execute(node::CheckDisk&) { handle(node::DiskChecked{ports_.store.completed_writes()}); }
  void execute(node::ExtendTimeouts& effect) {
    ports_.transport.set_extra_timeout(effect.node, effect.by);
  }
  void execute(node::CompleteCommand& effect);
  void execute(node::CompleteRead& effect);
  void execute(node::SignCertificate& effect);
  void execute(node::MakeSigningRequest& effect);
  void execute(node::InstallCertificate& effect);
  void execute(node::Disconnect& effect);
  void execute(node::UseGossipKeys& effect) { ports_.transport.use_gossip_keys(effect.keys); }
  void execute(node::ForgetCluster& effect);
  void execute(node::Log& effect) { ports_.host.log(std::move(effect.record)); }
  void execute(node::DiscoverManagers&) { ports_.transport.discover_managers(); }
  void execute(node::DrawSecret& effect);
  void execute(node::CloseTransport&) { ports_.transport.close(); }
  void execute(node::ProbePaths& effect);
  void execute(node::WatchArp& effect);
  void execute(node::BroadcastArp& effect) { ports_.lan->broadcast(effect.packet); }
  void execute(node::AskNeighbours& effect) { ports_.lan->ask_neighbours(effect.whom); }
  void execute(node::AssignAddress& effect) { ports_.lan->assign(effect.lifetime); }
  void execute(node::SendFromAddress& effect) { ports_.lan->send_from_address(effect.service); }
  void execute(agent::UpdateNetwork& effect);
  void execute(agent::MarkNode& effect);
  void execute(agent::MountImage& effect) { prepare(std::move(effect), {}); }
  void prepare(agent::MountImage wanted, agent::Prepared prepared);
  void execute(agent::CancelImagePull& effect);
  void execute(agent::UnmountImage& effect) { ports_.images.unmount(effect.task); }
  void execute(agent::RetainImages& effect) { ports_.images.retain(std::move(effect.retention)); }
  void execute(agent::CopyImage& effect);
  void execute(agent::StartContainer& effect);
  void execute(agent::StopContainer& effect) { ports_.runtime.stop(effect.task); }
  void execute(agent::KillContainer& effect) { ports_.runtime.kill(effect.task); }
  void execute(agent::WatchDevices& effect) { ports_.host.watch_devices(std::move(effect.names)); }
  void execute(node::RebootBoard& effect) { ports_.host.reboot_board(effect.reboot); }
  void execute(agent::ScanPaths& effect) { ports_.host.scan_paths(std::move(effect.paths)); }
  void execute(agent::RemoveContainer& effect) { ports_.runtime.remove(effect.task); }
  void execute(agent::ProbeContainer& effect);
  void execute(agent::SetVolumeAside& effect);
  void execute(node::FenceVolumes& effect) { ports_.runtime.fence_volumes(effect.deadlines); }
  void execute(agent::MirrorRequest& effect);
  void execute(agent::AnnounceHealth&) {}  // the host sees every effect

  Ports ports_;
  Prng prng_;
  // Callbacks that may run after this driver is gone hold this, and then do nothing.
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::unique_ptr<node::LocalNode> node_;
  // At most the events that come back at once from the effects of one step, and those that
  // callbacks of requests cause.
  std::deque<node::EventBody> inbox_;
  bool stepping_ = false;
  std::map<uint64_t, CommandCallback> commands_;
  std::map<uint64_t, std::function<void(Status)>> reads_;
  uint64_t last_request_ = 0;

  std::map<NodeId, Instant> to_disconnect_;  // when the connections are closed
  Instant renewal_at_ = kNever;
  bool clock_is_behind_ = false;  // renewal_at_ is then the next check of the clock
  Instant node_wakes_at_ = kNever;
  bool serves_discovery_ = false;
  bool ended_ = false;
};

}  // namespace es::driver
