#include "services/daemon/membership/enrollment.h"

#include <algorithm>
#include <utility>

#include "core/identity/join_token.h"
#include "platform/linux/crypto/sha256.h"
#include "platform/linux/transport/interfaces.h"
#include "services/config/config_file.h"

namespace es::daemon {

namespace {

// The backoff between attempts doubles from the first value to the second, which is about how long
// a board may take to notice that a manager has appeared.
constexpr Duration kMinEnrollBackoff = seconds(1);
constexpr Duration kMaxEnrollBackoff = seconds(15);
// The limit after errors other than a missing network or manager. Long, because a board that is
// admitted and then cannot start adds an entry to the cluster's limited list of removed nodes each
// time.
constexpr Duration kMaxEnrollErrorBackoff = hours(24);

}  // namespace

Enrollment::Enrollment(loop::Loop& loop, const config::Settings& settings,
                       const CurrentMember& member, MembershipController& membership, Logger log)
    : settings_(settings),
      member_(member),
      membership_(membership),
      log_(std::move(log)),
      backoff_(kMinEnrollBackoff, kMaxEnrollErrorBackoff),
      timer_(loop, [this] { attempt(); }) {
  if (settings.is_first_board || !settings.join_token.empty()) timer_.after({});
}

void Enrollment::attempt() {
  if (member_.get() != nullptr) return finish();
  const api::SwarmState state = membership_.status().state;
  if (state == api::SwarmState::kLocked || state == api::SwarmState::kPending)
    return timer_.after(kMaxEnrollBackoff);
  if (!settings_.is_first_board) {
    return membership_.join({{}, settings_.advertise_address, {}, settings_.join_token},
                            [this](const Status& joined) { on_attempt_done(joined); });
  }
  // No other board could join a cluster at the loopback address.
  if (settings_.advertise_address.empty() && !transport::has_lan())
    return on_attempt_done(unavailable("this board has no network address"));
  membership_.init({{}, settings_.advertise_address, false, {}},
                   [this](const Result<NodeId>& created) {
                     on_attempt_done(created.ok() ? Status() : created.error());
                   });
}

void Enrollment::on_attempt_done(const Status& outcome) {
  if (member_.get() != nullptr || outcome.ok()) return finish();
  const std::string reason = std::string("waiting to ") +
                             (settings_.is_first_board ? "create" : "join") +
                             " the cluster: " + outcome.error().message;
  if (membership_.status().error != reason) log_.warn("enrollment failed", {{"reason", reason}});
  membership_.set_enrollment_status(reason);
  timer_.after(backoff_.next());
  const Errc code = outcome.error().code;
  const bool is_transient =
      code == Errc::kTimeout || code == Errc::kUnavailable || code == Errc::kInvalid;
  if (is_transient && backoff_.peek() > kMaxEnrollBackoff)
    backoff_ = Backoff(kMaxEnrollBackoff, kMaxEnrollErrorBackoff);
}

// Also runs at a later start, if the power failed before the line was removed.
void Enrollment::finish() {
  if (!is_in_wanted_cluster()) {
    return log_.warn(
        "the join token is for another cluster; to use it, run `edgeswarm leave` and restart the "
        "daemon",
        {{"path", settings_.config_file}});
  }
  const std::string key(settings_.is_first_board ? config::kFirstBoardKey : config::kJoinTokenKey);
  const Status removed = config::erase_setting(settings_.config_file, key);
  if (removed.ok())
    log_.info("removed the setting", {{"key", key}, {"path", settings_.config_file}});
  else
    log_.warn("cannot remove the setting; remove the line by hand",
              {{"key", key}, {"error", removed.error()}});
}

bool Enrollment::is_in_wanted_cluster() const {
  const auto token = identity::JoinToken::parse(settings_.join_token);
  if (!token.ok() || member_.get() == nullptr) return true;
  return std::ranges::any_of(
      member_.get()->identity().ca_certificates_der(),
      [&](const std::string& ca) { return crypto::view(crypto::sha256(ca)) == token->ca_digest; });
}

}  // namespace es::daemon
