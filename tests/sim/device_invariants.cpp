#include "tests/sim/device_invariants.h"

#include <algorithm>

#include "core/model/task_devices.h"

namespace es::sim {

std::string DeviceInvariants::check(Board& board) {
  for (const DeviceOpening& opening : board.runtime().take_device_openings()) {
    if (!opening.contested.empty())
      return board.name() + " gives serial device " + opening.contested + " to a second task";
    if (!board.is_up()) continue;
    const auto local = board.node()->agent().tasks().find(opening.task);
    if (local == board.node()->agent().tasks().end()) continue;
    const Task& task = local->second.task;
    const auto is_portable = [](const std::string& name) {
      return has_identity(name) || name == "/dev/net/tun";
    };
    if (task.slot == 0 || task.job_iteration ||
        std::ranges::all_of(devices_of(*task.spec), is_portable, &DeviceMapping::host))
      continue;
    const Run run{board.name(), task.spec->placement.constraints};
    const Run last = std::exchange(last_runs_[{task.service_id, task.slot}], run);
    if (!last.board.empty() && last.board != run.board && last.constraints == run.constraints)
      return board.name() + " runs " + task.service_name + ", whose pins are on another board";
  }
  return {};
}

}  // namespace es::sim
