#pragma once
// Upgrader: this node's part in an upgrade. It accepts orders and bundles, reports the outcome in the
// node's description, and asks for the restart that begins a trial (trial.h, system_trial.h).

#include <functional>
#include <memory>
#include <string_view>

#include "services/daemon/host/host_monitor.h"
#include "services/daemon/member/current_member.h"
#include "services/daemon/upgrade/key_list_sync.h"

namespace es::daemon {

class SystemTrial;

class Upgrader {
 public:
  // The references outlive the upgrader.
  struct Ports {
    loop::Loop& loop;
    const config::Settings& settings;
    loop::Post post;
    HostMonitor& host;
    CurrentMember& member;
    const crypto::Vault& vault;
    Logger log;
    // Must stop the daemon, and start this program again with the key, which may be empty.
    std::function<void(std::string_view unlock_key)> restart;
  };

  // Sets the report in the description of the host.
  explicit Upgrader(Ports ports);
  ~Upgrader();

  // Returns the socket for a stream with this order. Errors: kUnavailable if the node is busy with
  // another; kIo.
  Result<os::FileHandle> accept(const UpgradeOrder& order);
  // See api::HostBackend::begin_trial().
  Status begin_trial();
  KeyListSync& key_list() { return key_list_; }

 private:
  bool is_busy() const;
  std::string_view unlock_key() const;
  void set_report(UpgradeReport report);
  void announce_trial(uint64_t order, bool needs_leader);
  void request_trial();

  const Ports ports_;
  KeyListSync key_list_{ports_.loop, ports_.post, ports_.settings, ports_.member, ports_.log};
  bool needs_leader_ = false;  // of the trial that is announced
  loop::Timer announcement_timer_{ports_.loop, [this] { request_trial(); }};
  std::unique_ptr<SystemTrial> system_;  // null unless the board runs the card image
  loop::Jobs jobs_{ports_.post, 1};
};

}  // namespace es::daemon
