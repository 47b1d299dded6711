#include "services/daemon/enrollment.h"

#include <algorithm>
#include <utility>

#include "platform/linux/transport/interfaces.h"
#include "services/config/config_file.h"
#include "services/daemon/daemon.h"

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

Enrollment::Enrollment(Daemon& daemon)
    : daemon_(daemon), backoff_(kMinEnrollBackoff), timer_(daemon.loop(), [this] { attempt(); }) {
  const config::Settings& settings = daemon.options();
  if (settings.is_first_board || !settings.join_token.empty()) timer_.after({});
}

void Enrollment::attempt() {
  const config::Settings& settings = daemon_.options();
  if (daemon_.member() != nullptr) return finish();
  if (daemon_.is_locked() || daemon_.is_joining()) return timer_.after(kMaxEnrollBackoff);
  if (!settings.is_first_board) {
    return daemon_.join({{}, settings.advertise_address, {}, settings.join_token},
                        [this](const Status& joined) { on_attempt_done(joined); });
  }
  // A cluster at the loopback address would stay there.
  if (settings.advertise_address.empty() && !transport::has_lan())
    return on_attempt_done(unavailable("this board has no network address"));
  daemon_.init({{}, settings.advertise_address, false, {}}, [this](const Result<NodeId>& created) {
    on_attempt_done(created.ok() ? Status() : created.error());
  });
}

void Enrollment::on_attempt_done(const Status& outcome) {
  if (daemon_.member() != nullptr || outcome.ok()) return finish();
  const std::string reason = std::string("waiting to ") +
                             (daemon_.options().is_first_board ? "create" : "join") +
                             " the cluster: " + outcome.error().message;
  if (std::exchange(logged_, reason) != reason) daemon_.log(reason);
  daemon_.set_enrollment_status(reason);
  timer_.after(backoff_);
  const Errc code = outcome.error().code;
  const bool is_transient =
      code == Errc::kTimeout || code == Errc::kUnavailable || code == Errc::kInvalid;
  backoff_ = std::min(backoff_ * 2, is_transient ? kMaxEnrollBackoff : kMaxEnrollErrorBackoff);
}

// Also runs at a later start, if the power failed before the line was removed.
void Enrollment::finish() {
  const config::Settings& settings = daemon_.options();
  if (!is_in_wanted_cluster()) {
    return daemon_.log("the join token in " + settings.config_file +
                       " is for another cluster; to use it, run `edgeswarm leave` and "
                       "restart the daemon");
  }
  const std::string key(settings.is_first_board ? config::kFirstBoardKey : config::kJoinTokenKey);
  const Status removed = config::erase_setting(settings.config_file, key);
  daemon_.log(removed.ok() ? "removed " + key + " from " + settings.config_file
                           : removed.error().message + "; remove the " + key + " line by hand");
}

bool Enrollment::is_in_wanted_cluster() const {
  const auto token = identity::JoinToken::parse(daemon_.options().join_token);
  if (!token.ok() || daemon_.member() == nullptr) return true;
  return std::ranges::any_of(
      daemon_.member()->identity().ca_certificates_der(),
      [&](const std::string& ca) { return crypto::view(crypto::sha256(ca)) == token->ca_digest; });
}

}  // namespace es::daemon
