#include "services/daemon/distribution/blob_server.h"

#include <algorithm>

#include "core/model/image_reference.h"

namespace es::daemon::distribution {

namespace {

// Each report of progress makes the server look at the disk for all waiting requests.
constexpr Duration kMinAdvanceInterval = milliseconds(10);
// For parts that arrive without a report, and for the timeouts of requests.
constexpr Duration kWaitingRetryInterval = milliseconds(250);
// A node counts as a receiver for this long after its last request, so also while that waits.
constexpr Duration kReceiverTtl = BlobServer::kMaxWait + kWaitingRetryInterval;
constexpr Duration kExpiryInterval = seconds(5);

}  // namespace

BlobServer::Announcement::Announcement(BlobServer& server, PartReader::Arrival arrival)
    : server_(server), arrival_(std::move(arrival)) {
  server_.reader_.put_arrival(this, arrival_);
  server_.post_change("");
}

BlobServer::Announcement::~Announcement() {
  server_.reader_.remove_arrival(this);
  if (arrival_.document.empty()) server_.post_change(arrival_.is_complete ? "" : arrival_.digest);
}

void BlobServer::Announcement::advance() {
  const Instant now = os::steady_now();
  if (now < next_advance_) return;
  next_advance_ = now + kMinAdvanceInterval;
  server_.post_change("");
}

void BlobServer::Announcement::complete() {
  arrival_.is_complete = true;
  server_.reader_.put_arrival(this, arrival_);
  server_.post_change("");
}

BlobServer::BlobServer(loop::Loop& loop, loop::Post post, ClusterLink& link,
                       const layers::LayerStore& store, int64_t bytes_per_second)
    : loop_(loop),
      post_(std::move(post)),
      link_(link),
      bytes_per_second_(bytes_per_second),
      reader_(store),
      rate_timer_(loop, [this] { serve(); }),
      retry_timer_(loop,
                   [this] {
                     ++changes_;
                     serve();
                   }),
      expiry_timer_(loop, [this] { expire(); }),
      jobs_(post_, 1) {}

// May be called from any thread.
void BlobServer::post_change(std::string discarded_digest) {
  post_([this, alive = std::weak_ptr<int>(alive_), digest = std::move(discarded_digest)] {
    if (alive.expired()) return;
    ++changes_;
    if (!digest.empty()) {
      cache_.erase(digest);
      discarded_in_ = changes_;
    }
    serve();
  });
}

void BlobServer::receive(NodeId from, const wire::BlobRequest& request, bool is_coming) {
  if (!is_digest(request.digest)) return refuse(from, request.request, false);
  if (waiting_.size() >= kMaxQueuedRequests) return refuse(from, request.request, true);
  receivers_[from] = loop_.now();
  const size_t range_bytes = std::min<size_t>(request.range_bytes, wire::kBlobChunkBytes);
  waiting_.push_back({from,
                      request.request,
                      {request.digest, request.part, request.position, request.omitted},
                      std::min<size_t>(request.range_start, layers::kMaxFrameBytes),
                      range_bytes,
                      is_coming,
                      loop_.now()});
  serve();
}

// Documents are offered once they are verified, and the presence of a layer once it is announced.
void BlobServer::received(const PartKey& key, std::shared_ptr<const Part> part) {
  if (key.part != wire::BlobPart::kChunkList && key.part != wire::BlobPart::kFrame) return;
  if (!cache_.make_room(part->bytes.size(), loop_.now())) return;
  cache_.insert(key, std::move(part), loop_.now());
  if (!expiry_timer_.armed()) expiry_timer_.after(kExpiryInterval);
  serve();
}

void BlobServer::serve() {
  const Instant now = loop_.now();
  for (auto one = waiting_.begin(); one != waiting_.end();)
    one = serve(*one, now) ? waiting_.erase(one) : std::next(one);
  if (waiting_.empty()) return;
  if (!retry_timer_.armed()) retry_timer_.after(kWaitingRetryInterval);
  if (reading_) return;
  // Only now, so that making room evicts no part for which a request waits.
  const auto next = std::ranges::find_if(waiting_, [&](const Waiting& one) {
    return one.ready_at == kNever && one.tried_in != changes_;
  });
  if (next == waiting_.end()) return;
  const bool is_frame = next->key.part == wire::BlobPart::kFrame;
  if (cache_.make_room(is_frame ? layers::kMaxFrameBytes : wire::kBlobChunkBytes, now))
    start_reading(next->key);
}

// Returns true if it has replied.
bool BlobServer::serve(Waiting& waiting, Instant now) {
  const bool is_limited = now < next_send_at_;
  const Part* part =
      cache_.read(waiting.key, is_limited ? 0 : waiting.range_start + waiting.range_bytes, now);
  if (part == nullptr) {
    waiting.ready_at = kNever;
    if (now - waiting.received_at < kMaxWait) return false;
    refuse(waiting.from, waiting.request, true);
    return true;
  }
  waiting.ready_at = earlier(waiting.ready_at, now);
  if (is_limited)
    rate_timer_.at(next_send_at_);
  else
    send_range(waiting, *part, now);
  return !is_limited;
}

// The time behind the rate limit does not count as waiting: the receiver takes it for a queue, and
// keeps that short.
void BlobServer::send_range(const Waiting& waiting, const Part& part, Instant now) {
  // Unused sending time that is carried over, so that late timers do not lower the rate.
  constexpr Duration kMaxBurst = milliseconds(20);
  std::erase_if(receivers_, [&](const auto& one) { return now - one.second > kReceiverTtl; });
  wire::BlobChunk reply;
  reply.request = waiting.request;
  reply.bytes =
      part.bytes.substr(std::min(waiting.range_start, part.bytes.size()), waiting.range_bytes);
  reply.entity_tag = part.entity_tag;
  reply.part_bytes = static_cast<uint32_t>(part.bytes.size());
  reply.waited_us = static_cast<uint32_t>((waiting.ready_at - waiting.received_at).ns / 1000);
  reply.receivers = static_cast<uint32_t>(receivers_.size());
  sent_bytes_ += reply.bytes.size();
  if (bytes_per_second_ > 0) {
    next_send_at_ = std::max(next_send_at_, now - kMaxBurst) +
                    seconds(static_cast<int64_t>(reply.bytes.size())) / bytes_per_second_;
  }
  static_cast<void>(link_.send(waiting.from, {std::move(reply)}, {}));
}

void BlobServer::refuse(NodeId to, uint64_t request, bool is_coming) {
  static_cast<void>(link_.send(to, {wire::BlobChunk{request, {}, true, is_coming}}, {}));
}

void BlobServer::start_reading(const PartKey& key) {
  if (!expiry_timer_.armed()) expiry_timer_.after(kExpiryInterval);
  reading_ = std::make_shared<Part>();
  jobs_.start(
      [this, key, part = reading_.get()](const loop::Job&) -> Status {
        ES_TRY(part->bytes, reader_.read(key));
        part->entity_tag = layers::chunk_hash(part->bytes) | 1;
        return {};
      },
      [this, key, begun_in = changes_](const Status& status) {
        finish_reading(key, begun_in, status);
      });
}

void BlobServer::finish_reading(const PartKey& key, uint64_t begun_in, const Status& status) {
  std::shared_ptr<const Part> part = std::exchange(reading_, nullptr);
  if (status.ok()) {
    if (discarded_in_ <= begun_in) cache_.insert(key, std::move(part), loop_.now());
    return serve();
  }
  const Errc code = status.error().code;
  for (auto one = waiting_.begin(); one != waiting_.end();) {
    // The image may have been completed during the job, so `is_coming` is that of the request.
    const bool may_come = code == Errc::kUnavailable || (code == Errc::kNotFound && one->is_coming);
    if (one->key == key && !may_come) {
      refuse(one->from, one->request, false);
      one = waiting_.erase(one);
      continue;
    }
    if (one->key == key) one->tried_in = begun_in;
    ++one;
  }
  serve();
}

void BlobServer::expire() {
  if (!reading_) reader_.close_layers();
  if (cache_.expire(loop_.now()) || reading_) expiry_timer_.after(kExpiryInterval);
}

}  // namespace es::daemon::distribution
