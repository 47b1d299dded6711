#pragma once
// VolumeInvariants: a slot never leaves its data, and never has two containers that write to it.
// A move takes all data along, and nothing writes to the old copy afterwards.
// A failover has no two writers, and loses only a bounded time.
// After a restore, no slot opens an ancestor of a copy that the cluster can reach, and none waits while one
// of its copies is in use.
// They are checked on the volumes that containers really open, not on the bindings in the tables.

#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "tests/sim/board.h"

namespace es::sim {

class VolumeInvariants {
 public:
  // Call it after each step of `board`, with the changes of its tables. Returns the violation;
  // empty: none.
  std::string check(Board& board, const std::vector<state::Event>& events);

  // Call it when a restore stops waiting for survivors. A slot may then begin again elsewhere if its
  // board was not found. It may, too, if it does not run and several boards have a volume of that
  // name, because only the lost tables knew which of them is the slot's.
  void restored(const std::vector<const Board*>& found);

 private:
  // The time of creation identifies a copy.
  struct Use {
    const Board* board = nullptr;
    WallTime copy;
    bool is_in_use = false;  // in `failovers_`: a container has opened the new copy
  };

  std::string check_opening(const Board& board, const VolumeOpening& opening);
  std::string check_descent(const Board& board, const VolumeOpening& opening) const;
  // Returns true if `copy` is set aside for a copy beside which a task has opened another volume of the
  // group. A group gets one decision, so even a descendant loses then.
  bool has_lost_with_group(const state::Draft& draft, const VolumeCopy& copy);
  // A slot goes back to its surviving data as long as no board has reported its new, empty copy. A task
  // may have opened that copy by then, which no leader can know.
  void note_returned_slots(const state::Draft& draft, const VolumeCopy& before,
                           const VolumeCopy& after);
  // `old`: a copy that a committed change has abandoned after a move.
  std::string check_move(const state::Tables& tables, const VolumeCopy& old);

  // `old`: a copy that a committed change has abandoned in a failover.
  std::string check_failover(const state::Tables& tables, const VolumeCopy& old);

  std::map<WallTime, Use> failovers_;  // the old copy, by the time of creation of the new one
  std::map<std::pair<std::string, std::string>, Use> uses_;  // by slot and volume
  std::map<NodeId, const Board*> owners_;                    // also of nodes that were removed
  std::set<WallTime> abandoned_;
  // The copies that the restored cluster knows of, and that no user has given up, with their boards.
  std::map<WallTime, const Board*> reachable_;
  std::set<WallTime> lost_with_group_;
  // Each has the slot, the volume, and the board with the empty copy that the slot may leave once.
  std::set<std::tuple<std::string, std::string, const Board*>> returned_slots_;
  // Until a leader tells it, a board may start its task on a host directory that was abandoned.
  // The value is the log index of the last change before that.
  std::map<std::pair<const Board*, std::string>, uint64_t> abandoned_paths_;
  // A user has given up a lost copy of this data, and so also its descendants on boards that return.
  std::set<uint64_t> chosen_data_;
  // The boards that have received the copies with these names and times of creation.
  std::map<std::pair<std::string, WallTime>, const Board*> moved_;
  std::set<std::string> start_first_;  // names of services
};

}  // namespace es::sim
