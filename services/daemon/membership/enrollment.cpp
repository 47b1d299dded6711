#include "services/daemon/membership/enrollment.h"

#include <algorithm>
#include <string>
#include <utility>

#include "platform/linux/crypto/sha256.h"
#include "platform/linux/transport/interfaces.h"
#include "services/daemon/membership/network_address.h"
#include "services/shared/config/config_file.h"
#include "services/shared/config/site_secret.h"

namespace es::daemon {

namespace {

crypto::Digest digest_of_waiting(const crypto::Digest& ca_digest, bool is_first_board) {
  return crypto::sha256((is_first_board ? "first board " : "waiting board ") +
                        std::string(crypto::view(ca_digest)));
}

}  // namespace

SiteSearch::SiteSearch(loop::Loop& loop, SocketAddress self,
                       std::function<void(membership::RollCall)> done)
    : loop_(loop),
      self_(std::move(self)),
      done_(std::move(done)),
      timer_(loop, [this] { std::exchange(done_, nullptr)(heard_); }) {}

// All three run for the whole time. So of two copies of a first card, one hears the other either
// waiting or as a manager.
Status SiteSearch::start(const crypto::Digest& ca_digest) {
  using Found = const std::vector<SocketAddress>&;
  timer_.after(transport::kDiscoveryTimeout);
  ES_CHECK(find(ca_digest, [this](Found) { heard_.has_manager = true; }));
  ES_CHECK(find(digest_of_waiting(ca_digest, false),
                [this](Found found) { heard_.waiting_count += found.size(); }));
  return find(digest_of_waiting(ca_digest, true), [this](Found found) {
    if (found.front() < self_) heard_.has_prior_copy = true;
  });
}

Status SiteSearch::find(const crypto::Digest& digest,
                        std::function<void(std::vector<SocketAddress>)> on_found) {
  return finders_.emplace_back(loop_, digest, std::move(on_found), [] {})
      .start(loop_.now() + transport::kDiscoveryTimeout);
}

namespace {

// The backoff between attempts doubles from the first value to the second, which is about how long
// a board may take to notice that a manager has appeared.
constexpr Duration kMinEnrollBackoff = seconds(1);
constexpr Duration kMaxEnrollBackoff = seconds(15);
// The limit after errors other than a missing network or manager. Long, because a board that is
// admitted and then cannot start adds an entry to the cluster's limited list of removed nodes each
// time.
constexpr Duration kMaxEnrollErrorBackoff = hours(24);

// In a site with one manager, a copy of the first card must not become a second one.
std::optional<identity::JoinToken> enrollment_token(const config::Settings& settings) {
  if (const auto site = config::SiteSecret::parse(settings.site.secret); site.ok())
    return site->token(settings.site.manager_count > 1 ? NodeRole::kManager : NodeRole::kWorker);
  const auto token = identity::JoinToken::parse(settings.join_token);
  return token.ok() ? std::optional(*token) : std::nullopt;
}

}  // namespace

Enrollment::Enrollment(loop::Loop& loop, const config::Settings& settings,
                       const CurrentMember& member, MembershipController& membership, Logger log)
    : loop_(loop),
      settings_(settings),
      member_(member),
      membership_(membership),
      log_(std::move(log)),
      token_(enrollment_token(settings)),
      is_joining_(!settings.join_token.empty()),
      backoff_(kMinEnrollBackoff, kMaxEnrollErrorBackoff),
      timer_(loop, [this] { attempt(); }) {
  if (settings.is_first_board || token_) timer_.after({});
  if (settings.config_file.empty()) return;
  for (const std::string_view key : {config::kJoinTokenKey, config::kSiteSecretKey}) {
    if (const Status erased = config::resume_erasing(settings.config_file, key); !erased.ok())
      log_.warn("cannot remove the setting; remove the line by hand",
                {{"key", std::string(key)}, {"error", erased.error()}});
  }
}

void Enrollment::attempt() {
  if (member_.get() != nullptr) return finish();
  const api::SwarmState state = membership_.status().state;
  if (state == api::SwarmState::kLocked || state == api::SwarmState::kPending)
    return timer_.after(kMaxEnrollBackoff);
  if (!token_) return create();
  if (const Status answers = answer_searches(); !answers.ok())
    log_.warn("the first board of a site cannot find this one", {{"error", answers.error()}});
  if (settings_.site.secret.empty()) return join();
  if (const Status started = search_site(); !started.ok()) {
    search_.reset();
    on_attempt_done(started);
  }
}

std::vector<SocketAddress> Enrollment::address_while_waiting() const {
  const auto address = advertised_address(settings_.advertise_address, settings_.listen);
  if (member_.get() != nullptr || !address.ok()) return {};
  return {*address};
}

// Makes this board known to searches for as long as `responder_` exists.
Status Enrollment::answer_searches() {
  if (responder_) return {};
  const crypto::Digest digest =
      digest_of_waiting(*crypto::digest_from(token_->ca_digest), !settings_.site.secret.empty());
  auto responder = std::make_unique<transport::DiscoveryResponder>(
      loop_, digest, [this] { return address_while_waiting(); });
  ES_CHECK(responder->start());
  responder_ = std::move(responder);
  return {};
}

Status Enrollment::search_site() {
  is_joining_ = false;
  ES_TRY(SocketAddress self, advertised_address(settings_.advertise_address, settings_.listen));
  search_ =
      std::make_unique<SiteSearch>(loop_, std::move(self), [this](membership::RollCall heard) {
        search_.reset();
        const auto founding = membership::decide_founding(heard, settings_.site.boards.size());
        if (!founding.ok()) return on_attempt_done(founding.error());
        if (*founding == membership::Founding::kCreate) {
          log_.info("creating the site's cluster", {{"reason", "most of its boards are in none"}});
          return create();
        }
        log_.info("joining the site's cluster", {{"reason", "a manager of it answers"}});
        join();
      });
  return search_->start(*crypto::digest_from(token_->ca_digest));
}

void Enrollment::join() {
  is_joining_ = true;
  membership_.join({{}, settings_.advertise_address, {}, token_->to_string()},
                   [this](const Status& joined) { on_attempt_done(joined); });
}

void Enrollment::create() {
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
  const std::string reason = std::string("waiting to ") + (is_joining_ ? "join" : "create") +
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
  responder_.reset();
  if (!is_in_wanted_cluster()) {
    return log_.warn(
        "the join token is for another cluster; to use it, run `edgeswarm leave` and restart the "
        "daemon",
        {{"path", settings_.config_file}});
  }
  const std::string key(settings_.is_first_board        ? config::kFirstBoardKey
                        : settings_.site.secret.empty() ? config::kJoinTokenKey
                                                        : config::kSiteSecretKey);
  const Status removed = config::erase_setting(settings_.config_file, key);
  if (removed.ok())
    log_.info("removed the setting", {{"key", key}, {"path", settings_.config_file}});
  else
    log_.warn("cannot remove the setting; remove the line by hand",
              {{"key", key}, {"error", removed.error()}});
}

bool Enrollment::is_in_wanted_cluster() const {
  if (!token_ || member_.get() == nullptr) return true;
  return std::ranges::any_of(
      member_.get()->identity().ca_certificates_der(),
      [&](const std::string& ca) { return crypto::view(crypto::sha256(ca)) == token_->ca_digest; });
}

}  // namespace es::daemon
