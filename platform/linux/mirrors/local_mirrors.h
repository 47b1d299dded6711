#pragma once
// LocalMirrors: implements the Mirrors port. It runs on the loop's thread. Each mirror on this node
// has at most one job at a time: a pass that arrives, or a change.

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "platform/linux/mirrors/mirror_directory.h"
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

  // Begins to receive a pass, and returns the socket for it. Errors: kUnauthorized; kConflict if the
  // mirror is busy; kLimit; kIo.
  Result<os::FileHandle> accept(NodeId from, VolumeMirrorId mirror);

  // No pass changes a mirror while this exists. Any thread may use and destroy it.
  struct Hold {
    std::string data_path;
    std::shared_ptr<const TreeIndex> owner_index;  // may be null without `since`
    std::atomic<bool> is_broken = false;  // the mirror was promoted or removed all the same
  };
  // Returns null unless the mirror of `volume` is idle, and has the data of `since` or later, with
  // the hashes of its owner. Without `since`, any complete mirror will do; call it again for that.
  std::shared_ptr<Hold> hold(VolumeMirrorId mirror, const std::string& volume,
                             std::optional<Instant> since);
  std::vector<MirrorSummary> list() const;

 private:
  struct Slot {
    std::optional<MirrorState> state;  // not set: it is not on the disk
    bool is_busy = false;
    std::shared_ptr<os::Cancellation> cancellation;  // of the job
    NodeId sender;                                   // if the job is a pass
    bool is_recovered = false;                       // see receive_pass()
    bool lacks_room = false;                         // see MirrorSummary
    std::weak_ptr<Hold> hold;
    std::shared_ptr<const TreeIndex> owner_index;  // if the last pass has brought it
  };
  using Slots = std::map<VolumeMirrorId, Slot>;

  MirrorDirectory directory_of(VolumeMirrorId mirror) const;
  void load();
  void start_changes();
  void start_change(const ports::MirrorChange& change);
  // For jobs. Returns what updates the mirror's state on the loop.
  std::function<void()> reread(VolumeMirrorId mirror, std::optional<CopyTime> copied_at = {});
  const os::Cancellation& begin_job(VolumeMirrorId mirror, NodeId sender);
  void end_job(VolumeMirrorId mirror);
  void report();
  void poll_clock();

  const MirrorPorts ports_;
  Listener* listener_ = nullptr;
  bool is_loaded_ = false;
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
