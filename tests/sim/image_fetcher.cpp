#include "tests/sim/image_fetcher.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::sim {

namespace {

constexpr Duration kTransferStep = milliseconds(100);
constexpr uint64_t kModelledSegmentBytes = 1 << 20;
constexpr int kStepsUntilUnreachable = 30;
constexpr int kStepsOfSlowSender = 30;  // for each segment

}  // namespace

std::string digest_of_content(std::string_view content) {
  std::string digest = "sha256:";
  for (size_t i = 0; i < 32; ++i) {
    const size_t byte = i < content.size() ? static_cast<uint8_t>(content[i]) : 0;
    digest += {"0123456789abcdef"[byte >> 4], "0123456789abcdef"[byte & 15]};
  }
  return digest;
}

ImageFetcher::ImageFetcher(Schedule& schedule, ImageRegistry& registry, BoardImages& images,
                           Host& host, uint64_t seed)
    : schedule_(schedule),
      registry_(registry),
      images_(images),
      host_(host),
      distributor_(*this, seed) {}

void ImageFetcher::stop() {
  alive_.reset();
  fetches_.clear();
}

void ImageFetcher::after(Duration delay, std::function<void()> action) {
  schedule_.after(delay, [this, alive = std::weak_ptr(alive_), action = std::move(action)] {
    if (alive.expired()) return;
    action();
    advance();
  });
}

void ImageFetcher::peer_lost(NodeId node) {
  distributor_.peer_lost(node);
  advance();
}

void ImageFetcher::ensure_image(TaskId task, ports::PullRequest request, Done<void> done) {
  const std::string& key = request.reference;
  const auto tag = images_.tags.find(key);
  const bool is_tagged = tag != images_.tags.end();
  const bool is_modelled = is_digest(key) || registry_.modelled_names.contains(key);
  if (!is_modelled || images_.digests.contains(key) || (is_tagged && tag->second.is_original))
    return done({});
  distribution::FetchRequest wanted{key, request.platform};
  if (is_tagged) wanted.copy = distribution::LocalCopy{tag->second.digest, {}};
  fetches_.emplace(distributor_.start(std::move(wanted)), Fetch{task, key, std::move(done)});
  advance();
}

void ImageFetcher::cancel(TaskId task) {
  const auto fetch =
      std::ranges::find_if(fetches_, [task](const auto& one) { return one.second.task == task; });
  if (fetch == fetches_.end()) return;
  distributor_.cancel(fetch->first);
  finish(fetch->first, unavailable("the task no longer needs its image"));
  advance();
}

distribution::Offers ImageFetcher::own_offers(const wire::ImageSearch& search) const {
  wire::ImageOffer offer;
  if (const auto tag = images_.tags.find(search.key); tag != images_.tags.end()) {
    offer.image_id = tag->second.digest;
    offer.is_original = tag->second.is_original;
  } else if (images_.digests.contains(search.key)) {
    offer.image_id = search.key;
  } else {
    return {};
  }
  return {offer};
}

void ImageFetcher::advance() {
  if (std::exchange(is_advancing_, true)) return;
  Instant next = kNever;
  for (bool has_output = true; has_output && alive_;) {
    next = distributor_.advance();
    const auto outgoing = distributor_.take_outgoing();
    const auto actions = distributor_.take_actions();
    has_output = !outgoing.empty() || !actions.empty();
    for (const distribution::Outgoing& one : outgoing) {
      if (alive_ && !host_.send_about_image(one).ok()) distributor_.peer_lost(one.to);
    }
    for (const distribution::Action& action : actions) execute(action);
  }
  is_advancing_ = false;
  if (next >= wake_at_) return;
  wake_at_ = next;
  after(next - now(), [this, next] {
    if (wake_at_ == next) wake_at_ = kNever;
  });
}

Result<std::string> ImageFetcher::ask_registry(const std::string& key) const {
  for (const auto& [name, digest] : registry_.digests) {
    if (key == name || key == digest) return digest;
  }
  return not_found("the registry does not have it");
}

void ImageFetcher::execute(const distribution::Action& action) {
  using enum distribution::Action::Kind;
  const distribution::FetchId id = action.fetch;
  if (!fetches_.contains(id)) return;
  Fetch& fetch = fetches_.at(id);
  switch (action.kind) {
    case kAskRegistry:
      return after(kTransferStep,
                   [this, id, key = action.text.empty() ? fetch.reference : action.text] {
                     distributor_.resolved(id, ask_registry(key));
                   });
    case kPull:
      if (ask_registry(action.text).ok()) {
        ++registry_.pulls[action.text];
        if (std::exchange(fetch.has_pulled, true)) host_.report_violation("pulls an image twice");
      }
      [[fallthrough]];
    case kCopy:
      fetch.transfer = {action.text, action.kind == kPull, ++transfer_count_};
      return after(kTransferStep, [this, id, number = transfer_count_] { step(id, number); });
    case kStop:
      fetch.transfer = {};
      return;
    case kReport:
      if (listener_) listener_(fetch.task, action.text);
      return;
    case kFinish:
      if (action.status.ok() && !images_.digests.contains(fetch.reference) &&
          !images_.tags.contains(fetch.reference))
        host_.report_violation("has fetched another image than " + fetch.reference);
      return finish(id, action.status);
  }
}

void ImageFetcher::finish(distribution::FetchId id, const Status& status) {
  fetches_.extract(id).mapped().done(status);
}

void ImageFetcher::step(distribution::FetchId id, uint64_t number) {
  const auto fetch = fetches_.find(id);
  if (fetch == fetches_.end() || fetch->second.transfer.number != number) return;
  Transfer& transfer = fetch->second.transfer;
  Status status;
  if (!transfer.is_pull) {
    copy_segment(id, transfer);
  } else if (const auto found = ask_registry(transfer.digest); !found.ok()) {
    status = found.error();
  } else {
    transfer.is_wrong.push_back(false);
    distributor_.received(id, {}, kModelledSegmentBytes);
  }
  if (status.ok() && transfer.is_wrong.size() < kSegments)
    return after(kTransferStep, [this, id, number] { step(id, number); });
  if (std::ranges::count(transfer.is_wrong, true) > 0)
    status = invalid("its content does not match its digest");
  if (status.ok()) {
    images_.digests.insert(transfer.digest);
    if (!is_digest(fetch->second.reference))
      images_.tags[fetch->second.reference] = {transfer.digest};
  }
  transfer = {};
  distributor_.transferred(id, status);
}

void ImageFetcher::copy_segment(distribution::FetchId id, Transfer& transfer) {
  const wire::ImageOffer* source = distributor_.source(id);
  if (source == nullptr) return;
  const NodeId from = source->node;
  if (std::exchange(transfer.source, from) != from) transfer.waited_steps = 0;
  ImageFetcher* sender = host_.reach(from);
  if (sender == nullptr) {
    if (++transfer.waited_steps >= kStepsUntilUnreachable)
      distributor_.source_failed(id, from, unavailable("a node does not reply"));
    return;
  }
  using enum BoardImages::Sender;
  const BoardImages::Sender kind = sender->images_.sender;
  if (kind == kStalling) return;
  const auto is_wrong = sender->read_segment(transfer.digest, transfer.is_wrong.size());
  if (!is_wrong && !sender->distributor_.is_fetching(transfer.digest))
    return distributor_.source_failed(id, from, not_found("a node cannot send it"));
  if (!is_wrong || (kind == kSlow && ++transfer.waited_steps < kStepsOfSlowSender)) return;
  transfer.waited_steps = 0;
  transfer.is_wrong.push_back(*is_wrong || kind == kCorrupt);
  distributor_.received(id, from, kModelledSegmentBytes);
  sender->receivers_[this] = now();
  std::erase_if(sender->receivers_,
                [&](const auto& one) { return now() - one.second >= kTransferStep; });
  sender->images_.max_receivers =
      std::max(sender->images_.max_receivers, sender->receivers_.size());
}

std::optional<bool> ImageFetcher::read_segment(const std::string& digest, size_t number) const {
  if (images_.digests.contains(digest)) return false;
  for (const auto& [id, fetch] : fetches_) {
    const Transfer& transfer = fetch.transfer;
    if (transfer.digest == digest && number < transfer.is_wrong.size())
      return static_cast<bool>(transfer.is_wrong[number]);
  }
  return std::nullopt;
}

}  // namespace es::sim
