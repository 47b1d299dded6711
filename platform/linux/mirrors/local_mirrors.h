#pragma once
// LocalMirrors: implements the Mirrors port. It runs on the loop's thread. Each mirror on this node
// has at most one job at a time: a pass that arrives, or a change. A job also takes the mirrors that
// may share a log with its own.

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "platform/linux/mirrors/mirror_group.h"
#include "platform/linux/mirrors/outgoing_passes.h"

namespace es::mirrors {

class LocalMirrors final : public ports::Mirrors {
 public:
  explicit LocalMirrors(MirrorPorts ports);
  ~LocalMirrors() override;

  void watch(Listener* listener) override;
  void start_pass(const ports::MirrorPass& pass) override { outgoing_.start(pass); }
  void finish_pass(VolumeMirrorId mirror) override { outgoing_.finish(mirror); }
  void cancel_pass(VolumeMirrorId mirror) override { outgoing_.cancel(mirror); }
  void accept_passes(const std::map<VolumeMirrorId, NodeId>& sources) override;
  void change(const ports::MirrorChange& change) override;

  // Begins to receive a pass whose first mirror is this, and returns the socket for it. Errors:
  // kUnauthorized; kConflict if the mirror is busy, or its disk is missing; kUnavailable if it has a Hold, or the mirrors are being read; kLimit; kIo.
  Result<os::FileHandle> accept(NodeId from, VolumeMirrorId mirror);

  // No pass changes a mirror or its group while this exists. Any thread may use and destroy it.
  struct Hold {
    std::string data_path;
    std::shared_ptr<const TreeIndex> owner_index;  // may be null without `since`
    std::mutex index_mutex = {};                   // even a lookup moves the pages of an index
    std::atomic<bool> is_broken = false;  // the mirror was promoted or removed all the same
  };
  // Returns null unless the mirror of `volume` is idle, and has the data of `since` or later, with
  // the hashes of its owner. Without `since`, any complete mirror will do; call it again for that.
  std::shared_ptr<Hold> hold(VolumeMirrorId mirror, const std::string& volume,
                             std::optional<Instant> since);
  std::vector<MirrorSummary> list() const;
  // Returns true while a pass or another job has the mirror.
  bool is_busy(VolumeMirrorId mirror) const;
  // Call this every 10 s. If the disk of the mirrors was mounted again or has left, it reads them as after
  // a boot.
  void poll_disk();

 private:
  // The mirrors that a job has taken. Only the loop's thread uses `mirrors`.
  struct Claim {
    MirrorIds mirrors;
    NodeId sender;  // if the job is a pass
    os::Cancellation cancellation;
  };
  struct Slot {
    std::optional<MirrorState> state;  // not set: it is not on the disk
    std::shared_ptr<Claim> claim;      // null: it has no job
    MirrorIds group;  // those with which it may share a log, itself included; or none
    // Its files have all that is committed, and a pass to exactly `group` needs no recovery.
    bool is_recovered = false;
    bool lacks_room = false;  // see MirrorSummary
    std::weak_ptr<Hold> hold;
    std::shared_ptr<const TreeIndex> owner_index;  // if the last pass has brought it
  };
  using Slots = std::map<VolumeMirrorId, Slot>;

  MirrorGroup group_of(MirrorIds mirrors) const;
  MirrorDirectory directory_of(VolumeMirrorId mirror) const;
  Result<Slots> read_slots() const;
  void load();
  Status check_disk() const;
  // Returns the mirrors, followed by those with which they may share a log.
  MirrorIds with_groups(MirrorIds mirrors) const;
  // Adds the mirrors and their groups to the claim of a pass. Errors: as for accept().
  Status claim_for_pass(const std::shared_ptr<Claim>& claim, const MirrorIds& mirrors);
  // These two run in the job of a pass.
  Status receive(const loop::Job& job, const std::shared_ptr<Claim>& claim, os::FileHandle socket);
  Result<MirrorGroup> open_group(const loop::Job& job, const std::shared_ptr<Claim>& claim,
                                 const MirrorIds& mirrors);
  // For jobs. Recovers the mirrors, which then belong to no group.
  Status recover(const loop::Job& job, const MirrorIds& mirrors,
                 const os::Cancellation& cancellation);
  void start_changes();
  void start_change(const ports::MirrorChange& change);
  void start_verification(const ports::MirrorChange& change);
  // For jobs. Returns what updates the states of the mirrors on the loop.
  std::function<void()> reread(const MirrorIds& mirrors, std::optional<CopyTime> copied_at = {});
  // Pre: no other job has one of the mirrors.
  void take(const std::shared_ptr<Claim>& claim, const MirrorIds& mirrors);
  void release(Claim& claim, const MirrorIds& kept = {});
  void report();
  void poll_clock();

  const MirrorPorts ports_;
  Listener* listener_ = nullptr;
  bool is_loaded_ = false;
  uint64_t mount_ = 0;         // the os::mount_identity() of the mirrors; 0: not known yet
  bool had_own_disk_ = false;  // they have been on another disk than the data directory
  Slots slots_;
  std::map<VolumeMirrorId, NodeId> sources_;
  std::vector<ports::MirrorChange> waiting_;  // no two are equal
  loop::Timer load_timer_;
  loop::Timer clock_timer_;  // armed while the age of a mirror needs a synchronized clock
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  OutgoingPasses outgoing_{ports_, listener_};
  loop::Jobs jobs_;  // last: its threads end first
};

}  // namespace es::mirrors
