#pragma once
// BlobClient: downloads parts of blobs from other nodes, in ranges whose size and number follow a
// congestion window for each sender (docs/internals/design/images.md#distribution). It runs on the
// loop's thread, so downloads continue while their job unpacks.

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/done.h"
#include "core/distribution/ledbat.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/distribution/cluster_link.h"
#include "services/daemon/distribution/part_cache.h"

namespace es::daemon::distribution {

// One part. A job creates it, and may read `part` once `is_done` is set.
struct Download {
  explicit Download(PartKey wanted) : key(std::move(wanted)) {}

  const PartKey key;
  std::atomic<bool> is_done = false;
  std::shared_ptr<Part> part = std::make_shared<Part>();

  // For BlobClient.
  size_t part_bytes = 0;
  size_t requested_bytes = 0;
  size_t counted_bytes = 0;  // in Transfer::received_bytes; bytes that come again are no progress
  bool is_flowing = false;   // the sender has the part: it has replied since the last rewind
  uint64_t rewinds = 0;      // replies to requests from before a rewind are ignored
  Instant retry_at;
};
using Downloads = std::vector<std::shared_ptr<Download>>;

// The downloads of one job. They end when the job drops it, which it can do on its own thread.
struct Transfer {
  explicit Transfer(std::string digest) : image(std::move(digest)) {}

  const std::string image;
  std::atomic<size_t> received_bytes = 0;  // the job may reset it

  // For BlobClient.
  wire::ImageOffer source;
  Downloads downloads;
  std::optional<Error> failure;
  Done<void> waiter;
};

class BlobClient {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    // The part is complete, but not verified.
    virtual void received(const PartKey& key, std::shared_ptr<const Part> part) = 0;
  };

  BlobClient(loop::Loop& loop, ClusterLink& link, Listener& listener);

  // Replaces the source and the downloads of `transfer`; the first download has priority. Calls
  // `done` when one of them is done, and after 200 ms at most. Errors of `done`, which are those
  // of the source: kUnavailable, kNotFound, kCorrupt.
  void wait(const std::shared_ptr<Transfer>& transfer, const wire::ImageOffer& source,
            Downloads downloads, Done<void> done);

  void receive(NodeId from, const wire::BlobChunk& reply);
  void peer_lost(NodeId node);

 private:
  struct Sender {
    es::distribution::Ledbat window;
    int64_t flight_bytes = 0;
    Instant last_used;
  };
  struct Request {
    NodeId to;
    Instant sent_at;
    int64_t flight_bytes = 0;
    size_t range_start = 0;
    size_t range_bytes = 0;
    uint64_t rewinds = 0;
    std::weak_ptr<Transfer> transfer;
    std::weak_ptr<Download> download;
  };

  void send_requests();
  bool send_request(const std::shared_ptr<Transfer>& transfer);
  void update_window(const Request& request, const wire::BlobChunk& reply);
  Status accept(const Request& request, const wire::BlobChunk& reply, Download& download);
  void tick();

  loop::Loop& loop_;
  ClusterLink& link_;
  Listener& listener_;
  std::vector<std::weak_ptr<Transfer>> transfers_;
  size_t turn_ = 0;  // the transfer that may send next
  std::map<NodeId, Sender> senders_;
  std::map<uint64_t, Request> requests_;  // limited by the windows
  uint64_t last_request_;
  loop::Timer timer_;
};

}  // namespace es::daemon::distribution
