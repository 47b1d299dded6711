#include "core/distribution/image_download.h"

#include <algorithm>

#include "core/distribution/tree.h"

namespace es::distribution {

namespace {

// Transfers that end with wrong data or stall. An error that is more likely this node's own, such
// as a full disk, counts as several.
constexpr int kMaxRestarts = 6;
constexpr int kRestartsOfOtherError = 3;
// How long a node waits for the first data of a pull before it checks that the registry has the
// image. Otherwise the nodes of a tree would find out one after the other.
constexpr Duration kFirstDataTimeout = seconds(15);

std::string shown_name(const wire::ImageOffer& offer) {
  return offer.hostname.empty() ? offer.address.ip : offer.hostname;
}

}  // namespace

ImageDownload::ImageDownload(Context& context, FetchId id, wire::ImageSearch search)
    : context_(context), id_(id), search_(std::move(search)) {
  progress_.at = context.view.now();
}

std::optional<wire::ImageOffer> ImageDownload::offer() const {
  const bool may_pull = registry_ == Registry::kAsked && !has_registry_failed_;
  if (!source_ && mode_ != Mode::kPull && !may_pull) return std::nullopt;
  wire::ImageOffer own;
  if (source_) own.source = source_->node;
  return own;
}

Instant ImageDownload::advance() {
  const Instant now = context_.view.now();
  if (source_ && now >= progress_.window_end) check_progress();
  if (now >= search_at_) search(true);
  if (query_.take_failure(context_.view)) on_no_reply();
  return std::min({search_at_, query_.next_check(now), source_ ? progress_.window_end : kNever});
}

void ImageDownload::search(bool may_pull) {
  search_at_ = kNever;
  if (is_exhausted()) return on_no_source();
  history_.describe(search_);
  wire::ImageSearch sent = search_;
  sent.cannot_pull = search_.cannot_pull || has_registry_failed_ || !may_pull;
  query_.send(context_, std::move(sent));
}

void ImageDownload::on_no_reply() {
  if (source_) return;
  const Instant now = context_.view.now();
  leaderless_since_ = earlier(leaderless_since_, now);
  doubt_ = Doubt::kNoLeader;
  if (now - leaderless_since_ >= kLeaderTimeout) return on_no_source();
  search_at_ = now + LeaderQuery::kCheckInterval;
}

void ImageDownload::receive(NodeId from, const wire::ImageOffers& reply) {
  if (!query_.take_reply(from, reply)) return;
  leaderless_since_ = kNever;
  if (doubt_ == Doubt::kNoLeader) doubt_ = Doubt::kNone;
  // The source may have failed since the search was sent.
  if (!reply.offers.empty() && !is_excluded(search_, reply.offers.front())) {
    is_from_registry_ = reply.is_from_registry;
    return use_source(reply.offers.front());
  }
  if (source_ && progress_.has_begun && context_.view.now() - progress_.at < kRateWindow) return;
  if (reply.is_incomplete) doubt_ = Doubt::kSilentNode;
  if (!reply.missing_manager.empty() && setbacks_.last.empty())
    setbacks_.last = "the node " + reply.missing_manager +
                     " may have it, but is down; start it, or load the image again";
  on_no_source();
}

void ImageDownload::use_source(const wire::ImageOffer& source) {
  // What the source was when it was first chosen decides whether it is to blame for its data.
  if (!source_ || source_->node != source.node) {
    source_ = source;
    progress_.has_one_source = false;
    progress_.window_end = context_.view.now() + kRateWindow;
    progress_.window_bytes = 0;
  }
  if (mode_ != Mode::kCopy) start_copy();
  report("fetching the image from " + shown_name(source));
}

void ImageDownload::start_copy() {
  mode_ = Mode::kCopy;
  progress_.copy_began_at = context_.view.now();
  progress_.has_one_source = true;
  context_.actions.push_back({Action::Kind::kCopy, id_, search_.key});
}

void ImageDownload::received(NodeId from, uint64_t bytes) {
  if (mode_ != Mode::kCopy) return;
  progress_.at = context_.view.now();
  progress_.has_begun = true;
  setbacks_.failures = 0;
  retry_backoff_.reset();
  if (source_ && source_->node == from) progress_.window_bytes += bytes;
}

void ImageDownload::check_progress() {
  const Instant now = context_.view.now();
  const uint64_t bytes = std::exchange(progress_.window_bytes, 0);
  const uint64_t rate = bytes / static_cast<uint64_t>(kRateWindow.ns / seconds(1).ns);
  progress_.window_end = now + kRateWindow;
  if (rate >= kSlowBytesPerSecond) return;
  // A transfer may wait for another one of this node, which has the same layer or the last slot.
  const Duration idle = now - std::max(context_.received_at, progress_.copy_began_at);
  if (idle >= (is_from_registry_ ? kPullStallTimeout : kStallTimeout)) return on_stall();
  if (is_from_registry_ && registry_ == Registry::kUnknown && !search_.cannot_pull &&
      now - std::max(context_.received_at, progress_.at) >=
          (progress_.has_begun ? kSourceOutageTimeout : kFirstDataTimeout))
    ask_registry();
  history_.record_slow(source_->node, rate);
  // Wrong data can be traced only to a source that was the only one.
  if (query_.is_open() || (setbacks_.restarts > 1 && bytes > 0)) return;
  if (now < progress_.replace_at && rate * 2 >= history_.best_bytes_per_second()) return;
  progress_.replace_at = now + progress_.replace_backoff.next();
  search(bytes == 0);
}

// The first stall may be the fault of any node above this one, or of a cycle that two leaders have
// formed.
void ImageDownload::on_stall() {
  ++setbacks_.restarts;
  if (setbacks_.last.empty()) setbacks_.last = shown_name(*source_) + " sends nothing";
  if (++setbacks_.stalls > 1) history_.record_failure(source_->node);
  if (!is_from_registry_) history_.require_root();
  mode_ = Mode::kNone;
  context_.actions.push_back({Action::Kind::kStop, id_});
  drop_source();
}

void ImageDownload::source_failed(NodeId from, const Error& error) {
  if (!source_ || source_->node != from) return;
  // That a node has given up its own fetch explains little.
  if (!source_->image_id.empty() || (progress_.has_begun && setbacks_.last.empty()))
    setbacks_.last = error.message;
  if (error.code == Errc::kUnavailable) doubt_ = Doubt::kSilentNode;
  ++setbacks_.failures;
  history_.record_failure(from);
  drop_source();
}

void ImageDownload::transferred(const Status& status) {
  const Mode ended = std::exchange(mode_, Mode::kNone);
  if (status.ok()) {
    outcome_ = status;
    return;
  }
  const Error& error = status.error();
  if (ended == Mode::kPull) return on_no_registry(error);
  const bool is_wrong_data = error.code == Errc::kInvalid || error.code == Errc::kCorrupt;
  setbacks_.restarts += is_wrong_data ? 1 : kRestartsOfOtherError;
  setbacks_.last = error.message;
  setbacks_.is_own = error.code == Errc::kIo || error.code == Errc::kLimit;
  history_.require_root();
  if (!source_) return;  // a search is under way
  if (progress_.has_one_source && is_root(*source_))
    history_.record_corruption(source_->node);
  else
    history_.record_slow(source_->node, 0);
  drop_source();
}

void ImageDownload::drop_source() {
  source_.reset();
  query_.close();
  search_at_ = context_.view.now();
}

bool ImageDownload::is_exhausted() const {
  return setbacks_.restarts >= kMaxRestarts || setbacks_.failures >= SourceHistory::kMaxNodes;
}

void ImageDownload::on_no_source() {
  source_.reset();
  if (search_.cannot_pull) return on_no_registry(not_found("no other node has it"));
  if (registry_ == Registry::kAsked) return;  // resolved() continues
  // A pull would discard the part of a layer that has arrived.
  const bool is_interrupted = mode_ == Mode::kCopy && progress_.has_begun;
  if (has_registry_failed_ || (is_interrupted && registry_ == Registry::kUnknown))
    return ask_registry();
  mode_ = Mode::kPull;
  context_.actions.push_back({Action::Kind::kPull, id_, search_.key});
  report("pulling the image from the registry");
}

void ImageDownload::ask_registry() {
  registry_ = Registry::kAsked;
  context_.actions.push_back({Action::Kind::kAskRegistry, id_, search_.key});
}

void ImageDownload::resolved(const Status& status) {
  registry_ = status.ok() ? Registry::kHasImage : Registry::kUnknown;
  const bool had_failed = std::exchange(has_registry_failed_, !status.ok());
  const Instant now = context_.view.now();
  if (source_) {
    if (!status.ok() && is_from_registry_ && now - progress_.at >= kFirstDataTimeout)
      fail(status.error());
    return;
  }
  if (query_.is_open() || search_at_ != kNever) return;
  if (!status.ok()) return on_no_registry(status.error());
  // The last search did not ask for the right to pull.
  if (had_failed)
    search_at_ = now;
  else
    on_no_source();
}

void ImageDownload::on_no_registry(const Error& error) {
  const Instant now = context_.view.now();
  const bool is_permanent = error.code == Errc::kInvalid || error.code == Errc::kLimit ||
                            error.code == Errc::kUnsupported;
  const bool is_interrupted = mode_ == Mode::kCopy && progress_.has_begun;
  const bool may_return =
      (doubt_ == Doubt::kSilentNode || is_interrupted) && now - progress_.at < kSourceOutageTimeout;
  if (is_permanent || setbacks_.restarts >= kMaxRestarts ||
      (doubt_ != Doubt::kNoLeader && !may_return))
    return fail(error);
  has_registry_failed_ = true;
  report(doubt_ == Doubt::kNoLeader ? "waiting for a leader, to search the cluster for the image"
                                    : "waiting for a node that has the image");
  doubt_ = Doubt::kNone;
  setbacks_.failures = 0;
  history_.forget_failures();
  search_at_ = now + retry_backoff_.next();
}

void ImageDownload::fail(Error error) {
  const bool registry_matters = !search_.cannot_pull && !setbacks_.is_own;
  if (!setbacks_.last.empty())
    error.message = setbacks_.last + (registry_matters ? "; " + error.message : "");
  if (setbacks_.is_own) error.code = Errc::kIo;  // the message is that of the transfer
  outcome_.emplace(std::move(error));
}

void ImageDownload::report(std::string text) {
  context_.actions.push_back({Action::Kind::kReport, id_, std::move(text)});
}

}  // namespace es::distribution
