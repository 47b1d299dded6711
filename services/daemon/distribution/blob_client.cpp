#include "services/daemon/distribution/blob_client.h"

#include <algorithm>
#include <utility>

#include "platform/linux/crypto/random.h"
#include "platform/linux/layers/segment.h"

namespace es::daemon::distribution {

namespace {

// Must exceed BlobServer::kMaxWait, and the time that a range waits behind the sender's rate limit.
// Requests to a node that is lost or down fail earlier.
constexpr Duration kRangeTimeout = seconds(20);
// Also the delay before a request is repeated.
constexpr Duration kClientTickInterval = milliseconds(200);
// How long the window and base delay of an unused sender are kept.
constexpr Duration kSenderTtl = seconds(10);
// The first request for a part may wait at the sender for a long time. It is outside the window,
// which it would block, so it asks only for what fits into a packet.
constexpr size_t kFirstRangeBytes = 1200;
// A larger window is split, so that the link is busy while a request travels. Smaller ranges would
// cost more processor time than they save.
constexpr int64_t kMaxUnsplitWindowBytes = 16 << 10;

// Keeps the bytes so far: the next reply shows by its tag whether they still fit.
void rewind_download(Download& download) {
  if (download.is_done) return;
  download.requested_bytes = download.part->bytes.size();
  download.is_flowing = false;
  ++download.rewinds;
}

void wake_job(Transfer& transfer) {
  if (!transfer.waiter) return;
  const auto failure = std::exchange(transfer.failure, std::nullopt);
  if (failure) transfer.downloads.clear();  // until the job has asked for its next source
  std::exchange(transfer.waiter, nullptr)(failure ? Status(*failure) : Status());
}

void fail_transfer(Transfer& transfer, Errc code, const std::string& what) {
  for (const auto& download : transfer.downloads) rewind_download(*download);
  transfer.failure = Error{code, "the node at " + transfer.source.address.ip + " " + what};
  wake_job(transfer);
}

}  // namespace

// The numbers start at random, so that a reply to an earlier daemon matches no request.
BlobClient::BlobClient(loop::Loop& loop, ClusterLink& link, Listener& listener)
    : loop_(loop),
      link_(link),
      listener_(listener),
      last_request_(crypto::OsRandom().next() >> 16),
      timer_(loop, [this] { tick(); }) {}

void BlobClient::wait(const std::shared_ptr<Transfer>& transfer, const wire::ImageOffer& source,
                      Downloads downloads, Done<void> done) {
  if (std::ranges::none_of(transfers_, [&](const auto& one) { return one.lock() == transfer; }))
    transfers_.push_back(transfer);
  if (!timer_.armed()) timer_.after(kClientTickInterval);
  transfer->downloads = std::move(downloads);
  if (transfer->source.node != source.node) {
    transfer->failure.reset();
    for (const auto& download : transfer->downloads) rewind_download(*download);
  }
  transfer->source = source;
  transfer->waiter = std::move(done);
  send_requests();
  if (transfer->failure ||
      std::ranges::any_of(transfer->downloads, [](const auto& one) { return one->is_done.load(); }))
    wake_job(*transfer);
}

// The transfers take turns, so that a small image does not wait for a large one.
void BlobClient::send_requests() {
  for (size_t idle = 0; idle < transfers_.size();) {
    const size_t index = (turn_ + idle) % transfers_.size();
    const auto transfer = transfers_[index].lock();
    if (transfer && !transfer->failure && send_request(transfer)) {
      turn_ = index + 1;
      idle = 0;
    } else {
      ++idle;
    }
  }
}

// Returns false if the transfer has nothing to ask for now.
bool BlobClient::send_request(const std::shared_ptr<Transfer>& transfer) {
  const Instant now = loop_.now();
  const NodeId to = transfer->source.node;
  for (const auto& download : transfer->downloads) {
    if (download->is_done || now < download->retry_at) continue;
    Sender& sender = senders_[to];
    sender.last_used = now;
    const size_t start = download->requested_bytes;
    size_t size = kFirstRangeBytes;
    if (download->is_flowing) {
      const int64_t window = sender.window.window_bytes();
      const int64_t range = std::min(window, std::max(window / 2, kMaxUnsplitWindowBytes));
      size = std::min(
          {static_cast<size_t>(range), wire::kBlobChunkBytes, download->part_bytes - start});
      if (size == 0 || sender.flight_bytes + static_cast<int64_t>(size) > window) continue;
    } else if (start > download->part->bytes.size()) {
      continue;  // the first request is under way
    }
    const PartKey& key = download->key;
    const wire::BlobRequest message{++last_request_,
                                    key.digest,
                                    key.position,
                                    key.part,
                                    key.omitted,
                                    static_cast<uint32_t>(start),
                                    static_cast<uint32_t>(size),
                                    transfer->image};
    const int64_t flight_bytes = download->is_flowing ? static_cast<int64_t>(size) : 0;
    sender.flight_bytes += flight_bytes;
    download->requested_bytes += size;
    requests_[message.request] = {to,       now,     flight_bytes, start, size, download->rewinds,
                                  transfer, download};
    if (!link_.send(to, {message}, transfer->source.address).ok()) peer_lost(to);
    return true;
  }
  return false;
}

void BlobClient::receive(NodeId from, const wire::BlobChunk& reply) {
  const auto found = requests_.find(reply.request);
  if (found == requests_.end() || found->second.to != from) return;
  const Request request = std::move(found->second);
  requests_.erase(found);
  update_window(request, reply);
  const auto transfer = request.transfer.lock();
  const auto download = request.download.lock();
  if (transfer && download && !download->is_done && download->rewinds == request.rewinds) {
    const Status accepted = accept(request, reply, *download);
    if (!accepted.ok()) {
      fail_transfer(*transfer, accepted.error().code, accepted.error().message);
    } else {
      const size_t counted = std::max(download->counted_bytes, download->part->bytes.size());
      transfer->received_bytes += counted - std::exchange(download->counted_bytes, counted);
      if (download->is_done) wake_job(*transfer);
    }
  }
  send_requests();
}

void BlobClient::update_window(const Request& request, const wire::BlobChunk& reply) {
  const Instant now = loop_.now();
  int64_t active_senders = 0;
  for (const auto& [node, one] : senders_)
    active_senders += node == request.to || one.flight_bytes > 0 ? 1 : 0;
  Sender& sender = senders_[request.to];
  const Duration round_trip = now - request.sent_at - microseconds(reply.waited_us);
  if (reply.entity_tag != 0 && round_trip > Duration()) {
    sender.window.on_reply({round_trip, static_cast<int64_t>(reply.bytes.size()),
                            sender.flight_bytes,
                            std::max<int64_t>({1, reply.receivers, active_senders})});
  }
  sender.flight_bytes -= request.flight_bytes;
}

Status BlobClient::accept(const Request& request, const wire::BlobChunk& reply,
                          Download& download) {
  Part& part = *download.part;
  if (reply.is_missing && !reply.is_coming)
    return not_found("cannot send " + download.key.digest.substr(7, 12));
  if (reply.is_missing) {
    rewind_download(download);
    download.retry_at = request.sent_at + kClientTickInterval;
    return {};
  }
  if (reply.entity_tag == 0) return corrupt("sends a range without an entity tag");
  if (reply.entity_tag != part.entity_tag) {
    part = {{}, reply.entity_tag};
    download.part_bytes = reply.part_bytes;
  }
  if (request.range_start != part.bytes.size()) {
    rewind_download(download);
    return {};
  }
  const bool is_frame = download.key.part == wire::BlobPart::kFrame;
  if (download.part_bytes > (is_frame ? layers::kMaxFrameBytes : wire::kBlobChunkBytes) ||
      reply.bytes.size() != std::min(request.range_bytes, download.part_bytes - part.bytes.size()))
    return corrupt("sends a range of the wrong size");
  part.bytes.reserve(download.part_bytes);
  part.bytes += reply.bytes;
  if (!std::exchange(download.is_flowing, true)) download.requested_bytes = part.bytes.size();
  if (part.bytes.size() < download.part_bytes) return {};
  listener_.received(download.key, download.part);
  download.is_done = true;
  return {};
}

void BlobClient::peer_lost(NodeId node) {
  std::erase_if(requests_, [&](const auto& one) { return one.second.to == node; });
  senders_.erase(node);
  for (const auto& one : transfers_) {
    const auto transfer = one.lock();
    if (transfer && transfer->source.node == node)
      fail_transfer(*transfer, Errc::kUnavailable, "does not reply");
  }
}

void BlobClient::tick() {
  const Instant now = loop_.now();
  for (auto one = requests_.begin(); one != requests_.end();) {
    if (now - one->second.sent_at < kRangeTimeout && !link_.is_down(one->second.to)) {
      ++one;
    } else {
      peer_lost(one->second.to);
      one = requests_.begin();
    }
  }
  std::erase_if(transfers_, [](const auto& one) { return one.expired(); });
  std::erase_if(senders_, [&](const auto& one) {
    return one.second.flight_bytes == 0 && now - one.second.last_used > kSenderTtl;
  });
  send_requests();
  for (const auto& one : transfers_) {
    if (const auto transfer = one.lock()) wake_job(*transfer);
  }
  if (!transfers_.empty() || !requests_.empty() || !senders_.empty())
    timer_.after(kClientTickInterval);
}

}  // namespace es::daemon::distribution
