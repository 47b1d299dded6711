#pragma once
// FrozenTasks: the Writers of a volume, for a job: it pauses them with the Freezer on the loop.

#include <memory>
#include <string>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/mirrors/rounds.h"
#include "platform/linux/volumes/freezer.h"

namespace es::mirrors {

class FrozenTasks final : public Writers {
 public:
  // `job` outlives this object. `timeout`: see Freezer::freeze().
  FrozenTasks(const loop::Job& job, loop::Post post, std::weak_ptr<volumes::Freezer> freezer,
              std::vector<std::string> volumes, Duration timeout)
      : job_(job),
        post_(std::move(post)),
        state_(new State{std::move(freezer), std::move(volumes), timeout}) {}
  // Thaws them, even if the job was cancelled.
  ~FrozenTasks() override;

  Duration pause_limit() const override { return state_->timeout; }
  Result<std::optional<Instant>> pause() override;
  Status resume() override;

 private:
  struct State {
    const std::weak_ptr<volumes::Freezer> freezer;
    const std::vector<std::string> volumes;
    const Duration timeout;
    uint64_t ticket = 0;  // for the loop's thread, like thaw()

    Status thaw();
  };

  Error explained(const Error& error) const;

  const loop::Job& job_;
  const loop::Post post_;
  const std::shared_ptr<State> state_;
};

}  // namespace es::mirrors
