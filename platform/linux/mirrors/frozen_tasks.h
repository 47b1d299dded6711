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
  // `freezer` and the loop behind `post` outlive the job. `timeout`: see Freezer::freeze().
  FrozenTasks(const loop::Job& job, loop::Post post, volumes::Freezer& freezer, std::string volume,
              Duration timeout)
      : job_(job),
        post_(std::move(post)),
        freezer_(freezer),
        volume_(std::move(volume)),
        timeout_(timeout) {}
  // Thaws them, even if the job was cancelled.
  ~FrozenTasks() override {
    post_([&freezer = freezer_, ticket = ticket_] {
      if (*ticket != 0) static_cast<void>(freezer.thaw(*ticket).ok());
    });
  }

  Duration pause_limit() const override { return timeout_; }
  Result<std::optional<Instant>> pause() override {
    const Result<Instant> deadline = job_.call<Instant>(
        [&freezer = freezer_, ticket = ticket_, volume = volume_, timeout = timeout_](
            Done<Instant> done) { *ticket = freezer.freeze(volume, timeout, std::move(done)); });
    if (!deadline.ok()) return explained(deadline.error());
    return std::optional(*deadline);
  }
  Status resume() override {
    const Status thawed = job_.call<void>([&freezer = freezer_, ticket = ticket_](Done<void> done) {
      done(freezer.thaw(std::exchange(*ticket, 0)));
    });
    return thawed.ok() ? thawed : explained(thawed.error());
  }

 private:
  Error explained(const Error& error) const {
    return error.code == Errc::kTimeout ? freeze_too_short(timeout_) : error;
  }

  const loop::Job& job_;
  const loop::Post post_;
  volumes::Freezer& freezer_;
  const std::string volume_;
  const Duration timeout_;
  const std::shared_ptr<uint64_t> ticket_ = std::make_shared<uint64_t>();  // for the loop's thread
};

}  // namespace es::mirrors
