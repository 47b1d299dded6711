#pragma once
// BlobServer: sends parts of this node's images to other nodes, also of images that are still
// arriving (docs/internals/design/images.md#distribution). It runs on the loop's thread, and
// replies to every request.

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>

#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/daemon/distribution/blob_client.h"
#include "services/daemon/distribution/part_reader.h"

namespace es::daemon::distribution {

class BlobServer final : public BlobClient::Listener {
 public:
  // A receiver has a few requests for each layer. The sender of a further one is told to ask again.
  static constexpr size_t kMaxQueuedRequests = 512;
  // How long a request waits for its part before its sender is told to ask again.
  static constexpr Duration kMaxWait = seconds(2);

  // Offers a blob to other nodes while a job installs it. It lives on the job's thread.
  class Announcement {
   public:
    Announcement(BlobServer& server, PartReader::Arrival arrival);
    // Unless the layer was complete, discards all that is cached of it: it may be wrong.
    ~Announcement();
    Announcement(const Announcement&) = delete;
    Announcement& operator=(const Announcement&) = delete;

    // More of the layer is written. Cheap.
    void advance();
    // The layer is written and verified.
    void complete();

   private:
    BlobServer& server_;
    PartReader::Arrival arrival_;
    Instant next_advance_;
  };

  // `bytes_per_second`: for all nodes together; 0: no limit.
  BlobServer(loop::Loop& loop, loop::Post post, ClusterLink& link, const layers::LayerStore& store,
             int64_t bytes_per_second);

  // `is_coming`: this node is fetching the image, so a blob that it lacks may still arrive.
  void receive(NodeId from, const wire::BlobRequest& request, bool is_coming);
  // Keeps a part for other nodes.
  void received(const PartKey& key, std::shared_ptr<const Part> part) override;
  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  struct Waiting {
    NodeId from;
    uint64_t request = 0;
    PartKey key;
    size_t range_start = 0;
    size_t range_bytes = 0;
    bool is_coming = false;
    Instant received_at;
    Instant ready_at = kNever;  // when the part was there
    uint64_t tried_in = 0;      // the value of `changes_` at which the part was not there
  };

  void post_change(std::string discarded_digest);
  void serve();
  bool serve(Waiting& waiting, Instant now);
  void send_range(const Waiting& waiting, const Part& part, Instant now);
  void refuse(NodeId to, uint64_t request, bool is_coming);
  void start_reading(const PartKey& key);
  void finish_reading(const PartKey& key, uint64_t begun_in, const Status& status);
  void expire();

  loop::Loop& loop_;
  const loop::Post post_;
  ClusterLink& link_;
  const int64_t bytes_per_second_;
  std::list<Waiting> waiting_;
  std::map<NodeId, Instant> receivers_;  // when each has asked last
  PartCache cache_;
  PartReader reader_;
  std::shared_ptr<Part> reading_;  // not null while a job fills it, and uses `reader_`
  uint64_t changes_ = 1;           // counts the events after which more parts may be there
  uint64_t discarded_in_ = 0;      // the value of `changes_` after the last discard
  uint64_t sent_bytes_ = 0;
  Instant next_send_at_;
  loop::Timer rate_timer_;
  loop::Timer retry_timer_;
  loop::Timer expiry_timer_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();
  loop::Jobs jobs_;  // last: its thread ends first
};

}  // namespace es::daemon::distribution
