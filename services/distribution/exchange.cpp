#include "services/distribution/exchange.h"

#include <algorithm>

#include "core/base/overloaded.h"
#include "core/model/image_reference.h"
#include "platform/linux/crypto/random.h"

namespace es::distribution {

namespace {

constexpr Duration kAnswerTime = seconds(20);

}  // namespace

bool has_own_tag(const ports::Image& image, const std::string& tag) {
  return std::ranges::count(image.tags, tag) > std::ranges::count(image.copied_tags, tag);
}

Exchange::Exchange(loop::Loop& loop, loop::Post post, ClusterLink& link,
                   images::LocalImages& images, int64_t bytes_per_second)
    : loop_(loop),
      link_(link),
      images_(images),
      timer_(loop, [this] { give_up({}); }),
      directory_(loop, link),
      server_(loop, std::move(post), link, images.store(), bytes_per_second) {}

// The claim begins with the question: other nodes may hear the leader's decision before this one
// does.
void Exchange::search(const std::string& key, const Platform& platform, loop::Done<Found> done) {
  const auto claim = std::make_shared<Claim>(Claim{key});
  std::erase_if(claims_, [](const auto& one) { return one.expired(); });
  claims_.push_back(claim);
  wire::ImageOffer leader;
  leader.node = link_.leader().value_or(NodeId());
  const uint64_t request = crypto::OsRandom().next();
  ask(request, leader, {wire::ImageSearch{request, key, platform}},
      [claim, done = std::move(done)](const driver::Envelope* answer) {
        const auto* found =
            answer == nullptr ? nullptr : std::get_if<wire::ImageOffers>(&answer->content);
        if (found == nullptr) return done(unavailable("the leader does not answer"));
        claim->is_granted = found->offers.empty();
        done(Found{found->offers, claim->is_granted ? claim : nullptr, found->lacks_manager});
      });
}

void Exchange::request(const wire::ImageOffer& from, const std::string& digest, uint64_t offset,
                       loop::Done<wire::BlobPiece> done) {
  const uint64_t request = crypto::OsRandom().next();
  ask(request, from, {wire::BlobRequest{request, digest, offset}},
      [ip = from.address.ip, done = std::move(done)](const driver::Envelope* answer) {
        const auto* piece =
            answer == nullptr ? nullptr : std::get_if<wire::BlobPiece>(&answer->content);
        if (piece == nullptr) return done(unavailable("the node at " + ip + " does not answer"));
        done(*piece);
      });
}

void Exchange::ask(uint64_t request, const wire::ImageOffer& to, const driver::Envelope& question,
                   OnAnswer on_answer) {
  if (to.node == NodeId() || !link_.send(to.node, question, to.address).ok())
    return on_answer(nullptr);
  questions_[request] = {to.node, loop_.now() + kAnswerTime, std::move(on_answer)};
  if (!timer_.armed()) timer_.after(seconds(1));
}

void Exchange::take_answer(NodeId from, uint64_t request, const driver::Envelope& answer) {
  const auto question = questions_.find(request);
  if (question != questions_.end() && question->second.to == from)
    questions_.extract(question).mapped().on_answer(&answer);
}

void Exchange::give_up(NodeId lost) {
  std::vector<OnAnswer> waiting;
  std::erase_if(questions_, [&](const auto& entry) {
    const Question& one = entry.second;
    if (one.to != lost && loop_.now() < one.deadline && !link_.is_down(one.to)) return false;
    waiting.push_back(one.on_answer);
    return true;
  });
  if (!questions_.empty()) timer_.after(seconds(1));
  for (const OnAnswer& one : waiting) one(nullptr);
}

void Exchange::peer_lost(NodeId node) {
  directory_.peer_lost(node);
  give_up(node);
}

void Exchange::receive(NodeId from, const driver::Envelope& envelope) {
  std::visit(
      Overloaded{[&](const wire::ImageSearch& search) { directory_.receive(from, search); },
                 [&](const wire::ImagePoll& poll) {
                   static_cast<void>(link_.send(
                       from, {wire::ImageOffers{poll.search.request, own_offers(poll.search)}},
                       {}));
                 },
                 [&](const wire::ImageOffers& offers) {
                   directory_.receive(from, offers);
                   take_answer(from, offers.request, envelope);
                 },
                 [&](const wire::BlobRequest& request) {
                   server_.receive(from, request, has_claim(request.digest, false));
                 },
                 [&](const wire::BlobPiece& piece) { take_answer(from, piece.request, envelope); },
                 [](const auto&) {}},
      envelope.content);
}

bool Exchange::has_claim(const std::string& digest, bool must_be_granted) const {
  return std::ranges::any_of(claims_, [&](const std::weak_ptr<Claim>& one) {
    const auto claim = one.lock();
    return claim && claim->digest == digest && (claim->is_granted || !must_be_granted);
  });
}

Offers Exchange::own_offers(const wire::ImageSearch& search) const {
  const std::optional<ports::Image> named = images_.find(search.key);
  const ports::Image* image = is_digest(search.key)
                                  ? images_.find_digest(search.key, search.platform)
                              : named ? &*named
                                      : nullptr;
  wire::ImageOffer offer;
  if (image != nullptr && runs(search.platform, image->platform)) {
    offer.image_id = image->id;
    offer.is_original = has_own_tag(*image, search.key);
    offer.created_at = image->created_at;
    return {offer};
  }
  const bool is_pulling = search.platform == images_.platform() && has_claim(search.key, true);
  return is_pulling ? Offers{offer} : Offers();
}

}  // namespace es::distribution
