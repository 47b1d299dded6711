#include "services/daemon/distribution/exchange.h"

#include <algorithm>

#include "core/base/overloaded.h"
#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"
#include "services/shared/images/image_digests.h"

namespace es::daemon::distribution {

bool has_own_tag(const ports::Image& image, const std::string& tag) {
  return std::ranges::count(image.tags, tag) > std::ranges::count(image.copied_tags, tag);
}

Exchange::Exchange(loop::Loop& loop, loop::Post post, ClusterLink& link,
                   images::LocalImages& images, int64_t bytes_per_second, Worker& worker)
    : loop_(loop),
      link_(link),
      images_(images),
      worker_(worker),
      distributor_(*this, crypto::OsRandom().next()),
      timer_(loop, [this] { advance(); }),
      server_(loop, std::move(post), link, images.store(), bytes_per_second),
      client_(loop, link, server_) {}

void Exchange::advance() {
  if (std::exchange(is_advancing_, true)) return;  // the loop below will see the change
  for (bool has_output = true; has_output;) {
    timer_.at(distributor_.advance());
    const std::vector<es::distribution::Outgoing> outgoing = distributor_.take_outgoing();
    const std::vector<es::distribution::Action> actions = distributor_.take_actions();
    has_output = !outgoing.empty() || !actions.empty();
    for (const es::distribution::Outgoing& one : outgoing) {
      const auto envelope =
          std::visit([](const auto& message) { return driver::Envelope{message}; }, one.message);
      if (!link_.send(one.to, envelope, one.address).ok()) distributor_.peer_lost(one.to);
    }
    for (const es::distribution::Action& action : actions) worker_.execute(action);
  }
  is_advancing_ = false;
  std::erase_if(awaiting_source_, [this](const auto& one) {
    const wire::ImageOffer* source = distributor_.source(one.first);
    if (source != nullptr) one.second(*source);
    return source != nullptr;
  });
}

void Exchange::await_source(es::distribution::FetchId id, Done<wire::ImageOffer> done) {
  if (const wire::ImageOffer* source = distributor_.source(id)) return done(*source);
  awaiting_source_[id] = std::move(done);
}

void Exchange::cancel(es::distribution::FetchId id) {
  awaiting_source_.erase(id);
  distributor_.cancel(id);
  advance();
}

void Exchange::peer_lost(NodeId node) {
  distributor_.peer_lost(node);
  client_.peer_lost(node);
  advance();
}

void Exchange::receive(NodeId from, const driver::Envelope& envelope) {
  std::visit(Overloaded{[&](const wire::BlobRequest& request) {
                          const std::string& image =
                              request.image.empty() ? request.digest : request.image;
                          server_.receive(from, request, distributor_.is_fetching(image));
                        },
                        [&](const wire::BlobChunk& chunk) { client_.receive(from, chunk); },
                        [&](const auto& other) {
                          if constexpr (requires(es::distribution::Distributor& to) {
                                          to.receive(NodeId(), other);
                                        }) {
                            distributor_.receive(from, other);
                            advance();
                          }
                        }},
             envelope.content);
}

std::string Exchange::key_of(const std::string& reference) const {
  return images::familiar_reference(reference).value_or("");
}

es::distribution::Offers Exchange::own_offers(const wire::ImageSearch& search) const {
  const std::optional<ports::Image> named = images_.find(search.key);
  // A name may stand for an index, with images for other platforms.
  const bool is_name = named && !is_digest(search.key);
  const ports::Image* image = images_.find_digest(
      is_name ? images::digest_of_tag(*named, search.key) : search.key, search.platform);
  // A damaged image still says what its name means, but it is no source.
  if (image != nullptr && !is_name && images_.is_damaged(*image)) return {};
  wire::ImageOffer offer;
  if (image != nullptr && suits(search.platform, image->platform, image->platforms)) {
    offer.image_id = image->id;
    offer.is_original = is_name && has_own_tag(*named, search.key);
    offer.created_at = image->created_at;
    offer.is_compat = !runs_natively(search.platform, image->platform);
    return {offer};
  }
  if (!named || !has_own_tag(*named, search.key)) return {};
  offer.image_id = named->id;
  offer.is_original = offer.is_foreign = true;
  return {offer};
}

}  // namespace es::daemon::distribution
