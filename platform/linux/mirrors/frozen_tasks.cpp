#include "platform/linux/mirrors/frozen_tasks.h"

namespace es::mirrors {

namespace {

Error freezer_gone() { return unavailable("this node has joined or left a cluster meanwhile"); }

}  // namespace

Status FrozenTasks::State::thaw() {
  const auto alive = freezer.lock();
  return alive && ticket != 0 ? alive->thaw(std::exchange(ticket, 0)) : freezer_gone();
}

FrozenTasks::~FrozenTasks() {
  post_([state = state_] { static_cast<void>(state->thaw().ok()); });
}

Result<std::optional<Instant>> FrozenTasks::pause() {
  const Result<Instant> deadline = job_.call<Instant>([state = state_](Done<Instant> done) {
    const auto alive = state->freezer.lock();
    if (!alive) return done(freezer_gone());
    state->ticket = alive->freeze(state->volumes, state->timeout, std::move(done));
  });
  if (!deadline.ok()) return explained(deadline.error());
  return std::optional(*deadline);
}

Status FrozenTasks::resume() {
  const Status thawed =
      job_.call<void>([state = state_](const Done<void>& done) { done(state->thaw()); });
  return thawed.ok() ? thawed : explained(thawed.error());
}

Error FrozenTasks::explained(const Error& error) const {
  return error.code == Errc::kTimeout ? freeze_too_short(state_->timeout) : error;
}

}  // namespace es::mirrors
