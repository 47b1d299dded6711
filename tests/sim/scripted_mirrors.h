#pragma once
// ScriptedMirrors: passes between the disks of two boards. The data of a volume is a number: how
// often containers have opened it. Mirrors outlast a power loss; passes end with either daemon.

#include <functional>
#include <map>
#include <set>

#include "core/ports/mirrors.h"
#include "tests/sim/scripted_runtime.h"

namespace es::sim {

// Each step of a pass takes this long, and a fault can come between any two: the rounds while tasks
// write, the last round, the commit, and the record of a handover.
constexpr Duration kPassStepTime = milliseconds(200);

class ScriptedMirrors final : public ports::Mirrors {
 public:
  // Returns the mirrors of the node if this board can reach it; otherwise, null.
  using Reach = std::function<ScriptedMirrors*(NodeId)>;

  ScriptedMirrors(Schedule& schedule, ScriptedRuntime& runtime, const NodeId& self, Reach reach)
      : schedule_(schedule), runtime_(runtime), self_(self), reach_(std::move(reach)) {}

  void watch(Listener* listener) override;
  void start_pass(const ports::MirrorPass& pass) override;
  void finish_pass(VolumeMirrorId mirror) override;
  void cancel_pass(VolumeMirrorId mirror) override;
  void accept_passes(const std::map<VolumeMirrorId, NodeId>& sources) override {
    sources_ = sources;
  }
  void change(const ports::MirrorChange& change) override;

  // Null if there is no complete mirror with this ID.
  const Volume* find(VolumeMirrorId mirror) const;
  // Pre: find() is not null.
  Instant taken_at(VolumeMirrorId mirror) const { return *stored_.at(mirror).taken_at; }
  size_t count() const { return stored_.size(); }
  // While it is full, passes to this board fail.
  void set_full(bool is_full) { is_full_ = is_full; }
  // The present mirror of the volume has writes that its owner's card has lost. The next pass sets it aside.
  void set_newer(const std::string& volume);
  // The next pass to the present mirror of the volume finds a damage on its owner's card.
  void set_owner_damaged(const std::string& volume, bool is_proven);
  // The volume on this board has a write that no pass has sent yet.
  void write(const std::string& volume) { unsent_.insert(volume); }
  void wipe() { stored_.clear(); }
  // Its driver is destroyed later, when the next one may already be watching.
  void daemon_died();

 private:
  enum class Step { kCopy, kLastRound, kCommit, kRecord };
  struct Stored {
    Volume volume;
    std::optional<Instant> taken_at = {};  // not set: incomplete
    bool is_newer = false;
    std::optional<MirrorDamage> latent_damage = {};  // that the next pass finds
    std::optional<MirrorDamage> damage = {};
  };
  struct Pass {
    ports::MirrorPass order;
    std::map<VolumeMirrorId, Stored> sent = {};
    bool is_waiting = false;
    bool is_cancelled = false;
  };

  // Runs `action` later, unless the daemon dies before.
  void later(Duration delay, std::function<void()> action);
  void run_later(VolumeMirrorId mirror, Step step);
  Status run(Pass& pass, Step step);
  Status run(Pass& pass, const ports::MirrorPass& order, Step step);
  // Runs on the receiving board.
  Status check_damage(const ports::MirrorPass& pass, NodeId owner);
  void verify(const ports::MirrorChange& change);
  void apply(const ports::MirrorChange& change);
  void report();

  Schedule& schedule_;
  ScriptedRuntime& runtime_;
  const NodeId& self_;
  Reach reach_;
  Listener* listener_ = nullptr;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::map<VolumeMirrorId, NodeId> sources_;
  std::map<VolumeMirrorId, Pass> passes_;
  std::map<VolumeMirrorId, Stored> stored_;
  std::set<std::string> unsent_;
  uint64_t damages_ = 0;
  bool is_full_ = false;
};

}  // namespace es::sim
