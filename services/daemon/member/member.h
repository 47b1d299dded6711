#pragma once
// Member: this node's membership in a cluster. It connects core/driver to the Linux implementations
// of its ports. It exists as long as the membership, and borrows everything that lives longer
// (store, images, runtime).

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "core/driver/driver.h"
#include "platform/linux/crypto/vault.h"
#include "platform/linux/dataplane/floating_link.h"
#include "platform/linux/runtime/container_runtime.h"
#include "services/daemon/api/notification.h"
#include "services/daemon/distribution/image_distribution.h"
#include "services/daemon/host/device_monitor.h"
#include "services/daemon/logs/local_logs.h"
#include "services/daemon/logs/log_saver.h"
#include "services/daemon/logs/log_stream.h"
#include "services/daemon/member/certificate_signer.h"
#include "services/daemon/member/loop_clock.h"
#include "services/daemon/member/member_statistics.h"
#include "services/daemon/member/peer_mirrors.h"
#include "services/daemon/member/peer_transport.h"
#include "services/daemon/member/readings_collector.h"
#include "services/daemon/member/readings_recorder.h"
#include "services/daemon/member/rootfs_cache.h"
#include "services/daemon/pressure/pressure_monitors.h"
#include "services/daemon/streams/stream_relay.h"

namespace es::daemon {

// Objects and functions that a member uses. All of them outlive it.
struct MemberPorts {
  loop::Loop& loop;
  ports::Store& store;
  images::LocalImages& images;
  runtime::ContainerRuntime& runtime;
  distribution::ImageDistribution& image_distribution;
  const crypto::Vault& vault;
  // Takes the node's private key for encrypted networks, and returns the public one. Empty: the
  // node cannot encrypt.
  std::function<std::string(crypto::Secret)> use_tunnel_key;
  // Runs a function on the loop's thread. Called from any thread; must not lose any
  std::function<void(std::function<void()>)> post;
  Logger log;
  std::function<void(const api::Notification&)> on_notification;  // for clients that watch events
  std::function<void(std::string reason)> on_end;                 // the membership has ended
  StreamRelay::Connect connect_stream;
  std::function<wire::NodeReadings(bool with_tasks)> read_node;
  std::function<void(const wire::SetClock&)> set_clock;
  std::string data_dir;
  std::function<void(NodeId from, const wire::HistorySync&)> on_history;
  std::function<void(uint64_t reboot)> reboot_board;
};

struct MemberOptions {
  SocketAddress listen;         // of the control port; gossip listens on the same address
  node::LocalNodeOptions node;  // Member sets the seed
};

class Member final : private driver::Host {
 public:
  // `on_end` is called once. It must not destroy the member before a later turn of the loop.
  Member(MemberPorts ports, MemberOptions options, SavedLogStore::Options saved_logs,
         crypto::NodeIdentity identity);
  // Call it first. After an error, destroy the member. Errors: kCorrupt, kIo (a port is taken).
  Status start(const ports::Loaded& loaded, const std::vector<ports::AdoptedContainer>& containers);

  // These update this node's description, and report changes to the leader.
  void report(const std::function<void(NodeDescription&)>& update);
  void report_upgrade(const UpgradeReport& upgrade);

  // Tells the node that the board shuts down, or stays on after all, if that is a change.
  void request_shutdown(bool is_requested);
  bool is_shutting_down() const { return is_shutting_down_; }
  // See ClusterBackend::set_clocks().
  void set_clocks(const wire::SetClock& request);

  driver::Driver& driver() { return *driver_; }
  const agent::LocalTask* find_task(TaskId task) const;  // null if the agent does not have it
  const node::LocalNode& node() const { return driver_->node(); }
  const crypto::NodeIdentity& identity() const { return signer_.identity(); }
  dataplane::FloatingLink& floating_link() { return floating_link_; }
  FloatingStatus floating_status() const {
    return node().address_election().status(ports_.loop.now());
  }
  const MemberStatistics& statistics() const { return statistics_; }
  // See LogReceiver::open() and with_saved_log().
  std::shared_ptr<LogReceiver> fetch_logs(NodeId node, const wire::LogRequest& request,
                                          LogReceiver::OnBatch on_batch);
  // See api::ClusterBackend::open_stream().
  void open_stream(NodeId other, const wire::StreamTarget& target, StreamRelay::OnAnswer on_answer);
  Duration time_without_leader() const {
    return node().leader() ? Duration()
                           : ports_.loop.now() - leader_lost_at_.value_or(ports_.loop.now());
  }
  mirrors::LocalMirrors& local_mirrors() { return mirrors_.local(); }
  ReadingsCollector& readings() { return readings_; }
  const ReadingsRecorder& recorder() const { return recorder_; }
  PressureMonitors& pressure() { return pressure_; }
  // Those that are not known to be down; on a worker, none.
  std::vector<NodeId> other_live_nodes() const;
  std::vector<SocketAddress> other_addresses() const {
    return transport_.other_addresses(node().membership().address);
  }
  const transport::PeerLinks& links() const { return transport_.links(); }
  const transport::GossipSocket& gossip_socket() const { return transport_.gossip_socket(); }

 private:
  Status use_identity(const crypto::NodeIdentity& renewed);
  Result<StreamRelay::Endpoint> send_log(const wire::LogRequest& request);
  void describe(const crypto::NodeIdentity& identity);
  std::map<TaskId, ReadingsRecorder::TaskUse> read_task_use() const;

  void log(LogRecord record) override { ports_.log.write(std::move(record)); }
  void changed(const state::Event& change) override {
    log_saver_.table_changed(change);
    ports_.on_notification(change);
  }
  void node_statuses_changed() override;
  void before_event(const node::Event& event) override;
  void before_effect(const node::Effect& effect) override;
  void suspect_image(TaskId task);
  void notify_container(api::ContainerAction action, TaskId task, int64_t exit_code = 0);
  void received_out_of_band(NodeId from, driver::Envelope envelope) override;
  void bulk_lost(NodeId peer) override {
    streams_.peer_lost(peer);
    mirrors_.streams().peer_lost(peer);
    ports_.image_distribution.exchange().peer_lost(peer);
  }
  void watch_devices(std::vector<std::string> names) override { devices_.watch(std::move(names)); }
  void scan_paths(std::vector<std::string> paths) override;
  void reboot_board(uint64_t reboot) override { ports_.reboot_board(reboot); }
  void ended(std::string reason) override { ports_.on_end(std::move(reason)); }

  MemberPorts ports_;
  MemberOptions options_;
  LoopClock clock_;
  RootfsCache images_{ports_.loop, ports_.images, [this](TaskId task) { return find_task(task); }};
  PeerTransport transport_;
  CertificateSigner signer_;
  LocalLogs logs_;
  StreamRelay streams_;
  LogSaver log_saver_;
  PeerMirrors mirrors_{
      {ports_.loop, ports_.runtime.volumes(), ports_.runtime.freezer(),
       signer_.identity().self().node, [this]() -> const node::LocalNode& { return node(); },
       [this](NodeId to, const driver::Envelope& envelope, const SocketAddress& at) {
         return driver_->send_out_of_band(to, envelope, at);
       },
       ports_.log.with_component("volumes"),
       std::bind_front(&PeerTransport::dial_direct, &transport_), ports_.post,
       ports_.connect_stream}};
  ReadingsRecorder recorder_{ports_.loop, [this] { return ports_.read_node(false); },
                             [this] { return read_task_use(); }};
  ReadingsCollector readings_{
      {ports_.loop, ports_.read_node,
       [this](NodeId to, const driver::Envelope& envelope) {
         return driver_->send_out_of_band(to, envelope);
       },
       [this] { return other_live_nodes(); },
       [this] { return node().leads() ? NodeId() : node().leader().value_or(NodeId()); },
       [this] { return recorder_.history(); }}};
  dataplane::FloatingLink floating_link_{ports_.loop, ports_.runtime.network()};
  DeviceMonitor devices_{ports_.loop, ports_.post, ports_.log.with_component("host"),
                         [this](DeviceScan scan) {
                           if (!node().has_left())
                             driver_->handle(node::DevicesScanned{std::move(scan)});
                         }};
  PressureMonitors pressure_{
      {ports_.loop, [this]() -> const LocalWork::Tasks& { return node().agent().tasks(); },
       [this]() -> const agent::NodeVolumes& { return node().agent().volumes(); },
       [this](TaskId task, std::string reason, bool is_for_memory) {
         images_.discard(task);
         driver_->handle(node::EvictionRequested{task, std::move(reason), is_for_memory});
       },
       ports_.images},
      ports_.post,
      ports_.runtime,
      ports_.data_dir};
  loop::Jobs path_scans_{ports_.post, 1};
  MemberStatistics statistics_;
  bool is_shutting_down_ = false;
  std::optional<Instant> leader_lost_at_ = ports_.loop.now();  // empty: a leader is known
  std::unique_ptr<driver::Driver> driver_;  // destroyed first: it uses all of the above
};

}  // namespace es::daemon
