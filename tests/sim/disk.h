#pragma once
// Disk: the simulated store of a board. Batches become durable after a delay, in order, each as a
// whole or not at all. A crash keeps the first few of the pending batches, although their callers
// never got a result.

#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "core/ports/store.h"
#include "tests/sim/schedule.h"

namespace es::sim {

class Disk final : public ports::Store {
 public:
  // Equal to the limit of the product's store (platform/linux/store/sqlite_store.h).
  static constexpr size_t kMaxQueue = 4096;

  Disk(Schedule& schedule, Duration sync_time, size_t max_queue = kMaxQueue)
      : schedule_(schedule), sync_time_(sync_time), max_queue_(max_queue) {}

  Result<ports::Loaded> load() override { return content_; }
  void write(ports::Batch batch, std::function<void(Status)> done) override;

  void reopen(std::function<void(Result<ports::Loaded>)> done) override;

  // Writes without a delay, to prepare a disk before its node exists.
  void write_now(const ports::Batch& batch) { apply(batch); }
  // The process or the power dies. The first `kept` of the pending writes are on the medium.
  void crash(size_t kept);
  void power_off() { crash(0); }
  void wipe() { content_ = {}; }
  // Inserts another card: a copy of some earlier content.
  void insert(ports::Loaded content) { content_ = std::move(content); }
  const ports::Loaded& content() const { return content_; }
  size_t waiting() const { return waiting_.size(); }

  // --- faults
  // How long each write takes from now on.
  void set_sync_time(Duration time) { sync_time_ = time; }
  // Other programs write, too: the device completes requests unless it stalls.
  void set_busy() { is_busy_ = true; }
  bool is_busy() const { return is_busy_; }
  uint64_t completed_writes() const override {
    return is_busy_ && schedule_.now() >= stalled_until_ ? static_cast<uint64_t>(schedule_.now().ns)
                                                         : 0;
  }
  // How many writes the store's queue holds from now on.
  void set_max_queue(size_t writes) { max_queue_ = writes; }
  // The disk does nothing for `time`.
  void stall(Duration time);
  // If true, every write fails from now on, as with EIO or a full disk. After one failed write all
  // others fail, too, until the store is reopened on a medium that works again.
  void set_refusing(bool refusing) { refusing_ = refusing; }
  bool is_faulty() const { return refusing_ || failed_ || schedule_.now() < stalled_until_; }
  // Makes the entry at `position` and all later ones unreadable. Returns false if the log is
  // shorter.
  bool corrupt_log(size_t position);
  // Makes the snapshot unreadable; the entries after it are useless without it. Returns false if
  // there is no snapshot.
  bool corrupt_snapshot();
  // Calls `die` at the `write`-th write from now (1: the next) instead of its callback. If
  // `durable`, that write is on the medium; else it is lost.
  void die_at(uint64_t write, bool durable, std::function<void()> die);

  // Set if a stored term went back or a vote changed within its term; empty: neither happened.
  const std::string& violation() const { return violation_; }

 private:
  struct Write {
    ports::Batch batch;
    std::function<void(Status)> done;
    std::function<void(Result<ports::Loaded>)> reopened;  // set: a reopen(), not a write
    bool refused = false;                                 // the queue was full
  };

  void queue(Write write);

  void complete();
  void apply(const ports::Batch& batch);
  void check(const ports::StoredHardState& next);

  Schedule& schedule_;
  Duration sync_time_;
  ports::Loaded content_;
  std::deque<Write> waiting_;
  Instant busy_until_{0};
  Instant stalled_until_{0};
  bool is_busy_ = false;
  size_t max_queue_;
  bool refusing_ = false;
  bool failed_ = false;      // a write failed, and the store was not reopened since
  uint64_t generation_ = 0;  // increases with each crash
  uint64_t dies_at_ = 0;     // counts down; 0: off
  bool dies_durable_ = false;
  std::function<void()> die_;
  std::string violation_;
};

}  // namespace es::sim
