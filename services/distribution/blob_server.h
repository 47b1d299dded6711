#pragma once
// BlobServer: sends chunks of this node's images to other nodes, one after the other, at a limited
// rate.

#include <cstdint>
#include <deque>
#include <list>
#include <memory>

#include "platform/linux/layers/layer_store.h"
#include "platform/linux/loop/jobs.h"
#include "platform/linux/loop/timer.h"
#include "services/distribution/cluster_link.h"

namespace es::distribution {

class BlobServer {
 public:
  // Each job of another node has one request outstanding. Further requests are dropped, and their
  // senders time out.
  static constexpr size_t kMaxQueuedRequests = 256;
  // Layers that are kept open at their read position; any other one must skip to its offset again.
  // Enough for five nodes that fetch Installer::kMaxConcurrentLayers each.
  static constexpr size_t kMaxOpenLayers = 16;

  // `bytes_per_second`: for all nodes together; more than 0.
  BlobServer(loop::Loop& loop, loop::Post post, ClusterLink& link, const layers::LayerStore& store,
             int64_t bytes_per_second);

  // Queues a request for a chunk. `is_coming`: this node is still pulling the image, so the reply
  // tells the sender to retry.
  void receive(NodeId from, const wire::BlobRequest& request, bool is_coming);
  uint64_t sent_bytes() const { return sent_bytes_; }

 private:
  struct OpenLayer {
    std::string diff_id;
    uint64_t offset = 0;
    std::unique_ptr<layers::LayerArchive> archive;
  };

  void serve_next();
  void send_chunk(Result<std::string> bytes);
  Result<std::string> read(const wire::BlobRequest& request);

  loop::Loop& loop_;
  ClusterLink& link_;
  const layers::LayerStore& store_;
  int64_t bytes_per_second_;
  std::deque<std::pair<NodeId, wire::BlobRequest>> waiting_;  // a job may be reading the first one
  std::list<OpenLayer> open_;                                 // a running job has exclusive access
  uint64_t sent_bytes_ = 0;
  Instant next_send_at_;
  loop::Timer rate_timer_;
  loop::Timer idle_timer_;
  loop::Jobs reader_;  // last: its thread ends first
};

}  // namespace es::distribution
