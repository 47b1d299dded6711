#pragma once
// Host: the owner of a driver, which receives what no port handles.

#include <string>
#include <vector>

#include "core/driver/envelope.h"
#include "core/node/effect.h"
#include "core/node/event.h"
#include "core/state/event.h"

namespace es::driver {

class Host {
 public:
  virtual ~Host() = default;

  // A record for the operator's log.
  virtual void log(LogRecord record) = 0;
  // Something changed in this manager's tables.
  virtual void changed(const state::Event& change) = 0;
  // The node statuses on this manager, the leader, or its key list may have changed; or this node
  // is no longer a manager.
  virtual void node_statuses_changed() {}
  // A message that the core does not process, from a peer that may send it.
  virtual void received_out_of_band(NodeId from, Envelope envelope) = 0;
  // The bulk connection with this peer is gone, and so are the streams over it.
  virtual void bulk_lost(NodeId peer) = 0;
  // See agent::WatchDevices. The host responds with node::DevicesScanned.
  virtual void watch_devices(std::vector<std::string> /*names*/) {}
  // See agent::ScanPaths. The host responds with node::PathsScanned.
  virtual void scan_paths(std::vector<std::string> /*paths*/) {}
  // See node::RebootBoard.
  virtual void reboot_board(uint64_t /*reboot*/) {}
  // The membership has ended. Called once. The driver is destroyed in a later turn.
  virtual void ended(std::string reason) = 0;

  // For traces, and for code that watches containers. Called right before the node handles an
  // event, and before each effect is executed.
  virtual void before_event(const node::Event&) {}
  virtual void before_effect(const node::Effect&) {}
};

}  // namespace es::driver
