#include "services/daemon/membership/site_search.h"

#include <string>
#include <utility>

namespace es::daemon {

namespace {

crypto::Digest digest_of_waiting(const crypto::Digest& ca_digest, bool is_first_board) {
  return crypto::sha256((is_first_board ? "first board " : "waiting board ") +
                        std::string(crypto::view(ca_digest)));
}

}  // namespace

Result<std::unique_ptr<transport::DiscoveryResponder>> answer_site_searches(
    loop::Loop& loop, const crypto::Digest& ca_digest, bool is_first_board, OwnAddress address) {
  auto responder = std::make_unique<transport::DiscoveryResponder>(
      loop, digest_of_waiting(ca_digest, is_first_board), std::move(address));
  ES_CHECK(responder->start());
  return responder;
}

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

}  // namespace es::daemon
