#include "services/daemon/enrollment.h"

#include <algorithm>
#include <utility>

#include "platform/linux/transport/interfaces.h"
#include "services/cli/settings/config_file.h"
#include "services/daemon/daemon.h"

namespace es::daemon {

namespace {

// The pause between two attempts doubles from the first value to the second.
constexpr Duration kMinEnrollPause = seconds(1);
constexpr Duration kMaxEnrollPause = seconds(15);
// After any other error than a missing network or manager. A board that is admitted and then cannot
// start takes a place in the cluster's limited list of removed nodes each time.
constexpr Duration kEnrollPauseAfterError = hours(24);

}  // namespace

Enrollment::Enrollment(Daemon& daemon)
    : daemon_(daemon), pause_(kMinEnrollPause), timer_(daemon.loop(), [this] { attempt(); }) {
  const cli::Settings& settings = daemon.options();
  if (settings.is_first_board || !settings.join_token.empty()) timer_.after({});
}

void Enrollment::attempt() {
  const cli::Settings& settings = daemon_.options();
  if (daemon_.member() != nullptr) return finish();
  if (daemon_.is_locked() || daemon_.is_joining()) return timer_.after(kMaxEnrollPause);
  if (!settings.is_first_board) {
    return daemon_.join({{}, settings.advertise_address, {}, settings.join_token},
                        [this](const Status& joined) { attempted(joined); });
  }
  // A cluster at the loopback address would stay there.
  if (settings.advertise_address.empty() && !transport::has_lan())
    return attempted(unavailable("this board has no network address"));
  daemon_.init({{}, settings.advertise_address, false, {}}, [this](const Result<NodeId>& created) {
    attempted(created.ok() ? Status() : created.error());
  });
}

void Enrollment::attempted(const Status& outcome) {
  if (daemon_.member() != nullptr || outcome.ok()) return finish();
  const std::string why = std::string("waiting to ") +
                          (daemon_.options().is_first_board ? "create" : "join") +
                          " the cluster: " + outcome.error().message;
  if (std::exchange(logged_, why) != why) daemon_.log(why);
  daemon_.explain_waiting(why);
  timer_.after(pause_);
  const Errc code = outcome.error().code;
  const bool is_absent =
      code == Errc::kTimeout || code == Errc::kUnavailable || code == Errc::kInvalid;
  pause_ = std::min(pause_ * 2, is_absent ? kMaxEnrollPause : kEnrollPauseAfterError);
}

// Also runs at a later start, if the power failed before the line was removed.
void Enrollment::finish() {
  const cli::Settings& settings = daemon_.options();
  if (!is_in_wanted_cluster()) {
    return daemon_.log("the join token in " + settings.config_file +
                       " is for another cluster; to use it, run `edgeswarm leave` and "
                       "restart the daemon");
  }
  const std::string key(settings.is_first_board ? cli::kFirstBoardKey : cli::kJoinTokenKey);
  const Status removed = cli::strike_out(settings.config_file, key);
  daemon_.log(removed.ok() ? "removed " + key + " from " + settings.config_file
                           : removed.error().message + "; remove the " + key + " line by hand");
}

bool Enrollment::is_in_wanted_cluster() const {
  const auto token = identity::JoinToken::parse(daemon_.options().join_token);
  if (!token.ok() || daemon_.member() == nullptr) return true;
  return std::ranges::any_of(daemon_.member()->identity().authorities_in_der(),
                             [&](const std::string& authority) {
                               return crypto::view(crypto::sha256(authority)) == token->ca_digest;
                             });
}

}  // namespace es::daemon
